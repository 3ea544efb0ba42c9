#include "actors/host/tpm/tpm_actor.hpp"

#include "actors/host/tpm/ek_choice.hpp"
#include "actors/host/tpm/ima_list.hpp"
#include "actors/host/tpm/logs.hpp"
#include "adapters/crypto/crypto.hpp"
#include "messages/caf_error.hpp"

#include <set>

namespace custos::host {

namespace {

/// CONFIG_IMA_MEASURE_PCR_IDX.
constexpr std::uint32_t ima_pcr_mask = 1U << 10U;
/// systemd extends it at each step of the boot, up to the last.
constexpr std::uint32_t systemd_phase_pcr_mask = 1U << 11U;

/// Nodes take 4 MiB of evidence unless they are told otherwise; so much of it is for other than
/// logs.
constexpr std::size_t evidence_bytes_max = 4U << 20U;
constexpr std::size_t beside_logs_bytes_max = 128U << 10U;
static_assert(evidence_bytes_max - beside_logs_bytes_max > event_log_bytes_max + os_log_bytes_max);

class tpm_actor : public managed_tpm_api::base {
public:
  tpm_actor(caf::actor_config& config, tpm_options options)
      : managed_tpm_api::base(config), options_(std::move(options)), ima_(options_.ima_log) {
    set_default_handler(caf::drop);
  }
  const char* name() const override { return "tpm"; }

  managed_tpm_api::behavior_type make_behavior() override {
    return {
        [this](const get_tpm_identity& g) { return answer(identity(g)); },
        [this](const activate_credential& c) { return answer(activate(c)); },
        [this](const make_quote& q) { return answer(quote(q)); },
        [this](const rehearse_boot&) { return answer(rehearse()); },
        [this](const get_tpm_facts&) { return answer(facts()); },
        [this](const get_endorsement_key& k) { return answer(endorsement_key(k.key)); },
        [this](const unseal_duplicate& d) { return answer(unseal(d)); },
        [this](const seal_to_boot& s) { return answer(seal(s)); },
        [this](const sealed_to_boot& s) { return answer(unseal(s)); },
    };
  }

private:
  /// Whatever it was, begin anew: with the TPM, and with the key if the TPM no longer knows it.
  template <class T>
  caf::result<T> answer(result<T> r) {
    if (!r && (r.failure().code == errc::tpm_failure || r.failure().code == errc::corrupted)) {
      device_.reset();
      ak_.reset();
    }
    return to_caf(std::move(r));
  }

  result<tpm::host_tpm*> opened() {
    if (!device_) {
      CUSTOS_TRY(device_, tpm::host_tpm::open(options_.tcti, options_.ek, options_.passwords));
    }
    device_->choose_ek(options_.ek); // The previous call may have chosen another one.
    return device_.get();
  }

  /// With its attestation key.
  result<tpm::host_tpm*> device() {
    CUSTOS_CHECK(opened());
    if (!ak_) {
      CUSTOS_TRY(ak_, keep_ak(*device_, options_.ak, options_.say));
      CUSTOS_TRY(ak_name_, ak_name_of(*ak_));
    }
    return device_.get();
  }

  /// Makes the device use the given kind of key, or else the configured or the remembered one.
  result<tpm::ek_kind> choose_ek(const std::string& given) {
    auto kind = tpm::ek_kind_of(given).value_or(options_.ek);
    if (kind == tpm::ek_kind::automatic) {
      CUSTOS_TRY(kind, remembered_ek(*device_, ek_choice_file(options_.ak.file)));
    }
    device_->choose_ek(kind);
    return kind;
  }

