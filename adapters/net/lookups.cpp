#include "adapters/net/lookups.hpp"

#include "adapters/net/known_addresses.hpp"
#include "adapters/net/name_servers.hpp"

#include <boost/asio.hpp>
#include <deque>
#include <map>
#include <mutex>
#include <set>
#include <system_error>
#include <thread>

namespace custos::net {

namespace {

void tell(const asio::any_io_executor& on, lookups::callback done, error_code failed,
          const addresses& found) {
  asio::post(on, [done = std::move(done), failed, found] { done(failed, found); });
}

constexpr std::size_t known_addresses_max = 3;
/// Silent name servers would delay every connection, so they are not asked again for this long.
constexpr std::chrono::seconds fallback_time{30};

struct address_table {
  struct entry {
    addresses found;
    addresses fallback;
    std::chrono::steady_clock::time_point falls_back_until;
  };
  std::mutex mutex;
  std::map<std::string, entry> names;
};

/// It is never destroyed, because a look-up may outlive main().
address_table& table_of_addresses() {
  static auto* const table = new address_table;
  return *table;
}

addresses find_addresses(const std::string& host, error_code& failed) {
  auto& table = table_of_addresses();
  std::unique_lock lock(table.mutex);
  const auto at = table.names.find(host);
  auto* const known = at == table.names.end() ? nullptr : &at->second;
  if (known != nullptr && std::chrono::steady_clock::now() < known->falls_back_until)
    return known->fallback;
  lock.unlock();
  auto found = ask_name_servers(host, failed);
  lock.lock();
  if (known != nullptr && !failed)
    known->found = found;
  if (known == nullptr || !failed || known->fallback.empty())
    return found;
  failed.clear();
  known->falls_back_until = std::chrono::steady_clock::now() + fallback_time;
  return known->fallback;
}

} // namespace

void watch_name(const std::string& host) {
  const std::lock_guard guard(table_of_addresses().mutex);
  table_of_addresses().names.try_emplace(host);
}

std::vector<std::string> known_addresses(const std::string& host) {
  const std::lock_guard guard(table_of_addresses().mutex);
  std::set<std::string> out;
  for (const auto& address : table_of_addresses().names[host].found)
    if (out.size() < known_addresses_max)
      out.insert(address.to_string());
  return {out.begin(), out.end()};
}

void set_fallback_addresses(const std::string& host, const std::vector<std::string>& texts) {
  addresses valid;
  for (const auto& text : texts) {
    error_code failed;
    if (const auto address = asio::ip::make_address(text, failed); !failed)
      valid.push_back(address);
  }
  const std::lock_guard guard(table_of_addresses().mutex);
  table_of_addresses().names[host].fallback = std::move(valid);
}

asio::execution_context::id lookups::id;

struct lookups::state {
  struct asker {
    asio::any_io_executor on;
    callback done;
  };

  explicit state(finder f) : find(std::move(f)) {}

  const finder find;
  std::mutex mutex;                                ///< guards what follows
  std::map<std::string, std::vector<asker>> asked; ///< by name: one look-up for all who ask
  std::deque<std::string> waiting;                 ///< names that no thread has taken yet
  unsigned threads = 0;
};

lookups::lookups(asio::execution_context& of) : lookups(of, find_addresses) {}

lookups::lookups(asio::execution_context& of, finder find)
    : service(of), state_(std::make_shared<state>(std::move(find))) {}

void lookups::ask(const asio::any_io_executor& on, const std::string& host, callback done) {
  const std::lock_guard guard(state_->mutex);
  auto& same = state_->asked[host];
  same.push_back({on, std::move(done)});
  if (same.size() > 1)
    return;
  state_->waiting.push_back(host);
  if (state_->threads == threads_max)
    return;
  try {
    std::thread(work, state_).detach();
    ++state_->threads;
  } catch (const std::system_error&) {
    if (state_->threads != 0)
      return; // another one comes to it
    tell(on, std::move(same.front().done), asio::error::no_memory, {});
    state_->asked.erase(host);
    state_->waiting.clear();
  }
}

/// A thread lives as long as names wait.
void lookups::work(const std::shared_ptr<state>& s) {
  std::unique_lock lock(s->mutex);
  while (!s->waiting.empty()) {
    const auto host = std::move(s->waiting.front());
    s->waiting.pop_front();
    lock.unlock();
    error_code failed;
    const auto found = s->find(host, failed);
    lock.lock();
    // Under the lock: nobody is left once the io_context has ended.
    auto askers = s->asked.extract(host);
    if (!askers.empty())
      for (auto& one : askers.mapped())
        tell(one.on, std::move(one.done), failed, found);
  }
  --s->threads;
}

void lookups::shutdown() {
  decltype(state_->asked) ended; // destroyed without the lock: it may own anything
  const std::lock_guard guard(state_->mutex);
  ended.swap(state_->asked);
  state_->waiting.clear();
}

void look_up(const asio::any_io_executor& on, const std::string& host, lookups::callback done) {
  error_code no_address;
  const auto address = asio::ip::make_address(host, no_address);
  if (!no_address)
    return tell(on, std::move(done), {}, {address});
  asio::use_service<lookups>(asio::query(on, asio::execution::context))
      .ask(on, host, std::move(done));
}

} // namespace custos::net
