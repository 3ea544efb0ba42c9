// custos events: what happens at the coordinator.

#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/process/output.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/readable.hpp"
#include "cli/warn.hpp"

#include <boost/json.hpp>
#include <chrono>
#include <iostream>
#include <thread>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::chrono::seconds again_after{2};

/// Returns one filtered line, such as "member: cluster prod, member n1, change added".
std::string event_in_words(const std::string& type, bj::object data) {
  data["task"] = nullptr; // `custos task list` has the ids.
  if (data.contains("operation"))
    data["operation"] = readable_operation(json::text_of(data, "operation"));
  const auto shown = readable_answer(data, runtime::system_clock_source()());
  return text::printable(type + ": " +
                         text::joined(json::object_in(shown), ", ", [](const auto& member) {
                           const auto& v = member.value();
                           return std::string(member.key()) + " " +
                                  (v.is_string() ? std::string(v.get_string()) : bj::serialize(v));
                         }));
}

/// Server-sent events, piece by piece (WHATWG HTML, 9.2.6), as far as our coordinator writes them.
class event_reader {
public:
  explicit event_reader(const session& s)
      : as_json_(s.options().output == "json"), in_words_(is_for_people(s)) {}

  bool take(std::string_view piece) {
    pending_ += piece;
    std::size_t begin = 0;
    for (std::size_t end = 0; (end = pending_.find('\n', begin)) != std::string::npos;
         begin = end + 1)
      line(std::string_view(pending_).substr(begin, end - begin));
    pending_.erase(0, begin);
    std::cout.flush();
    return std::cout.good();
  }
  [[nodiscard]] const std::string& last_id() const { return last_id_; }
  /// The rest of a call that broke off.
  void forget_pending() { pending_.clear(), type_.clear(), data_.clear(); }

private:
  void line(std::string_view text) {
    const auto value_of = [&text](std::string_view name) {
      return text.starts_with(name) ? std::optional(std::string(text.substr(name.size())))
                                    : std::nullopt;
    };
    if (auto id = value_of("id: "))
      last_id_ = *std::move(id);
    else if (auto type = value_of("event: "))
      type_ = *std::move(type);
    else if (auto data = value_of("data: "))
      data_ = *std::move(data);
    else if (text.empty() && !type_.empty())
      show();
  }

  void show() {
    const auto parsed = json::parse_any(data_);
    if (as_json_ && parsed) {
      runtime::print_document(
          bj::serialize(bj::object{{"id", last_id_}, {"event", type_}, {"data", *parsed}}) + "\n");
    } else if (in_words_ && parsed) {
      std::cout << event_in_words(type_, json::object_in(*parsed)) << "\n";
    } else {
      std::cout << type_;
      if (const auto* const o = parsed ? parsed->if_object() : nullptr; o != nullptr)
        for (const auto& [name, value] : *o) // as JSON, which keeps each value on the line
          std::cout << "  " << name << "=" << bj::serialize(value);
      std::cout << "\n";
    }
    type_.clear();
    data_.clear();
  }

  bool as_json_, in_words_;
  std::string pending_, type_, data_, last_id_;
};

result<void> events(session& s, const bool& follow) {
  event_reader reader(s);
  while (true) {
    http::call call("GET", s.options().coordinator +
                               "/api/custos/v1/events?follow=" + (follow ? "true" : "false"));
    if (!reader.last_id().empty())
      call.headers.push_back({"Last-Event-ID", reader.last_id()});
    auto done =
        s.listen(std::move(call), [&reader](std::string_view piece) { return reader.take(piece); });
    if (!follow || !std::cout || (!done && !passes(done.failure())))
      return done;
    if (done)
      s.say("The coordinator ended the stream; asking again.");
    else
      warn(done.failure().message);
    reader.forget_pending();
    std::this_thread::sleep_for(again_after);
  }
}

} // namespace

void add_event_commands(command_set& commands) {
  const auto [c, follow] =
      commands.command(commands.root(), "events",
                       "Show recent events: tasks, members, health, verdicts on hosts", events);
  c->add_flag("--follow,-f", follow, "Show new events as they happen");
}

} // namespace custos::cli
