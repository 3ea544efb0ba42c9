#include "actors/attestation/boot/image_digests.hpp"

#include "actors/attestation/rule/rule_build.hpp"
#include "actors/attestation/token/token_basis.hpp"
#include "adapters/octets/octets.hpp"
#include "messages/secure_boot_updates.hpp"

#include <algorithm>
#include <vector>

namespace custos::attestation {

namespace {

/// Nodes of different releases compare these digests. A new member of base_image must therefore
/// add nothing to the input while it has its default value.
class image_hasher {
public:
  /// Returns the digest without `firmware`, and then one more with each of its entries.
  std::vector<bytes> digests_of(const base_image& image) && {
    add(image.bank);
    add(image.pcrs);
    add_flag(image.secure_boot.has_value());
    if (image.secure_boot)
      add(*image.secure_boot);
    add_flag(image.ima.has_value());
    if (image.ima)
      add(*image.ima);
    if (image.rule)
      write_rule(out_.octets(as_bytes("rule")), *image.rule);
    if (image.allowed_updates) {
      out_.octets(as_bytes("updates"));
      add(image.allowed_updates->certificates);
      add_flag(image.allowed_updates->revocations);
    }
    if (!image.own_firmware.empty() || !image.withdrawn_firmware.empty()) {
      out_.octets(as_bytes("firmware"));
      add(image.own_firmware);
      add(image.withdrawn_firmware);
    }
    if (!image.withdrawn_parts.empty()) {
      out_.octets(as_bytes("parts"));
      add(image.withdrawn_parts);
    }
    std::vector<bytes> out(1, basis_digest(out_.view()));
    for (const auto& entry : image.firmware) {
      out_ = {};
      add(out.back());
      add(entry);
      out.push_back(basis_digest(out_.view()));
    }
    return out;
  }

  /// Returns zeros of the size of `first`, and then one more digest with each part that counts.
  std::vector<bytes> digests_of_parts(const base_image& image, const bytes& first) && {
    std::vector<bytes> out(1, bytes(first.size(), 0));
    for (const auto& part : image.parts) {
      if (part.has_lapsed)
        continue;
      out_ = {};
      out_.octets(as_bytes("part"));
      add(out.back());
      add(part);
      out.push_back(basis_digest(out_.view()));
    }
    return out;
  }

private:
  void add_flag(bool value) { out_.number(value ? 1 : 0, 1); }
  void add(const bytes& value) { out_.part(value, 4); }
  void add(const std::string& value) { out_.part(as_bytes(value), 4); }
  template <class T>
  void add(const std::vector<T>& values) {
    out_.number(values.size(), 4);
    for (const auto& value : values)
      add(value);
  }
  void add(const accepted_pcr& one) { out_.number(one.pcr, 1).part(one.value, 4); }

  void add(const firmware_entry& entry) {
    add(entry.pcrs);
    add(entry.settings);
  }

  void add(const image_part& part) {
    out_.number(static_cast<std::uint8_t>(part.kind), 1);
    add(part.digest);
    add(part.events);
    add_flag(part.any_order);
  }

  void add(const image_event& event) {
    out_.number(event.type, 4);
    add(event.digest);
  }
  void add(const pcr_policy& policy) {
    out_.number(policy.pcr, 1).number(static_cast<std::uint8_t>(policy.form), 1);
    add(policy.values);
    add(policy.events);
  }
  void add(const secure_boot_demand& demand) {
    add_flag(demand.enabled);
    add(demand.authorities);
    add(demand.revoked);
    add_flag(demand.strict);
  }
  void add(const ima_file& file) {
    add(file.path);
    add(file.digests);
  }
  void add(const ima_policy& policy) {
    add(policy.files);
    add(policy.signers);
    add(policy.buffers);
    add(policy.ignored);
    add_flag(policy.note_violations);
  }

  octet_writer out_;
};

bytes joined_links(bytes link, const bytes& other) {
  for (std::size_t i = 0; i < std::min(link.size(), other.size()); ++i)
    link[i] ^= other[i];
  return link;
}

} // namespace

bool image_digests::accepts_all_of(const std::shared_ptr<const base_image>& image,
                                   const bytes& digest) {
  const auto& known = entry_of(image);
  return digest == known.current || std::ranges::any_of(known.part_links, [&](const bytes& link) {
           return known.firmware_links.contains(joined_links(digest, link));
         });
}

const image_digests::entry&
image_digests::entry_of(const std::shared_ptr<const base_image>& image) {
  // The address of an image that was freed may belong to a new one.
  if (const auto found = known_.find(image.get());
      found != known_.end() && !found->second.image.expired())
    return found->second;
  std::erase_if(known_, [](const auto& known) { return known.second.image.expired(); });
  auto& added = known_[image.get()];
  const auto links = image_hasher().digests_of(*image);
  added.image = image;
  added.firmware_links = std::set<bytes>(links.begin(), links.end());
  added.part_links = image_hasher().digests_of_parts(*image, links.front());
  added.current = joined_links(links.back(), added.part_links.back());
  return added;
}

} // namespace custos::attestation
