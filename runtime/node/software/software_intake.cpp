#include "runtime/node/software/software_intake.hpp"

#include "actors/keyprovider/release/sealing.hpp"
#include "adapters/files/files.hpp"
#include "cluster/config/deb_record.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/protocol/software/catalogue.hpp"
#include "messages/protocol/software/index_check.hpp"

#include <boost/json.hpp>
#include <set>

namespace custos::runtime {

using protocol::package_refusal;
using protocol::upload_step;

namespace {

constexpr std::size_t uploads_max = 16;
constexpr std::int64_t idle_upload_s_max = 30;
constexpr std::int64_t upload_s_max = 3600;
/// Hosts with the same file wait so long for the first of them.
constexpr std::int64_t first_uploader_s = 120;
constexpr std::size_t known_releases_max = 32;
constexpr std::size_t known_indexes_max = 256;
constexpr std::size_t indexed_packages_max = 1000000;

bool is_in_catalogue(std::string_view digest, const config_snapshot& config) {
  const auto found = config.software_packages.find(digest);
  return found != config.software_packages.end() &&
         protocol::has_trusted_origin(found->second, config);
}

result<protocol::package_question> missing_packages(protocol::package_question asked,
                                                    const config_snapshot& config) {
  if (asked.digests.size() + asked.names.size() > protocol::asked_packages_max)
    return make_error(errc::too_large, "expected at most " +
                                           std::to_string(protocol::asked_packages_max) +
                                           " packages in one question");
  std::erase_if(asked.digests, [&](const auto& digest) { return is_in_catalogue(digest, config); });
  std::set<std::string> names(asked.names.begin(), asked.names.end());
  for (auto one = config.software_packages.begin();
       !names.empty() && one != config.software_packages.end(); ++one)
    if (const auto& p = *one.shared(); protocol::has_trusted_origin(p, config))
      names.erase(p.package + " " + p.version + " " + p.architecture);
  asked.names.assign(names.begin(), names.end());
  asked.has_sources = !config.software_sources.empty();
  return asked;
}

template <class T>
result<boost::json::object> encoded_answer(const result<T>& answer) {
  CUSTOS_CHECK(answer);
  return protocol::encode(*answer);
}

} // namespace

void software_intake::serve(std::string host, gateway::upload_call call,
                            gateway::callback<std::string> done) {
  calls_.answer(std::move(done),
                [this, host = std::move(host), call = std::move(call)]() -> result<std::string> {
                  CUSTOS_TRY(const auto document, answer(host, call));
                  return boost::json::serialize(document);
                });
}

void software_intake::stop() {
  is_stopping_ = true;
  calls_.stop();
  unpacker_.stop();
}

result<boost::json::object> software_intake::answer(const std::string& host,
                                                    const gateway::upload_call& call) {
  const auto now = deps_.now();
  std::erase_if(uploads_, [now](const auto& named) {
    const auto& one = named.second;
    return !one.is_unpacking &&
           (now - one.touched > idle_upload_s_max || now - one.began > upload_s_max);
  });
  const auto body = json::parsed_object(call.body, protocol::upload_body_bytes_max);
  if (!body)
    return make_error(errc::malformed, "expected a JSON object of at most 1 MiB");
  if (call.name == "missing")
    return encoded_answer(missing_packages(protocol::decode<protocol::package_question>(*body),
                                           *deps_.config->load()));
  if (call.name == "offer")
    return encoded_answer(
        offer(host, call.caller.remote, protocol::decode<protocol::package_offer>(*body)));
  if (call.name == "part")
    return encoded_answer(take(host, protocol::decode<protocol::upload_part>(*body)));
  return field_error(errc::not_found, "call", "expected missing, offer or part");
}

result<const signed_release*> software_intake::verified(std::string_view encoded,
                                                        const config_snapshot& config) {
  const auto digest = crypto::sha256(as_bytes(encoded));
  for (const auto& one : releases_)
    if (one.digest == digest && one.revision == config.revision)
      return &one.release;
  const auto text = crypto::from_base64url(encoded);
  if (!text || text->size() > protocol::signed_release_bytes_max)
    return package_refusal("expected an InRelease file of at most 640 KiB");
  CUSTOS_TRY(auto release, verify_release(as_text(*text), config));
  releases_.push_front({digest, config.revision, std::move(release)});
  releases_.resize(std::min(releases_.size(), known_releases_max));
  return &releases_.front().release;
}

result<upload_step> software_intake::offer(const std::string& host, const std::string& remote,
                                           const protocol::package_offer& offered) {
  const auto config = deps_.config->load();
  const auto package = protocol::read_file_digest(offered.package);
  const auto index = protocol::read_file_digest(offered.index);
  if (!package || !index)
    return package_refusal("expected the SHA-256 digests of a package and its index");
  if (is_in_catalogue(offered.package, *config))
    return upload_step{true};
  if (const auto own = uploads_.find(host); own != uploads_.end()) {
    if (own->second.is_unpacking)
      return upload_step();
    if (const auto& about = own->second.file->expected().digest;
        own->second.failure && (about == *package || about == *index))
      return *uploads_.extract(own).mapped().failure;
  }
  CUSTOS_TRY(const auto* const release, verified(offered.release, *config));
  const auto& facts = release->facts;
  software_package origin;
  origin.name = offered.package;
  origin.signers = release->signers;
  origin.codename = facts.codename;
  origin.origin = facts.origin;
  origin.indexed = facts.date;
  CUSTOS_CHECK(protocol::check_index(origin, facts.valid_until, *config, deps_.now()));
  const auto listed = std::ranges::find(facts.indexes, *index, &debian::listed_file::digest);
  if (listed == facts.indexes.end())
    return package_refusal("the list of packages is not one that the signed index names. Run `apt "
                           "update`");
  if (listed->size > protocol::package_index_bytes_max)
    return package_refusal("the list of packages has more than 256 MiB");
  const auto known = std::ranges::find(indexes_, *index, &known_index::digest);
  if (known == indexes_.end())
    return ask_for(host, *listed, {nullptr, std::nullopt, remote});
  indexes_.splice(indexes_.begin(), indexes_, known);
  const auto file =
      std::ranges::lower_bound(known->packages, *package, {}, &debian::listed_file::digest);
  if (file == known->packages.end() || file->digest != *package)
    return package_refusal("the signed index does not list this package");
  if (file->size > protocol::package_bytes_max)
    return package_refusal("the package has more than 2 GiB");
  if (config->software.by_file.size() >= catalogue_files_max)
    return package_refusal("the catalogue is full with " + std::to_string(catalogue_files_max) +
                           " files. Remove old packages with `custos software remove`");
  return ask_for(host, *file, {nullptr, std::move(origin), remote});
}

result<upload_step> software_intake::ask_for(const std::string& host,
                                             const debian::listed_file& file, upload wanted) {
  const auto now = deps_.now();
  upload_step step{false, crypto::hex(file.digest)};
  if (const auto own = uploads_.find(host); own != uploads_.end() && !own->second.failure &&
                                            own->second.file->expected().digest == file.digest) {
    step.offset = own->second.file->received();
    return step;
  }
  uploads_.erase(host);
  std::uint64_t promised = 0;
  for (const auto& [name, other] : uploads_) {
    if (other.file->expected().digest == file.digest && !other.failure &&
        (other.is_unpacking || now - other.began < first_uploader_s))
      return upload_step();
    promised += other.file->expected().size - other.file->received();
  }
  if (uploads_.size() >= uploads_max)
    return upload_step();
  CUSTOS_TRY(wanted.file, incoming_file::create(deps_.folder, file, promised));
  wanted.began = wanted.touched = now;
  uploads_.emplace(host, std::move(wanted));
  return step;
}

result<upload_step> software_intake::take(const std::string& host,
                                          const protocol::upload_part& part) {
  const auto found = uploads_.find(host);
  if (found == uploads_.end())
    return upload_step();
  auto& own = found->second;
  auto& file = *own.file;
  if (own.is_unpacking || own.failure || part.file != crypto::hex(file.expected().digest) ||
      part.offset != file.received())
    return upload_step();
  const auto data = crypto::from_base64url(part.data);
  auto taken = data && !data->empty()
                   ? file.append(*data)
                   : package_refusal("the file is shorter than its signed index states");
  if (!taken) {
    uploads_.erase(found);
    return std::move(taken).failure();
  }
  own.touched = deps_.now();
  if (file.received() < file.expected().size)
    return upload_step{false, part.file, file.received()};
  own.is_unpacking = true;
  unpacker_.post([this, host, whole = own] {
    if (whole.origin)
      store_package(host, whole);
    else
      read_index(host, whole);
  });
  return upload_step();
}

void software_intake::read_index(const std::string& host, const upload& whole) {
  bytes text(whole.file->expected().size);
  if (files::read_into(whole.file->descriptor(), text) != text.size())
    return finish(host, make_error(errc::unavailable, "the server cannot read the upload back"));
  known_index index{whole.file->expected().digest, debian::files_in_index(as_text(text))};
  calls_.post([this, index = std::move(index)]() mutable {
    indexes_.push_front(std::move(index));
    std::size_t count = 0, packages = 0;
    indexes_.remove_if([&](const known_index& one) {
      packages += one.packages.size();
      return ++count > 1 && (count > known_indexes_max || packages > indexed_packages_max);
    });
  });
  finish(host, {});
}

void software_intake::store_package(const std::string& host, const upload& whole) {
  auto package = cluster::record_of_deb(whole.file->descriptor(), {.is_cancelled = &is_stopping_});
  if (!package)
    return finish(host, package_refusal(package.failure().message));
  const auto& origin = *whole.origin;
  package->signers = origin.signers;
  package->codename = origin.codename;
  package->origin = origin.origin;
  package->indexed = origin.indexed;
  const auto config = deps_.config->load();
  if (is_in_catalogue(origin.name, *config))
    return finish(host, {});
  config_command command;
  command.action =
      config->software_packages.contains(origin.name) ? config_action::put : config_action::create;
  command.kind = object_kind::software_package;
  command.name = origin.name;
  command.actor = host;
  command.document = cluster::write_object(*package);
  audit_record record{keyprovider::actor_name(host),
                      whole.remote,
                      "software.upload",
                      origin.name,
                      "ok",
                      package->package + " " + package->version + " " + package->architecture +
                          " from " + origin.codename};
  deps_.store(std::move(command), [this, host, record](const result<config_applied>& applied) {
    if (!applied && applied.failure().code == errc::already_exists)
      return finish(host, {});
    deps_.audit(applied ? record : record.ended(applied));
    finish(host, applied ? result<void>() : applied.failure());
  });
}

void software_intake::finish(const std::string& host, result<void> outcome) {
  calls_.post([this, host, outcome = std::move(outcome)] {
    if (outcome) {
      uploads_.erase(host);
      return;
    }
    auto& own = uploads_.at(host); // Nothing removes an upload while it is unpacked.
    own.is_unpacking = false;
    own.failure = outcome.failure();
    own.touched = deps_.now();
  });
}

} // namespace custos::runtime
