#pragma once
// For the .cpp files of this room only: what each template consists of (kernel:
// ima_template.c, builtin_templates).

#include "adapters/ima/ima.hpp"
#include "adapters/octets/octets.hpp"

#include <algorithm>
#include <array>

namespace custos::ima {

/// How a field of a template is written in the ASCII list.
enum class field_form : std::uint8_t { digest, text, hex };

inline constexpr std::size_t fields_max = 5;

struct template_form {
  std::string_view name;
  template_kind kind;
  std::size_t fields;
  std::array<field_form, fields_max> forms;
};

inline constexpr std::array<template_form, 7> templates{{
    {"ima-ng", template_kind::ima_ng, 2, {field_form::digest, field_form::text}},
    {"ima-sig", template_kind::ima_sig, 3, {field_form::digest, field_form::text, field_form::hex}},
    {"ima-buf", template_kind::ima_buf, 3, {field_form::digest, field_form::text, field_form::hex}},
    {"ima-modsig",
     template_kind::ima_modsig,
     5,
     {field_form::digest, field_form::text, field_form::hex, field_form::digest, field_form::hex}},
    {"ima-ngv2", template_kind::ima_ngv2, 2, {field_form::digest, field_form::text}},
    {"ima-sigv2",
     template_kind::ima_sigv2,
     3,
     {field_form::digest, field_form::text, field_form::hex}},
    {"ima", template_kind::ima, 2, {field_form::hex, field_form::text}},
}};
inline constexpr std::size_t template_chars_max = 10; // "ima-modsig"
/// The digest of a file in the template ima is always SHA-1's.
inline constexpr std::size_t old_digest_bytes = 20;

inline const template_form* find_template(std::string_view name) {
  const auto* const at = std::find_if(templates.begin(), templates.end(),
                                      [&](const auto& t) { return t.name == name; });
  return at == templates.end() ? nullptr : at;
}

/// A list starts with the PCR: two characters, or 32 bits with a small first octet.
inline bool looks_ascii(byte_view log) {
  return !log.empty() && (log[0] == ' ' || (log[0] >= '0' && log[0] <= '9'));
}

/// A binary entry up to its template's name, at its longest.
inline constexpr std::size_t binary_head_bytes_max = 4 + digest_bytes_max + 4 + template_chars_max;

/// Which hash a binary list shows: the name of the list's file says it, and is not sent. Behind the
/// hash comes the name of a template we know; a hash that happened to look like one would make a
/// list that does not replay, and prove nothing.
inline std::optional<crypto::hash_alg> binary_template_alg(byte_view first_entry) {
  for (const auto alg : crypto::hash_algs) {
    little_endian_reader in(first_entry);
    in.take(4 + crypto::digest_size(alg));
    if (find_template(as_text(in.part(4))) != nullptr)
      return alg;
  }
  return std::nullopt;
}

} // namespace custos::ima
