#include "actors/coordinator/configuration/object_list.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"

#include <algorithm>
#include <map>
#include <memory>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// What the nodes that answered say of one object.
class comparison {
public:
  void add(const std::string& node, std::string document) {
    if (holders_.empty())
      document_ = std::move(document);
    else if (document_ != document)
      details_.push_back({health::error, node + ": has another content"});
    holders_.push_back(&node);
  }
  /// `answered`: all nodes that did, in the order in which they were added.
  kept_object judged(const std::string& name, const std::vector<const std::string*>& answered,
                     const findings& silent) && {
    if (holders_.size() < answered.size())
      for (const auto* const node : answered)
        if (std::find(holders_.begin(), holders_.end(), node) == holders_.end())
          details_.push_back({health::error, *node + ": does not have it"});
    details_.insert(details_.end(), silent.begin(), silent.end());
    return {name, std::move(document_), std::move(details_)};
  }

private:
  std::string document_;
  findings details_;
  std::vector<const std::string*> holders_;
};

/// Name and document of an entry of a list; null: it has another form.
const bj::value* document_in(const bj::value& entry, std::string& name) {
  name = json::text_of(json::object_in(entry), "name");
  const auto& document = json::value_of(json::object_in(entry), "object");
  return name.empty() || !document.is_object() ? nullptr : &document;
}

/// Pages of several nodes as one.
class merged_page {
public:
  explicit merged_page(const std::string& after) : after_(after) {}

  /// False: that is no page. Nodes of earlier releases answer with the whole list, whatever they
  /// are asked.
  bool add(const target_outcome& o) {
    const auto answer = answered_object(o);
    const auto* const list = answer ? answer->if_contains("objects") : nullptr;
    if (list == nullptr || !list->is_array())
      return false;
    std::map<std::string, const bj::value*> page;
    std::string name;
    for (const auto& entry : list->get_array()) {
      const auto* const document = document_in(entry, name);
      if (document == nullptr)
        return false;
      if (name > after_)
        page.emplace(name, document);
    }
    const auto next = json::text_of(*answer, "next");
    // Else it would be asked for the same page again.
    if (!next.empty() && (page.empty() || page.rbegin()->first != next))
      return false;
    if (!next.empty() && (end_.empty() || next < end_))
      end_ = next;
    for (const auto& [found, document] : page)
      objects_[found].add(o.target, json::canonical(*document));
    answered_.push_back(&o.target);
    revision_ = std::max(revision_, json::number_of(*answer, "revision"));
    return true;
  }

  [[nodiscard]] bool answered() const { return !answered_.empty(); }
  [[nodiscard]] std::int64_t revision() const { return revision_; }
  /// Up to here all nodes have told what they have; empty: to the end.
  [[nodiscard]] const std::string& end() const { return end_; }

  /// The last one taken, if `each` wants no other and there are more; else nothing.
  std::string give(const findings& silent, const std::function<bool(kept_object)>& each) {
    const auto stop = end_.empty() ? objects_.end() : objects_.upper_bound(end_);
    for (auto i = objects_.begin(); i != stop;) {
      const auto& name = i->first;
      const bool goes_on = each(std::move(i->second).judged(name, answered_, silent));
      if (++i; !goes_on && (i != stop || !end_.empty()))
        return name;
    }
    return {};
  }

private:
  const std::string& after_;
  std::map<std::string, comparison> objects_;
  std::vector<const std::string*> answered_;
  std::string end_;
  std::int64_t revision_ = 0;
};

std::string why_silent(const target_outcome& o, const char* otherwise) {
  return o.target + ": " + (o.ok ? otherwise : o.message);
}

} // namespace

async<list_end> list_objects(member_caller call, list_order order) {
  list_end end;
  for (;;) {
    http::call get("GET",
                   "/config/v1/" + order.kind + "?limit=" + std::to_string(order.objects_max));
    if (!order.after.empty())
      get.url += "&after=" + http::percent_encoded(order.after);
    const auto outcomes = co_await call(order.nodes, std::move(get));
    merged_page page(order.after);
    for (const auto& o : outcomes)
      if (!page.add(o)) {
        end.details.push_back(
            {health::warning, why_silent(o, "unexpected answer: expected objects")});
        std::erase_if(order.nodes, [&o](const member& m) { return m.id == o.target; });
      }
    if (!page.answered()) {
      auto failed = failure_of(outcomes);
      co_return failed ? *std::move(failed)
                       : make_error(errc::internal, "no node answered with objects");
    }
    end.revision = std::max(end.revision, page.revision());
    end.next = page.give(end.details, order.each);
    if (!end.next.empty() || page.end().empty())
      co_return end;
    order.after = page.end();
  }
}

result<kept_object> one_of_all(const std::string& name, const target_outcomes& outcomes) {
  comparison all;
  std::vector<const std::string*> answered;
  findings silent;
  bool found = false;
  for (const auto& o : outcomes) {
    const auto answer = answered_object(o);
    const auto* const document = answer ? answer->if_contains("object") : nullptr;
    if (document != nullptr && document->is_object()) {
      all.add(o.target, json::canonical(*document));
      found = true;
    } else if (o.status != 404) {
      silent.push_back({health::warning, why_silent(o, "unexpected answer: expected an object")});
      continue;
    }
    answered.push_back(&o.target);
  }
  if (found)
    return std::move(all).judged(name, answered, silent);
  if (!answered.empty())
    return no_such("name");
  auto failed = failure_of(outcomes);
  return failed ? *std::move(failed)
                : make_error(errc::internal, "no node answered with an object");
}

} // namespace custos::coordinator
