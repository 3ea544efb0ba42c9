#include "runtime/node/register_sender.hpp"

#include "runtime/program/log.hpp"

#include <algorithm>

namespace custos::runtime {

namespace {

/// An idle node asks this often whether the others are still there, and have not restarted.
constexpr std::chrono::seconds register_check_interval{15};
/// The pause after a failure grows by a second each time, up to this.
constexpr std::uint32_t register_pause_s_max = 15;
/// This many failures outlast the restart of a node.
constexpr std::uint32_t register_failures_before_warning = 8;
constexpr std::chrono::milliseconds register_flush_timeout{700};
/// This is longer, because the node that is asked may wait for a third one.
constexpr std::chrono::milliseconds register_gather_timeout{1000};

result<std::string> instance_in_answer(const result<http::response>& answer) {
  if (!answer)
    return answer.failure();
  if (answer->status != 200)
    return http::error_of(*answer);
  CUSTOS_TRY(auto o, json::parse_object(answer->body));
  return o.string("instance", keyprovider::key_id_digits);
}

} // namespace

register_sender::clock::time_point register_sender::peer::pause_ends_at() const {
  return answered_at + std::chrono::seconds(std::min(failures, register_pause_s_max));
}

void register_sender::send_changes() {
  follow_members();
  for (auto& [url, to] : peers_) {
    // A node that has recovered must be awaited by the very next query.
    if (to.is_silent)
      ask_to_flush(url, to);
    if (table_.last_change() != 0 && clock::now() >= to.pause_ends_at())
      send_to(url, to);
  }
}

void register_sender::note_caller(const std::string& instance) {
  const auto is_caller = [&](const auto& known) { return known.second.instance == instance; };
  follow_members();
  if (table_.last_change() != 0 && std::ranges::none_of(peers_, is_caller))
    for (auto& [url, to] : peers_)
      to.may_have_restarted = true;
}

void register_sender::flush(std::function<void()> done) {
  const auto number = ++last_flush_;
  auto timer = thread_.after(register_flush_timeout, [this, number] {
    if (const auto late = flushes_.extract(number))
      late.mapped().done();
  });
  flushes_[number] = {table_.last_change(), std::move(done), std::move(timer)};
  follow_members();
  for (auto& [url, to] : peers_)
    if (is_awaited(to))
      send_to(url, to);
  finish_flushes();
}

/// Returns whether a flush is waiting for changes that this node lacks.
bool register_sender::is_awaited(const peer& to) const {
  return !flushes_.empty() &&
         (to.repeats_after || to.may_have_restarted || to.sent < flushes_.rbegin()->second.change);
}

void register_sender::finish_flushes() {
  const auto delays_first_flush = [this](const auto& known) {
    const peer& to = known.second;
    return to.is_busy && (to.may_have_restarted || to.sent < flushes_.begin()->second.change) &&
           clock::now() - to.called_at < register_flush_timeout;
  };
  while (!flushes_.empty() && std::ranges::none_of(peers_, delays_first_flush))
    flushes_.extract(flushes_.begin()).mapped().done();
}

void register_sender::gather(std::function<void()> done) {
  gathering_next_.push_back(std::move(done));
  if (gather_calls_ == 0)
    start_gathering();
}

void register_sender::start_gathering() {
  gathering_ = std::exchange(gathering_next_, {});
  // This function counts as a call, so that the round cannot end within the loop.
  gather_calls_ = 1;
  follow_members();
  for (auto& [url, to] : peers_)
    ask_to_flush(url, to);
  leaving_.clear();
  uses_.clear();
  finish_gather_call();
}

/// The current round of gathering waits for the answer, unless the node is silent.
void register_sender::ask_to_flush(const std::string& url, peer& to) {
  // Without a client, send_to() fails too, and logs the reason.
  if (to.is_asked_to_flush || !renew_client())
    return;
  to.is_asked_to_flush = true;
  gather_calls_ += to.is_silent ? 0 : 1;
  const boost::json::object body{
      {"flush", true}, {"instance", instance_}, {"leaving", leaving_}, {"uses", uses_}};
  http::call call("POST", url + keyprovider::register_copies_path, boost::json::serialize(body));
  call.timeout = register_gather_timeout;
  send(std::move(call), [this, url, &to](const result<http::response>& answer) {
    to.is_asked_to_flush = false;
    if (!std::exchange(to.is_silent, !answer && answer.failure().code == errc::timeout))
      finish_gather_call();
    else if (answer)
      log_info("key_register.node_responds", {{"node", url}});
  });
}

void register_sender::finish_gather_call() {
  if (--gather_calls_ != 0)
    return;
  const auto gathered = std::exchange(gathering_, {});
  if (!gathering_next_.empty())
    start_gathering();
  for (const auto& done : gathered)
    done();
}

void register_sender::follow_members() {
  const auto urls = given_.urls();
  const auto has_left = [&urls](const auto& known) {
    return !known.second.is_busy && !known.second.is_asked_to_flush &&
           std::ranges::find(urls, known.first) == urls.end();
  };
  if (std::erase_if(peers_, has_left) != 0)
    relay_unconfirmed();
  for (const auto& url : urls)
    peers_.try_emplace(url);
}

/// A node that has gone may have sent its last entries to some nodes only.
void register_sender::relay_unconfirmed() {
  if (const auto first = received_.take())
    for (auto& [url, to] : peers_)
      to.repeats_after = std::min(*first, to.repeats_after.value_or(*first));
}

/// Makes a call, and runs `done` on the register's thread.
void register_sender::send(http::call call,
                           std::function<void(const result<http::response>&)> done) {
  client_->send(std::move(call),
                [&thread = thread_, done = std::move(done)](result<http::response> answer) {
                  thread.post([done, answer = std::move(answer)] { done(answer); });
                });
}

std::string
register_sender::batch_document(const keyprovider::register_table::changes& changes) const {
  auto settled = table_.last_change();
  for (const auto& [url, to] : peers_)
    settled = std::min(settled, to.settled());
  auto out = boost::json::serialize(boost::json::object{
      {"instance", instance_}, {"through", changes.last}, {"settled", settled}});
  out.back() = ',';
  out += R"("entries":[)";
  constexpr std::size_t usual_entry_bytes = 768;
  out.reserve(out.size() + changes.entries.size() * usual_entry_bytes);
  for (std::size_t i = 0; i < changes.entries.size(); ++i)
    out.append(i == 0 ? "" : ",").append(documents_.of(changes.numbers[i], *changes.entries[i]));
  out += "]}";
  return out;
}

result<void> register_sender::renew_client() {
  http::client_options options;
  options.identity = given_.identity();
  auto certificate = options.identity->certificate_chain_pem;
  if (client_ && certificate == certificate_pem_)
    return {};
  options.trusted_pem = given_.ca_pem;
  CUSTOS_TRY(client_, http::client::create(sockets_, std::move(options)));
  certificate_pem_ = std::move(certificate);
  return {};
}

void register_sender::send_to(const std::string& url, peer& to) {
  const auto idle = clock::now() - to.answered_at;
  if (to.is_busy)
    return;
  if (to.repeats_after) {
    to.sent = to.settled();
    to.repeats_after.reset();
    to.needs_all = true;
  }
  const auto changes = table_.changes_after(to.sent, !to.needs_all);
  if (changes.entries.empty() && to.failures == 0 && !to.may_have_restarted &&
      idle < register_check_interval) {
    to.sent = changes.last;
    return;
  }
  if (const auto renewed = renew_client(); !renewed)
    return note_answer(url, 0, renewed.failure());

  to.is_busy = true;
  to.called_at = clock::now();
  to.is_sending_the_rest = changes.last == table_.last_change();
  send({"POST", url + keyprovider::register_copies_path, batch_document(changes)},
       [this, url, last = changes.last](const result<http::response>& answer) {
         note_answer(url, last, instance_in_answer(answer));
         // A backlog is sent at once. A few new changes wait for the next batch.
         auto& called = peers_.at(url);
         const bool has_backlog =
             table_.last_change() - last >= keyprovider::register_page_entries_max;
         if (called.failures == 0 && (has_backlog || is_awaited(called)))
           send_to(url, called);
         finish_flushes();
       });
}

void register_sender::note_answer(const std::string& url, std::uint64_t last,
                                  const result<std::string>& instance) {
  auto& to = peers_.at(url);
  to.is_busy = false;
  to.may_have_restarted = false;
  // A flush ignores the pause, and its failures must not bring the warning forward.
  if (!instance && clock::now() < to.pause_ends_at())
    return;
  to.answered_at = clock::now();
  if (!instance) {
    if (++to.failures == 1)
      relay_unconfirmed();
    // A node of an earlier release has no register, and gets it after its upgrade.
    if (to.failures == register_failures_before_warning &&
        instance.failure().code != errc::not_found)
      log_warning("key_register.not_copied", {{"to", url}, {"detail", instance.failure().message}});
    return;
  }
  to.failures = 0;
  if (to.sent != 0 && to.instance != *instance)
    to.repeats_after = 0;
  to.instance = *instance;
  to.sent = last;
  to.needs_all = to.needs_all && !to.is_sending_the_rest;
}

} // namespace custos::runtime
