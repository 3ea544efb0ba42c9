#include "cli/vcenter/conversion.hpp"

#include "adapters/crypto/x509.hpp"
#include "adapters/json/member.hpp"
#include "adapters/json/quoted.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/declarative/read.hpp"
#include "cli/session.hpp"
#include "messages/config.hpp"
#include "messages/config_commands.hpp"
#include "messages/tpm_ca_limits.hpp"

#include <algorithm>

namespace custos::vcenter {

namespace bj = boost::json;

namespace {

constexpr std::size_t line_bytes_max = 4096;
constexpr std::size_t name_stem_bytes_max = object_name_bytes_max - 8; // leaves room for a number
constexpr std::int64_t timeout_s_max = 60;

/// Names are from another program: nothing in them may end a comment or move a terminal.
std::string in_quotes(std::string_view name) {
  std::string out;
  json::append_quoted(out, name, line_bytes_max);
  return out;
}

/// The name with a dash for whatever Custos does not take in names.
std::string plain_name(std::string_view name) {
  std::string out;
  for (const char c : name) {
    const bool fits = is_object_name("a" + std::string(1, c));
    if (fits && (!out.empty() || is_object_name(std::string(1, c))))
      out += c;
    else if (!fits && !out.empty() && out.back() != '-')
      out += '-';
  }
  out.resize(std::min(out.size(), name_stem_bytes_max));
  while (out.ends_with('-'))
    out.pop_back();
  return out.empty() ? "unnamed" : out;
}

/// That name, or with the first number behind it that makes it new there.
std::string new_name(const bj::object& there, const std::string& name) {
  auto out = name;
  for (int i = 2; there.contains(out); ++i)
    out = name + "-" + std::to_string(i);
  return out;
}

/// What `custos apply` says to such an object.
result<void> judged(std::string_view section, const std::string& name, const bj::object& object) {
  const bj::object file{{"custos", declarative::file_version},
                        {"trust_authority_clusters",
                         bj::object{{"any", bj::object{{section, bj::object{{name, object}}}}}}}};
  CUSTOS_CHECK(declarative::read_configuration(
      bj::serialize(file), [](const std::string&, std::size_t) -> result<std::string> {
        return make_error(errc::not_found, "there are no files");
      }));
  return {};
}

/// Of PEM, or of the mere Base64 of one.
result<std::vector<crypto::certificate>> certificates_of(std::string text) {
  if (text.find("-----BEGIN") != std::string::npos)
    return crypto::certificates_from_pem(as_bytes(text), tpm_ca_certificates_max);
  std::erase_if(text, [](char c) { return c == '\n' || c == '\r' || c == ' '; });
  CUSTOS_TRY(const auto der, crypto::from_base64(text));
  CUSTOS_TRY(auto one, crypto::certificate_from_der(der));
  return std::vector{std::move(one)};
}

/// PEM, each certificate once, of a list of texts that may have several each.
bj::array certificates_in(const bj::value& info, std::string_view member) {
  std::vector<std::string> out;
  const auto* const list = cli::member_of(info, member);
  if (list == nullptr || !list->is_array())
    return {};
  for (const auto& item : list->get_array()) {
    const std::string text(item.is_string() ? std::string_view(item.get_string()) : "");
    const auto chain = certificates_of(text);
    // What does not read stays, so that whoever judges the object names it.
    if (!chain)
      out.push_back(text);
    else
      for (const auto& one : *chain)
        if (const auto pem = one.pem(); std::find(out.begin(), out.end(), pem) == out.end())
          out.push_back(pem);
  }
  return bj::array(out.begin(), out.end());
}

class converter {
public:
  conversion run(const trust_settings& from, const std::string& cluster) {
    out_.file["custos"] = declarative::file_version;
    if (from.decides)
      out_.file["trust_authority_clusters"] = bj::object{{cluster, authority_of(*from.decides)}};
    bj::object trusted;
    for (const auto& name : from.trusted_clusters) {
      const auto ours = new_name(trusted, is_object_name(name) ? name : plain_name(name));
      tell_name("trusted cluster", name, ours);
      trusted[ours] = bj::object();
      next("custos --cluster " + ours + " host join-token --out " + ours + ".token",
           "hosts join with `custos-host join`; those of ESXi cannot");
    }
    if (!trusted.empty())
      out_.file["trusted_clusters"] = std::move(trusted);
    return std::move(out_);
  }

private:
  bj::object authority_of(const authority& a) {
    bj::object out;
    const auto put = [&out](std::string_view section, bj::object objects) {
      // An empty section would tell `apply --prune` to delete all that there is.
      if (!objects.empty())
        out[section] = std::move(objects);
    };
    bj::object objects;
    for (const auto& ca : a.tpm_cas) {
      const auto* const chain = cli::member_of(ca.info, "cert_chain");
      add(objects, {"tpm_cas", "TPM CA"}, ca.name,
          {{"certificates",
            certificates_in(chain == nullptr ? bj::value() : *chain, "cert_chain")}});
    }
    put("tpm_cas", std::exchange(objects, {}));
    for (const auto& key : a.endorsement_keys)
      add(objects, {"endorsement_keys", "endorsement key"}, key.name,
          {{"public_key", cli::text_in(key.info, "public_key").value_or("")}});
    put("endorsement_keys", std::exchange(objects, {}));
    put("settings", settings_of(a.settings));
    for (std::size_t i = 0; i < a.providers.size(); ++i)
      provider(objects, a.providers[i], a.trusted_peers[i]);
    put("key_providers", std::move(objects));
    if (!out.contains("tpm_cas") && !out.contains("endorsement_keys"))
      next("custos trust add-ca maker --file maker-ca.pem", "vCenter trusts no TPM");
    if (!out.contains("key_providers"))
      next("custos provider create disk --server kms1.example.org", "vCenter has no key provider");
    for (const auto& version : a.base_images)
      out_.left_out.push_back("base image " + in_quotes(version) + ": it describes no Linux host");
    next("custos image export --name web --image-version 1 --out web.custos-image.tgz",
         "on a golden host, for each kind of system that hosts may boot");
    next("custos image import web.custos-image.tgz", "hosts that boot the same are trusted");
    return out;
  }

