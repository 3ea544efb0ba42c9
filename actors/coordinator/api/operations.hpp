#pragma once
// The table of operations: each is one row, and what handles it. A row says method and path, its
// name (of the contract, or ours), what it takes of its caller, a sentence for people, and the
// status of a good answer. A path may end with "?action=NAME": then the row is for calls with that
// action.
//
// A row whose path ends with "?dry_run=true" stands behind the one that it is a dry run of, and
// tells what that would do. Calls with dry_run=true never change anything: where there is no such
// row they are refused.
//
// A handler is a coroutine: it gets the call and ends with a reply or an error. Before it there may
// be a function that reads the request, from its body or from the call: what that refuses was never
// begun, and what it returns is given to the handler. {cluster} is looked up before either.

#include "actors/coordinator/api/call.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace custos::coordinator {

struct row {
  std::string method;
  std::string path; ///< below /api
  std::string name; ///< "ti.tac.kms:Providers.create"; may be empty where no task is begun
  requirement needed;
  std::string summary;
  unsigned status = 200;
  /// Of a task: whether it is the only change of {cluster} while it runs.
  bool excludes_others = true;
};

enum class effect : std::uint8_t {
  reads,    ///< changes nothing; a row with a name may be asked for as a task
  consults, ///< The same, but from the stores, so the coordinator actor answers it.
  surveys,  ///< the same, always as a task, for it takes long
  changes,  ///< a task that is run again after a restart
  secretly, ///< a task whose request or answer holds a secret: neither is ever stored
  acts,     ///< changes something at once, without a task
};

/// What is left to do when the request was read.
using work = std::function<async<reply>(call&)>;

/// Refuses a call whose request has an effect that needs more than the privilege of its row.
using effect_guard = std::function<async<>(const call&)>;

struct operation : row {
  std::string action; ///< empty: none
  effect does = effect::reads;
  std::function<result<work>(call&)> read;
  /// Runs after the request was read and before a task begins, so not again after a restart. It
  /// may be empty.
  effect_guard guard;
  bool is_dry_run = false;

  [[nodiscard]] bool only_reads() const {
    return does == effect::reads || does == effect::consults;
  }
  [[nodiscard]] bool changes() const { return !only_reads() && does != effect::surveys; }
};

class operations {
public:
  template <class... Handler>
  void read(row about, Handler... handler) {
    add(std::move(about), effect::reads, reader(std::move(handler)...));
  }
  template <class... Handler>
  void consult(row about, Handler... handler) {
    add(std::move(about), effect::consults, reader(std::move(handler)...));
  }
  template <class... Handler>
  void survey(row about, Handler... handler) {
    add(std::move(about), effect::surveys, reader(std::move(handler)...));
  }
  template <class... Handler>
  void change(row about, Handler... handler) {
    add(std::move(about), effect::changes, reader(std::move(handler)...));
  }
  template <class... Handler>
  void change_secretly(row about, Handler... handler) {
    add(std::move(about), effect::secretly, reader(std::move(handler)...));
  }
  template <class... Handler>
  void act(row about, Handler... handler) {
    add(std::move(about), effect::acts, reader(std::move(handler)...));
  }

  /// Sets the guard of the rows with this method and path (below /api), which were added before.
  void guard(std::string_view method, std::string_view path, const effect_guard& check);

  /// Those of one method and path ("/api/..."); null: there is none.
  [[nodiscard]] const operation* find(std::string_view method, std::string_view pattern,
                                      std::string_view action) const;
  /// Returns every row of one method and path ("/api/..."), including actions and dry runs.
  [[nodiscard]] std::vector<const operation*> rows_of(std::string_view method,
                                                      std::string_view pattern) const;
  /// All of them, for matching and description; their handlers are not among it.
  [[nodiscard]] gateway::router router() const;

  struct match {
    const operation* found;
    gateway::path_values path;
    /// Of ?action= or ?dry_run=; `found` is the nearest that there is.
    std::optional<error> wrong_action;
  };
  /// errc::not_found, errc::method_not_allowed.
  [[nodiscard]] result<match> find(const gateway::router& routes, const http::request& r) const;

private:
  using reading = std::function<result<work>(call&)>;

  static async<reply> ended(async<reply> w) { return w; }
  static async<reply> ended(async<> w) {
    CUSTOS_CO_CHECK(co_await std::move(w));
    co_return reply();
  }
  template <class Handler>
  static reading reader(Handler handler) {
    const auto kept = std::make_shared<const Handler>(std::move(handler));
    return [kept](call&) { return result<work>([kept](call& c) { return ended((*kept)(c)); }); };
  }
  template <class Read, class Handler>
  static reading reader(Read read, Handler handler) {
    const auto kept = std::make_shared<const Handler>(std::move(handler));
    return [read = std::move(read), kept](call& c) -> result<work> {
      auto spec = [&] {
        if constexpr (std::is_invocable_v<const Read&, call&>)
          return read(c);
        else
          return read(c.request.body);
      }();
      if (!spec)
        return std::move(spec).failure();
      if constexpr (std::is_same_v<decltype(spec), result<void>>) {
        return work([kept](call& of) { return ended((*kept)(of)); });
      } else {
        const auto held = std::make_shared<typename decltype(spec)::value_type>(*std::move(spec));
        return work([kept, held](call& of) { return ended((*kept)(of, *held)); });
      }
    };
  }
  void add(row about, effect does, reading read);

  /// Those of one method and path, in the order of router().
  std::vector<std::vector<std::unique_ptr<operation>>> groups_;
};

} // namespace custos::coordinator