  result<tpm_identity> identity(const get_tpm_identity& g) {
    CUSTOS_TRY(auto* const d, device());
    tpm_identity out;
    CUSTOS_TRY(out.ak_public, tpm::host_tpm::ak_public(*ak_));
    out.ak_name = ak_name_;
    if (g.ak_only)
      return out;
    CUSTOS_CHECK(choose_ek(g.ek));
    CUSTOS_TRY(auto credentials, d->read_ek_credentials());
    if (!g.ek.empty() && credentials.certificate.empty())
      return out;
    if (g.only_if_quick) {
      CUSTOS_TRY(out.is_ek_slow, d->is_ek_slow());
      if (out.is_ek_slow)
        return out;
    }
    if (credentials.is_second_choice && g.ek.empty() && options_.say)
      options_.say("host.ek_second_choice",
                   "the TPM's endorsement hierarchy has a password, so an endorsement key is used "
                   "that needs none. Nodes that know this host by its other key refuse it: then "
                   "give the password with " +
                       std::string(tpm::endorsement_password_option));
    out.ek_certificate = std::move(credentials.certificate);
    out.ek_intermediates = std::move(credentials.intermediates);
    CUSTOS_TRY(out.ek_public, d->ek_public());
    return out;
  }

  result<credential_activated> activate(const activate_credential& c) {
    CUSTOS_TRY(auto* const d, device());
    CUSTOS_TRY(const auto kind, choose_ek(c.ek));
    CUSTOS_TRY(auto secret, d->activate_credential(*ak_, c.credential_blob, c.encrypted_secret));
    if (kind == tpm::ek_kind::automatic)
      if (const auto stored = remember_ek(*d, ek_choice_file(options_.ak.file)); !stored)
        say_once("host.ek_not_remembered", stored.failure().message);
    return credential_activated{std::make_shared<const crypto::secret_bytes>(std::move(secret))};
  }

  result<boot_rehearsal> rehearse() {
    CUSTOS_CHECK(device());
    device_.reset(); // Without a resource manager, a TPM takes one connection.
    CUSTOS_TRY(const auto bare, tpm::host_tpm::open(options_.tcti, options_.ek));
    std::optional<bytes> at_handle;
    if (options_.ak.handle != 0) {
      CUSTOS_TRY(at_handle, bare->persistent_public(options_.ak.handle));
    }
    boot_rehearsal out;
    auto stored = *ak_;
    stored.handle = 0;
    if (const auto loaded =
            at_handle == stored.public_area ? result<void>() : bare->try_load(stored);
        !loaded)
      out.problem = loaded.failure().message;
    CUSTOS_TRY(out.needs_certificate, bare->lacks_endorsement_password());
    return out;
  }

  result<tpm_facts> facts() {
    CUSTOS_TRY(auto* const d, opened());
    return d->facts();
  }

  /// The kind of an endorsement key that managers may name.
  static result<tpm::ek_kind> managed_key(const std::string& id) {
    const auto kind = tpm::ek_kind_of(id);
    if (kind != tpm::ek_kind::rsa_2048 && kind != tpm::ek_kind::ecc_p256)
      return field_error(errc::not_found, "key", "the TPM has no endorsement key of that id");
    return *kind;
  }

  result<endorsement_key_facts> endorsement_key(const std::string& id) {
    CUSTOS_TRY(const auto kind, managed_key(id));
    CUSTOS_TRY(auto* const d, opened());
    return d->endorsement_key(kind);
  }

  result<duplicate_unsealed> unseal(const unseal_duplicate& sealed) {
    CUSTOS_TRY(const auto kind, managed_key(sealed.key));
    CUSTOS_TRY(auto* const d, opened());
    CUSTOS_TRY(auto secret, d->unseal_for_ek(kind, sealed));
    return duplicate_unsealed{std::make_shared<const crypto::secret_bytes>(std::move(secret))};
  }

  result<sealed_to_boot> seal(const seal_to_boot& s) {
    CUSTOS_TRY(auto* const d, opened());
    const auto pcrs = options_.pcrs & ~(ima_pcr_mask | systemd_phase_pcr_mask);
    if (pcrs == 0)
      return field_error(errc::invalid_argument, "--pcrs", "expected a PCR of the boot to seal to");
    CUSTOS_TRY(auto o, d->seal(*s.secret, pcrs));
    return sealed_to_boot{std::move(o.public_area), std::move(o.private_area),
                          std::move(o.parent_name), pcrs};
  }

  result<boot_secret> unseal(const sealed_to_boot& s) {
    CUSTOS_TRY(auto* const d, opened());
    CUSTOS_TRY(auto secret, d->unseal({s.public_area, s.private_area, s.parent_name}, s.pcrs));
    if (options_.clock) { // only a host with a wrong clock needs it, and check_lease() reports that
      const auto ms = d->clock_ms();
      options_.clock->set_tpm_clock(ms ? std::optional(*ms) : std::nullopt);
    }
    return boot_secret{std::make_shared<const crypto::secret_bytes>(std::move(secret))};
  }

