#include "adapters/etcd/messages.hpp"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

namespace custos::etcd {

namespace {

using protozero::pbf_reader;
using protozero::pbf_writer;
using protozero::tag_and_type;

constexpr auto number_field = protozero::pbf_wire_type::varint;
constexpr auto bytes_field = protozero::pbf_wire_type::length_delimited;

/// Leaves an empty value out. etcd takes an empty range_end that is present for "all later keys".
void add_bytes(pbf_writer& out, protozero::pbf_tag_type field, byte_view value) {
  if (!value.empty())
    out.add_bytes(field, as_text(value).data(), value.size());
}

void add_operation(pbf_writer& out, const get_range& get) {
  pbf_writer request(out, 1);
  request.add_bytes(1, get.first);
  add_bytes(request, 2, as_bytes(get.end));
  request.add_int64(3, get.limit);
}

void add_operation(pbf_writer& out, const put_value& put) {
  pbf_writer request(out, 2);
  request.add_bytes(1, put.key);
  add_bytes(request, 2, put.value);
  request.add_int64(3, put.lease);
}

void add_operation(pbf_writer& out, const erase_range& erase) {
  pbf_writer request(out, 3);
  request.add_bytes(1, erase.first);
  add_bytes(request, 2, as_bytes(erase.end));
}

void add_operations(pbf_writer& out, protozero::pbf_tag_type field,
                    const std::vector<operation>& operations) {
  for (const auto& one : operations) {
    pbf_writer request(out, field);
    std::visit([&request](const auto& what) { add_operation(request, what); }, one);
  }
}

void add_condition(pbf_writer& out, const condition& wanted) {
  constexpr std::int32_t target_version = 0;
  constexpr std::int32_t target_value = 3;
  pbf_writer compare(out, 1);
  compare.add_enum(2, wanted.value.empty() ? target_version : target_value);
  compare.add_bytes(3, wanted.key);
  if (wanted.value.empty())
    compare.add_int64(4, 0);
  add_bytes(compare, 7, wanted.value);
}

key_value read_key_value(pbf_reader in) {
  key_value out;
  while (in.next())
    switch (in.tag_and_type()) {
    case tag_and_type(1U, bytes_field):
      out.key = in.get_bytes();
      break;
    case tag_and_type(2U, number_field):
      out.created = in.get_int64();
      break;
    case tag_and_type(5U, bytes_field): {
      const auto value = in.get_view();
      out.value = to_bytes(std::string_view(value.data(), value.size()));
      break;
    }
    default:
      in.skip();
    }
  return out;
}

range_reply read_range(pbf_reader in) {
  range_reply out;
  while (in.next())
    if (in.tag_and_type() == tag_and_type(2U, bytes_field))
      out.found.push_back(read_key_value(in.get_message()));
    else if (in.tag_and_type() == tag_and_type(3U, number_field))
      out.has_more = in.get_uint64() != 0;
    else
      in.skip();
  return out;
}

transaction_reply read_transaction(pbf_reader in) {
  transaction_reply out;
  while (in.next())
    if (in.tag_and_type() == tag_and_type(2U, number_field)) {
      out.succeeded = in.get_uint64() != 0;
    } else if (in.tag_and_type() == tag_and_type(3U, bytes_field)) {
      if (auto response = in.get_message(); response.next(1, bytes_field))
        out.ranges.push_back(read_range(response.get_message()));
    } else {
      in.skip();
    }
  return out;
}

lease_reply read_lease(pbf_reader in) {
  lease_reply out;
  while (in.next())
    if (in.tag_and_type() == tag_and_type(2U, number_field))
      out.id = in.get_int64();
    else if (in.tag_and_type() == tag_and_type(3U, number_field))
      out.life_s = in.get_int64();
    else
      in.skip();
  return out;
}

template <class Reply>
result<Reply> decode_reply(byte_view message, Reply (*read)(pbf_reader)) {
  try {
    return read(pbf_reader(as_text(message).data(), message.size()));
  } catch (const protozero::exception& e) {
    return make_error(errc::malformed, std::string("etcd's reply cannot be read: ") + e.what());
  }
}

} // namespace

std::string encode(const transaction& request) {
  std::string out;
  pbf_writer writer(out);
  if (request.only_if)
    add_condition(writer, *request.only_if);
  add_operations(writer, 2, request.then);
  add_operations(writer, 3, request.otherwise);
  return out;
}

std::string encode_lease_request(std::int64_t number) {
  std::string out;
  pbf_writer(out).add_int64(1, number);
  return out;
}

std::string encode_watch(const get_range& keys) {
  std::string out;
  pbf_writer writer(out);
  {
    pbf_writer create(writer, 1);
    create.add_bytes(1, keys.first);
    add_bytes(create, 2, as_bytes(keys.end));
  }
  return out;
}

result<transaction_reply> decode_transaction_reply(byte_view message) {
  return decode_reply(message, read_transaction);
}

result<lease_reply> decode_lease_reply(byte_view message) {
  return decode_reply(message, read_lease);
}

} // namespace custos::etcd