  static bj::object settings_of(const bj::value& info) {
    bj::object out;
    for (const auto* const name : {"require_endorsement_keys", "require_certificate_validation"})
      if (const auto* const value = cli::member_of(info, name);
          value != nullptr && value->is_bool())
        out[name] = *value;
    return out;
  }

  struct kind {
    std::string_view section, words;
  };

  /// The object's name in the file; empty: it was left out.
  std::string add(bj::object& to, const kind& k, const std::string& name,
                  const bj::object& object) {
    const auto is_taken = judged(k.section, name, object);
    auto ours = new_name(to, name);
    if (!is_taken) {
      ours = new_name(to, plain_name(name));
      if (const auto again = judged(k.section, ours, object); !again) {
        out_.left_out.push_back(std::string(k.words) + " " + in_quotes(name) + ": " +
                                again.failure().message);
        return "";
      }
    }
    tell_name(k.words, name, ours);
    to[ours] = object;
    return ours;
  }

  void provider(bj::object& to, const named_info& from, const bj::value& peers) {
    const auto* const found = cli::member_of(from.info, "key_server");
    const auto server = found == nullptr ? bj::value() : *found;
    const auto* const kmip = cli::member_of(server, "kmip_server");
    const auto who = "key provider " + in_quotes(from.name);
    bj::object object;
    object["servers"] = servers_of(kmip, who);
    const auto username = kmip == nullptr ? std::nullopt : cli::text_in(*kmip, "username");
    const auto put = [&object](std::string_view name, const std::optional<std::string>& text) {
      if (text && !text->empty())
        object[name] = *text;
    };
    put("description", cli::text_in(server, "description"));
    put("username", username);
    put("primary_key_id", cli::text_in(from.info, "master_key_id"));
    if (auto trusted = certificates_in(peers, "certificates"); !trusted.empty())
      object["trusted_peer_certificates"] = std::move(trusted);
    if (const auto s = json::number_of(server.is_object() ? server.get_object() : bj::object(),
                                       "connection_timeout");
        s > 0) {
      object["timeout_ms"] = std::min(s, timeout_s_max) * 1000;
      if (s > timeout_s_max)
        out_.changed.push_back(who + ": connection_timeout is 60 s instead of " +
                               std::to_string(s) + ", the most that Custos waits");
    }
    const auto name = add(to, {"key_providers", "key provider"}, from.name, object);
    if (name.empty())
      return;
    if (const auto* const proxy = cli::member_of(server, "proxy_server");
        proxy != nullptr && proxy->is_object())
      out_.changed.push_back(who + ": without its proxy; nodes connect to key servers directly");
    next_of(name, object);
  }

  bj::array servers_of(const bj::value* kmip, const std::string& who) {
    bj::array out;
    bj::object names;
    const auto* const list = kmip == nullptr ? nullptr : cli::member_of(*kmip, "servers");
    if (list == nullptr || !list->is_array())
      return out;
    for (const auto& item : list->get_array()) {
      const auto name = cli::text_in(item, "name").value_or("");
      const auto ours = new_name(names, is_object_name(name) ? name : plain_name(name));
      names[ours] = nullptr;
      tell_name(who + ", key server", name, ours);
      const auto* const address = cli::member_of(item, "address");
      bj::object one{{"name", ours}};
      if (address != nullptr)
        one["host"] = cli::text_in(*address, "hostname").value_or("");
      if (const auto* const port = address == nullptr ? nullptr : cli::member_of(*address, "port");
          port != nullptr && !port->is_null())
        one["port"] = *port;
      out.push_back(std::move(one));
    }
    return out;
  }

  /// What vCenter does not give away, and what the owner of the key servers has to do.
  void next_of(const std::string& name, const bj::object& provider) {
    const auto word = text::shell_word(name);
    next("custos provider csr " + word + " --out " + word + ".csr",
         "the owner of the key servers signs it; the private key that vCenter uses stays there");
    next("custos provider client-certificate " + word + " --certificate " + word + ".crt",
         "the signed certificate");
    if (const auto* const user = provider.if_contains("username"))
      next("custos provider password " + word + " --file " + word + ".password",
           "the password of " + in_quotes(user->get_string()) + ", which vCenter never tells");
    if (!provider.contains("trusted_peer_certificates"))
      next("custos provider trust-server " + word + " --certificate kms-ca.pem",
           "vCenter trusts no certificate of its key servers");
    if (const auto* const key = provider.if_contains("primary_key_id"))
      next("custos provider status " + word,
           "shows whether the key servers let the new certificate use the primary key " +
               in_quotes(key->get_string()));
    else
      next("custos provider rotate " + word, "makes a primary key: vCenter names none");
  }

  void next(std::string command, std::string why) {
    out_.next.push_back({std::move(command), std::move(why)});
  }

  void tell_name(std::string_view what, const std::string& name, const std::string& ours) {
    if (name != ours)
      out_.changed.push_back(std::string(what) + " " + in_quotes(name) + " is called " + ours);
  }

  conversion out_;
};

} // namespace

conversion convert(const trust_settings& from, const std::string& cluster) {
  return converter().run(from, cluster);
}

} // namespace custos::vcenter
