#include "runtime/coordinator/coordinator_access.hpp"

#include "adapters/files/files.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

namespace {

/// Each check of a password holds 64 MiB while it runs.
constexpr unsigned slow_threads = 2;
constexpr std::size_t waiting_max = 32;

void warn_of_unusable_passwords(const coordinator::accounts& accounts) {
  for (const auto& user : accounts.users())
    if (!coordinator::can_be_checked(user.password))
      log_warning("coordinator.password_needs_scrypt",
                  {{"user", user.name},
                   {"detail", "this user cannot log in, because OpenSSL offers no scrypt in FIPS "
                              "mode: set the password again with `custos user set-password`"}});
}

error in_file(const std::string& file, const error& e) {
  return field_error(errc::invalid_argument, file,
                     e.field.empty() ? e.message : e.field + ": " + e.message);
}

/// Of an issuer whose keys are in its document or in a file.
result<coordinator::token_keys> keys_on_disk(const coordinator::token_issuer& issuer) {
  if (!issuer.certificates.empty()) {
    CUSTOS_TRY(const auto pem, read_certificate_file(issuer.certificates));
    return coordinator::keys_of_certificates(issuer, pem);
  }
  if (issuer.jwks_file.empty())
    return coordinator::keys_of_jwks(issuer, issuer.jwks);
  CUSTOS_TRY(const auto text, files::read_text_file(issuer.jwks_file, jose::jwks_bytes_max));
  return coordinator::keys_of_jwks(issuer, text);
}

result<coordinator::token_keys> keys_in_answer(const coordinator::token_issuer& issuer,
                                               const result<http::response>& answer) {
  if (!answer)
    return answer.failure();
  if (answer->status != 200)
    return make_error(errc::unavailable, "HTTP status " + std::to_string(answer->status));
  return coordinator::keys_of_jwks(issuer, answer->body);
}

} // namespace

coordinator_access::coordinator_access(http::io_pool& pool, clock_source now)
    : calls_(pool), now_(std::move(now)), slow_(slow_threads, waiting_max), provider_(pool) {}

coordinator_access::~coordinator_access() {
  stop();
}

result<std::unique_ptr<coordinator_access>>
coordinator_access::open(const access_options& options, std::shared_ptr<rocksdb::kv_store> store,
                         http::io_pool& pool, clock_source now) {
  std::unique_ptr<coordinator_access> out(new coordinator_access(pool, std::move(now)));
  CUSTOS_TRY(out->certified_, coordinator::administrators::open(store, options.certified));
  CUSTOS_TRY(out->users_, coordinator::accounts::open(std::move(store), options.seals));
  warn_of_unusable_passwords(*out->users_);
  out->sessions_ = std::make_shared<coordinator::session_table>(options.sessions);
  CUSTOS_CHECK(out->read_issuers(options.issuer_files));
  return out;
}

result<void> coordinator_access::read_issuers(const std::vector<std::string>& files) {
  std::vector<coordinator::token_issuer> all;
  for (const auto& file : files) {
    CUSTOS_TRY(const auto text,
               files::read_text_file(file, coordinator::issuer_document_bytes_max));
    auto one = coordinator::read_token_issuer(text);
    if (!one)
      return in_file(file, one.failure());
    all.push_back(*std::move(one));
  }
  CUSTOS_TRY(issuers_, coordinator::token_issuers::create(std::move(all)));
  issuers_->on_read([this](std::size_t which) { read_keys(which); });
  sources_.resize(files.size());
  for (std::size_t i = 0; i < files.size(); ++i)
    if (const auto ready = prepare_source(i); !ready)
      return in_file(files[i], ready.failure());
  // Only now: an answer must find this object, which is gone if a file is wrong.
  for (std::size_t i = 0; i < files.size(); ++i)
    if (sources_[i].client)
      read_again(i);
  return {};
}

/// What is wrong with keys on disk is told to whoever starts the coordinator.
result<void> coordinator_access::prepare_source(std::size_t which) {
  const auto& issuer = issuers_->all()[which];
  if (issuer.jwks_url.empty()) {
    CUSTOS_TRY(auto keys, keys_on_disk(issuer));
    issuers_->begin_read(which, now_());
    have_read(which, std::move(keys));
    return {};
  }
  http::client_options o;
  o.allow_tls_1_2 = true;
  CUSTOS_TRY(o.trusted_pem, read_certificate_file(issuer.jwks_ca));
  CUSTOS_TRY(sources_[which].client, http::client::create(calls_, std::move(o)));
  return {};
}

void coordinator_access::read_again(std::size_t which) {
  if (issuers_->begin_read(which, now_()))
    read_keys(which);
}

void coordinator_access::read_keys(std::size_t which) {
  const auto& issuer = issuers_->all()[which];
  if (const auto& client = sources_[which].client) {
    http::call get;
    get.url = issuer.jwks_url;
    client->send(std::move(get), [this, which, &issuer](const result<http::response>& answer) {
      have_read(which, keys_in_answer(issuer, answer));
    });
  } else {
    slow_.post([this, which, &issuer] { have_read(which, keys_on_disk(issuer)); });
  }
}

void coordinator_access::have_read(std::size_t which, result<coordinator::token_keys> keys) {
  if (!keys)
    log_warning("issuer.keys",
                {{"issuer", issuers_->all()[which].issuer}, {"detail", keys.failure().message}});
  const std::chrono::seconds next(issuers_->end_read(which, std::move(keys), now_()));
  const std::lock_guard guard(timer_mutex_);
  if (!stopped_)
    sources_[which].timer = slow_.after(next, [this, which] { read_again(which); });
}

coordinator::access_control coordinator_access::control() {
  coordinator::access_control out;
  out.certified = certified_;
  out.users = users_;
  out.sessions = sessions_;
  out.issuers = issuers_;
  out.compute = [this](std::function<void()> work) { return slow_.try_post(std::move(work)); };
  out.call_provider = std::bind_front(&provider_client::send, &provider_);
  return out;
}

void coordinator_access::stop() {
  {
    const std::lock_guard guard(timer_mutex_);
    stopped_ = true;
    for (auto& one : sources_)
      one.timer.reset();
  }
  slow_.stop();
  provider_.stop();
}

} // namespace custos::runtime