  result<quote_made> quote(const make_quote& q) {
    CUSTOS_TRY(auto* const d, device());
    quote_made out;
    CUSTOS_TRY(out.event_log, event_log());
    CUSTOS_TRY(const auto active, d->active_banks());
    const auto banks = banks_to_quote(active, q.banks, out.event_log);
    if (banks.empty())
      return make_error(errc::tpm_failure,
                        "the TPM has no active PCR bank of those that the node judges");
    const bool measured = ima_.exists();
    CUSTOS_TRY(auto quoted, d->quote(*ak_, banks, options_.pcrs | (measured ? ima_pcr_mask : 0),
                                     q.qualifying_data));
    if (options_.clock)
      options_.clock->set_tpm_clock(quoted.clock.clock);
    out.quote = std::move(quoted.quote);
    out.signature = std::move(quoted.signature);
    out.pcrs = std::move(quoted.pcrs);
    out.boot = {quoted.clock.reset_count, quoted.clock.restart_count};
    out.ak_name = ak_name_;
    out.boot_state = boot_state_of(out.pcrs);
    // What grows is read after the quote, so that it covers what was quoted.
    if (!q.banks.empty())
      add_os_log(out);
    if (measured)
      add_ima_log(q, out);
    return out;
  }

  /// Returns a digest of the attestation key and of those PCRs that seal() would use.
  [[nodiscard]] bytes boot_state_of(const std::vector<pcr_value>& pcrs) const {
    auto state = crypto::base64url(ak_name_);
    for (const auto& one : pcrs)
      if (((1U << one.pcr) & (ima_pcr_mask | systemd_phase_pcr_mask)) == 0)
        state += " " + std::to_string(one.bank) + ":" + std::to_string(one.pcr) + ":" +
                 crypto::base64url(one.value);
    return to_bytes(crypto::sha256(as_bytes(state)));
  }

  /// Empty where the kernel has none: images may know PCRs by their values.
  result<bytes> event_log() {
    auto log = read_event_log(options_.event_log);
    if (log || log.failure().code != errc::not_found)
      return log;
    say_once("host.no_event_log", no_event_log);
    return bytes{};
  }

  void add_os_log(quote_made& out) {
    auto log = read_os_log(options_.os_log);
    if (log)
      out.os_log = *std::move(log);
    else
      say_once("host.os_log_not_sent", log.failure().message);
  }

  /// A node that needs it says so.
  void add_ima_log(const make_quote& q, quote_made& out) {
    const bool in_parts = !q.banks.empty();
    const auto room = in_parts ? evidence_bytes_max - beside_logs_bytes_max - out.event_log.size() -
                                     out.os_log.size()
                               : evidence_bytes_max;
    auto part = ima_.read(q.ima_resets == out.boot.reset_count ? q.ima_first : 0,
                          std::min(room, q.ima_bytes_max));
    if (!part)
      return say_ima(part.failure().message);
    if (part->more && !in_parts)
      return say_ima("IMA log " + options_.ima_log.string() + ": expected at most " +
                     std::to_string(room) +
                     " bytes that were not judged yet, since the node takes "
                     "no parts of a log; update it");
    out.ima_log = std::move(part->log);
    out.ima_first = part->first;
    out.ima_more = part->more;
  }

  void say_ima(const std::string& what) const {
    if (options_.say)
      options_.say("host.ima_log_not_sent", what);
  }

  /// What does not change while the machine runs.
  void say_once(const std::string& event, const std::string& what) {
    if (options_.say && said_.insert(event).second)
      options_.say(event, what);
  }

  tpm_options options_;
  ima_list ima_;
  std::unique_ptr<tpm::host_tpm> device_;
  std::optional<tpm::ak_blob> ak_;
  bytes ak_name_;
  std::set<std::string> said_;
};

} // namespace

managed_tpm_api spawn_tpm(caf::actor_system& system, tpm_options options) {
  return system.spawn<tpm_actor, caf::detached>(std::move(options));
}

} // namespace custos::host
