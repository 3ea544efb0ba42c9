#include "actors/attestation/token/token_renewal.hpp"
#include "actors/keyprovider/register/register_listing.hpp"
#include "adapters/async/scope.hpp"
#include "adapters/text/strings.hpp"
#include "cluster/backup/content.hpp"
#include "cluster/config/config_preview.hpp"
#include "cluster/config/key_list_writes.hpp"
#include "cluster/earlier/dated_certificates.hpp"
#include "cluster/secrets/node_key_environment.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/protocol/document.hpp"
#include "messages/protocol/key_list.hpp"
#include "runtime/node/node_parts.hpp"
#include "runtime/node/node_surroundings.hpp"
#include "runtime/program/log.hpp"

#include <chrono>

namespace custos::runtime {

namespace {

constexpr std::chrono::minutes token_key_look_interval{1};

/// Resumes the coroutine on one of the worker's threads, where it may block.
later<bool> resume_on(worker& threads) {
  return called_back<bool>([&threads](auto done) { threads.post([done] { done(true); }); });
}

/// Returns every entry of the register that is not forgotten, as a line of JSON.
async<std::string> lines_of_register(const gateway::key_register_ports& ports) {
  return called_back<result<std::string>>([inspect = ports.inspect](auto done) {
    inspect([done](const result<const keyprovider::register_table*>& table) {
      if (!table)
        return done(table.failure());
      std::string out;
      for (const auto& [position, row] : (*table)->rows())
        if (!row.entry.is_forgotten())
          out.append(keyprovider::document_of(row.entry)) += '\n';
      done(std::move(out));
    });
  });
}

} // namespace

void node_process::make_token_key(token_key_request wanted,
                                  gateway::callback<config_document> done) {
  const auto seal = [this](const std::string& kid, byte_view pkcs8) -> result<bytes> {
    CUSTOS_TRY(auto sealed, store->seals()->seal(pkcs8, cluster::token_key_use(kid)));
    return std::move(sealed.sealed);
  };
  slow_work.serve(front.calls->limits().admin_requests, std::move(done),
                  [this, seal, asked = std::move(wanted)](const auto& reply) {
                    const auto made =
                        attestation::make_token_key(asked, *config->load(), now(), seal);
                    if (!made)
                      return reply(made.failure());
                    reply(config_document{made->name, cluster::write_object(*made), 0});
                  });
}

async<> node_process::renew_token_keys() {
  const auto due = attestation::plan_token_key_renewal(*config->load(), now());
  std::vector<config_command> commands;
  if (due.successor) {
    const auto make = [this, wanted = *due.successor](auto done) {
      make_token_key(wanted, std::move(done));
    };
    CUSTOS_CO_TRY(const auto made, co_await called_back<result<config_document>>(make));
    commands.push_back({.kind = object_kind::token_key,
                        .name = made.name,
                        .document = made.document,
                        .actor = "cluster"});
  }
  std::ranges::transform(due.ended, std::back_inserter(commands), cluster::erase_token_key_command);
  for (const auto& command : commands) {
    CUSTOS_CO_CHECK(co_await cluster->call<config_applied>(command));
    const auto* const action = command.document.empty() ? "token_key.expire" : "token_key.renew";
    write_audit({"node:" + first_identity.name, "", action, command.name, "ok", ""}, nullptr);
  }
  co_return result<void>();
}

void node_process::keep_token_keys_fresh() {
  if (cluster->leadership()())
    custos::start(renew_token_keys(), [](const result<void>& renewed) {
      if (!renewed)
        log_warning("token_key.not_renewed", {{"detail", renewed.failure().message}});
    });
  token_key_timer = pool.after(token_key_look_interval, [this] { keep_token_keys_fresh(); });
}

/// Of one state that nobody changes any more, on a thread of its own: a large configuration takes
/// seconds.
async<std::string> node_process::make_backup(crypto::key recipient, gateway::backup_parts parts) {
  const auto place = backups.try_enter();
  if (!place)
    co_return overloaded("another backup is being made", 5);
  CUSTOS_CO_TRY(const auto held, co_await cluster->call<held_config_state>(
                                     get_config_state(), gateway::service_budget));
  std::string entries;
  if (parts.key_register) {
    CUSTOS_CO_TRY(entries, co_await lines_of_register(key_register->ports()));
  }
  co_await resume_on(slow_work);
  CUSTOS_CO_TRY(const auto passed_on, cluster::keys_to_pass_on(*store));
  CUSTOS_CO_TRY(const auto state, parts.key_list ? result<cluster::config_state>(*held.state)
                                                 : cluster::without_key_list(*held.state));
  std::vector<backup::addressee> to{recipient};
  if (parts.also_for)
    to.emplace_back(parts.also_for);
  std::optional<backup::place_in_history> history;
  if (parts.key_list && state.version() >= protocol::cluster_version_key_lists)
    history = {era->view().facts, state.applied_index(), passed_on.ca_links};
  auto file =
      backup::back_up_cluster(passed_on, *store->seals(), state, to, now(), entries, history);
  if (file)
    in_backup->made(*held.state->snapshot());
  co_return file;
}

async<std::string> node_process::backup_mark() {
  CUSTOS_CO_TRY(const auto held, co_await cluster->call<held_config_state>(get_config_state()));
  co_return text::joined(std::array{store->keys()->cluster_id, store->keys()->token_kid,
                                    std::to_string(era->view().facts.ended.size()),
                                    crypto::hex(held.state->decisions_hash())},
                         "-");
}

async<> node_process::count_backup(bool is_stored) {
  co_await resume_on(slow_work);
  in_backup->count();
  if (is_stored)
    backed_up->stored(now());
  else
    backed_up->made(now());
  co_return result<void>();
}

gateway::node_ports node_process::ports() {
  gateway::node_ports p;
  p.services = front.calls->ports();
  p.cluster = cluster.get();
  key_holder = make_key_holder();
  p.keys = key_holder.get();
  p.hosts = verifying.hosts;
  p.config = config;
  p.make_backup = std::bind_front(&node_process::make_backup, this);
  p.backup_mark = std::bind_front(&node_process::backup_mark, this);
  p.era = std::bind_front(&node_era::view, era.get());
  p.end_era = std::bind_front(&node_era::end_other, era.get());
  p.has_bound_root = [] {
    std::error_code unreadable;
    return std::filesystem::exists("/etc/custos/root/initramfs.json", unreadable);
  };
  p.begin_rekey = std::bind_front(&node_cluster::begin_rekey, cluster.get());
  p.finish_rekey = std::bind_front(&node_cluster::finish_rekey, cluster.get());
  p.take_written = std::bind_front(&cluster::recent_writes::take, cluster->written());
  p.key_list_document = [](const auto& object) {
    return std::visit([](const auto& one) { return cluster::write_object(one); }, object);
  };
  // The node logs a failure when it reads the commands to carry them out.
  if (const auto left = cluster::left_commands(*store))
    for (const auto& command : *left)
      if (command.kind == object_kind::accepted_key)
        p.left_keys.insert(command.name);
  p.preview = cluster::with_changes;
  p.audit = [this](audit_record record) { write_audit(std::move(record), nullptr); };
  p.open_changes = open_changes;
  p.audit_log = audit_reading->source();
  p.audit_copies = audit_keeping->ports();
  p.audit_copies.member_with = std::bind_front(&node_cluster::member_with, cluster.get());
  p.key_register = key_register->ports();
  p.key_register.find_own = [this, inspect = p.key_register.inspect](
                                const key_caller& caller, const keyprovider::own_key_query& query,
                                gateway::callback<std::string> done) {
    const auto host = fast_path->identify(caller, "key.find");
    auto place = front.calls->limits().key_requests.try_enter();
    if (!host || !place)
      return done(host ? gateway::too_many_calls() : host.failure());
    inspect([this, token = *host, query,
             answer = gateway::holding(std::move(place), std::move(done))](
                const result<const keyprovider::register_table*>& table) {
      if (!table)
        return answer(table.failure());
      answer(boost::json::serialize(
          protocol::encode(keyprovider::find_own_keys(**table, *config->load(), token, query))));
    });
  };
  intake = std::make_unique<software_intake>(intake_dependencies{
      options.data_dir, config, now,
      std::get<gateway::port<config_command, config_applied>>(p.services), p.audit});
  p.upload = [this](gateway::upload_call call, gateway::callback<std::string> done) {
    const auto host = fast_path->identify(call.caller, "software.upload");
    if (!host)
      return done(host.failure().code == errc::rate_limited ? gateway::too_many_calls()
                                                            : host.failure());
    intake->serve(host->host, std::move(call), std::move(done));
  };
  p.audit_writable = [gauges = audit_gauges] { return gauges->writable.load(); };
  p.is_behind = [this] { return cluster->is_behind(); };
  p.has_leader = [this] { return cluster->leader_known(); };
  p.disk_free = [this] { return free_share_of(options.data_dir); };
  p.local_certificates = watch_etcd_certificates(options.etcd, first_identity.name);
  p.last_backup = [this] { return backed_up->at(); };
  p.not_in_backup = [this] { return in_backup->lacking(*config->load()); };
  // The unit hides /dev from a node that does not use the TPM, but not /sys.
  if (std::error_code unreadable; store->key_choice().source == cluster::node_key_source::file)
    p.node_key_file = {
        .is_chosen = std::filesystem::exists(
            std::filesystem::path(options.data_dir) / cluster::key_file_choice_name, unreadable),
        .has_tpm = std::filesystem::exists("/sys/class/tpmrm/tpmrm0", unreadable)};
  p.unreported_night = [this] { return backed_up->unreported_night(); };
  p.last_stored_backup = [this] { return backed_up->stored_at(); };
  p.count_backup = std::bind_front(&node_process::count_backup, this);
  p.data_key_ids = [seals = store->seals()] {
    std::vector<std::string> ids;
    for (const auto& key : seals->ring().keys)
      ids.push_back(cluster::text_of(key.id));
    return ids;
  };
  const auto& k = *store->keys();
  p.node = store->identity().name;
  p.certificate = [this] { return served_identity().certificate; };
  p.undated_since = undated_since;
  p.issuer = k.issuer;
  p.ca_pem = k.ca_certificate.pem();
  p.anchors = {k.ca_certificate};
  p.now = now;
  return p;
}

} // namespace custos::runtime
