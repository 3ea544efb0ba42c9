#include "actors/coordinator/tasks/task_book.hpp"

#include "tests/unit/actors/coordinator/breakable_store.hpp"

#include "actors/coordinator/tasks/task_step.hpp"
#include "tests/unit/actors/coordinator/tasks/slow_store.hpp"

#include <algorithm>
#include <gtest/gtest.h>

namespace custos::coordinator {

namespace {

class task_book_test : public ::testing::Test {
protected:
  task_book_test() { open(); }
  /// What a new process finds.
  void open() {
    auto opened = task_book::open(store, [this] { return now; });
    ASSERT_TRUE(opened.ok()) << opened.failure().message;
    book = *std::move(opened);
  }
  static task about(const std::string& operation = "ti.tc:ServicesAppliedConfig.update",
                    const std::string& cluster = "prod", task_kind kind = task_kind::change) {
    task t;
    t.operation = operation;
    t.cluster = cluster;
    t.user = "alice";
    t.kind = kind;
    return t;
  }
  static http::request request(const std::string& body = R"({"a":1})") {
    http::request r;
    r.method = "PATCH";
    r.path = "/api/x/prod";
    r.query = {{"vmw-task", "true"}, {"status", "a\nb"}};
    r.remote = "192.0.2.1:1";
    r.body = body;
    return r;
  }
  task_ptr begin(const task& t) {
    auto run = book->begin(t, request());
    EXPECT_TRUE(run.ok()) << run.failure().message;
    return run.ok() ? *run : nullptr;
  }
  static http::call call(const std::string& method, const std::string& url = "/config/v1/a/b") {
    http::call c;
    c.method = method;
    c.url = url;
    return c;
  }
  static member host(const std::string& id) { return {id, "prod", "https://" + id, "PEM"}; }
  static target_outcome said(const std::string& id, const std::string& body) {
    return {id, true, 200, body, ""};
  }
  static std::vector<std::string> ids(const std::vector<member>& members) {
    std::vector<std::string> out;
    for (const auto& m : members)
      out.push_back(m.id);
    return out;
  }

  std::int64_t now = 1'750'000'000;
  std::shared_ptr<breakable_store> store = std::make_shared<breakable_store>();
  std::unique_ptr<task_book> book;
};

} // namespace

TEST_F(task_book_test, shows_a_task_from_its_beginning_to_its_end) {
  const auto run = begin(about());
  EXPECT_EQ(run->id().substr(32), ":prod");
  auto t = book->find(run->id()).value();
  EXPECT_EQ(t.state, task_state::running);
  EXPECT_EQ(t.user, "alice");
  run->expect(2);
  run->answered(said("h1", "body"), true);
  t = book->find(run->id()).value();
  EXPECT_EQ(t.progress.total, 2U);
  EXPECT_EQ(t.progress.completed, 1U);
  ASSERT_EQ(t.targets.size(), 1U) << "as they come";
  run->set_blocked(true);
  EXPECT_EQ(book->find(run->id())->state, task_state::blocked);
  now += 5;
  EXPECT_TRUE(
      book->end(*run, std::string(R"("ok")"), {said("h1", "body"), said("h2", "")}).value());
  for (int restarts = 0; restarts < 2; ++restarts) {
    t = book->find(run->id()).value();
    EXPECT_EQ(t.state, task_state::succeeded);
    EXPECT_EQ(t.result, R"("ok")");
    EXPECT_EQ(t.finished, now);
    ASSERT_EQ(t.targets.size(), 2U);
    EXPECT_EQ(t.targets[1].target, "h2");
    EXPECT_TRUE(t.targets[0].body.empty()) << "answers are not kept";
    open();
  }
}

TEST_F(task_book_test, reads_back_the_targets_of_a_large_fleet) {
  const auto run = begin(about());
  const target_outcomes targets(110'000, said("web-1", ""));
  ASSERT_TRUE(book->end(*run, std::string("{}"), targets).ok());
  open();
  EXPECT_EQ(book->find(run->id()).value().targets.size(), targets.size());
}

TEST_F(task_book_test, lets_one_task_at_a_time_change_a_cluster) {
  const auto first = begin(about());
  const auto beside = book->begin(about(), request());
  ASSERT_FALSE(beside.ok());
  EXPECT_EQ(beside.failure().code, errc::revision_conflict);
  EXPECT_TRUE(book->begin(about("r", "prod", task_kind::read), request()).ok());
  EXPECT_TRUE(book->begin(about("c", "other"), request()).ok());
  EXPECT_TRUE(book->begin(about("c", ""), request()).ok());
  EXPECT_TRUE(book->begin(about("c", ""), request()).ok()) << "of no cluster";
  EXPECT_TRUE(book->end(*first, make_error(errc::timeout, "no"), {}).value().has_value());
  EXPECT_TRUE(book->begin(about(), request()).ok());
}

TEST_F(task_book_test, gives_back_what_a_restart_cut_short) {
  const auto ended = begin(about("one", "a"));
  const auto run = begin(about("two", "b"));
  const auto reads = begin(about("three", "b", task_kind::read));
  EXPECT_TRUE(book->end(*ended, std::string(), {}).ok());
  open();
  EXPECT_EQ(book->find(run->id())->state, task_state::pending);
  EXPECT_FALSE(book->begin(about("four", "b"), request()).ok()) << "its cluster is held at once";
  const auto unfinished = book->take_unfinished();
  ASSERT_EQ(unfinished.size(), 2U);
  const auto& one = unfinished[0];
  EXPECT_EQ(one.run->id(), run->id());
  EXPECT_EQ(one.user, "alice");
  const auto asked = request();
  EXPECT_EQ(one.request.method, asked.method);
  EXPECT_EQ(one.request.path, asked.path);
  EXPECT_EQ(one.request.query, asked.query);
  EXPECT_EQ(one.request.remote, asked.remote);
  EXPECT_EQ(one.request.body, asked.body);
  EXPECT_TRUE(one.run->take_up());
  EXPECT_FALSE(one.run->take_up()) << "once";
  EXPECT_EQ(book->find(run->id())->state, task_state::running);
  EXPECT_TRUE(book->take_unfinished().empty());
  EXPECT_TRUE(book->end(*one.run, std::string(), {}).value().has_value());
  EXPECT_TRUE(book->begin(about("four", "b"), request()).ok());
}

TEST_F(task_book_test, stores_no_secret) {
  const auto run =
      book->begin(about("set", "ta", task_kind::secret), request(R"("hunter2")")).value();
  const auto done =
      book->begin(about("unseal", "tb", task_kind::secret), request("hunter3")).value();
  EXPECT_TRUE(book->end(*done, std::string(R"("hunter4")"), {}).value().has_value());
  EXPECT_EQ(book->find(done->id())->result, R"("hunter4")") << "it is told while it is in memory";
  const auto stored = store->scan("").value();
  for (const auto& entry : stored)
    EXPECT_EQ(as_text(entry.value).find("hunter"), std::string_view::npos) << entry.key;
  open();
  EXPECT_TRUE(book->take_unfinished().empty());
  const auto t = book->find(run->id()).value();
  EXPECT_EQ(t.state, task_state::failed);
  ASSERT_TRUE(t.failure.has_value());
  EXPECT_NE(t.failure->message.find("send it again"), std::string::npos);
  EXPECT_TRUE(book->begin(about("set", "ta", task_kind::secret), request()).ok());
}

TEST_F(task_book_test, keeps_the_last_that_ended_and_all_that_run) {
  const auto running = begin(about());
  const auto first = begin(about("x", ""));
  EXPECT_TRUE(book->end(*first, std::string("1"), {said("h", "")}).ok());
  for (std::size_t i = 0; i < ended_tasks_max; ++i)
    EXPECT_TRUE(book->end(*begin(about("x", "")), std::string("1"), {said("h", "")}).ok());
  EXPECT_EQ(book->find(first->id()).failure().code, errc::not_found);
  EXPECT_EQ(book->list({}).size(), ended_tasks_max + 1);
  open();
  EXPECT_EQ(book->list({}).size(), ended_tasks_max + 1);
  EXPECT_TRUE(book->find(running->id()).ok());
  for (const auto* const kind : {"result/", "targets/"})
    EXPECT_EQ(store->scan(kind)->size(), ended_tasks_max) << "nothing is left of the others";
  now += 1;
  const auto late = book->take_unfinished().at(0).run;
  EXPECT_TRUE(book->end(*late, std::string(), {}).ok());
  EXPECT_TRUE(book->find(late->id()).ok()) << "it began first, and ended last";
  open();
  EXPECT_TRUE(book->end(*begin(about("x", "")), std::string(), {}).ok());
  EXPECT_TRUE(book->find(late->id()).ok());
}

TEST_F(task_book_test, lists_what_is_asked_for) {
  const auto one = begin(about("ti.tc:ServicesAppliedConfig.update", "prod"));
  EXPECT_TRUE(book->end(*begin(about("ti.kms:Services.create", "")), std::string("7"), {}).ok());
  const auto only = [&](task_filter::names task_filter::*set, const task_filter::names& names) {
    task_filter f;
    f.*set = names;
    const auto found = book->list(f);
    return found.size() == 1 ? found[0].operation : std::to_string(found.size());
  };
  EXPECT_EQ(book->list({}).size(), 2U);
  EXPECT_EQ(only(&task_filter::tasks, {one->id()}), "ti.tc:ServicesAppliedConfig.update");
  EXPECT_EQ(only(&task_filter::services, {"ti.kms:Services"}), "ti.kms:Services.create");
  EXPECT_EQ(only(&task_filter::operations, {"create", "delete"}), "ti.kms:Services.create");
  EXPECT_EQ(only(&task_filter::states, {"RUNNING"}), "ti.tc:ServicesAppliedConfig.update");
  EXPECT_EQ(only(&task_filter::clusters, {"prod"}), "ti.tc:ServicesAppliedConfig.update");
  EXPECT_EQ(only(&task_filter::users, {"bob"}), "0");
  task_filter ended;
  ended.states = {"SUCCEEDED"};
  EXPECT_EQ(book->list(ended).at(0).result, "7");
}

TEST_F(task_book_test, cancels_what_is_under_way) {
  const auto run = begin(about());
  int told = 0;
  run->when_cancelled([&] { ++told; });
  EXPECT_EQ(book->cancel("nothing").failure().code, errc::not_found);
  EXPECT_TRUE(book->cancel(run->id()).ok());
  EXPECT_TRUE(book->cancel(run->id()).ok());
  EXPECT_EQ(told, 1);
  run->when_cancelled([&] { ++told; });
  EXPECT_EQ(told, 2) << "at once";
  EXPECT_TRUE(
      book->end(*run, make_error(errc::unavailable, "h2: not asked"), {}).value().has_value());
  const auto t = book->find(run->id()).value();
  EXPECT_EQ(t.failure->code, errc::cancelled);
  EXPECT_EQ(t.failure->message, "the task was cancelled; h2: not asked");
  EXPECT_EQ(book->cancel(run->id()).failure().code, errc::unsupported);
}

TEST_F(task_book_test, does_not_forget_that_a_task_was_cancelled) {
  const auto run = begin(about());
  EXPECT_TRUE(book->cancel(run->id()).ok());
  open();
  const auto again = book->take_unfinished().at(0).run;
  EXPECT_TRUE(again->cancelled());
  EXPECT_TRUE(book->end(*again, make_error(errc::unavailable, "not asked"), {}).ok());
  EXPECT_TRUE(store->scan("cancel/")->empty());
}

TEST_F(task_book_test, ends_nothing_while_the_process_stops) {
  const auto run = begin(about());
  task_step write(run, call("PUT"));
  ASSERT_TRUE(write.begin({host("h1")}).ok());
  book->close();
  EXPECT_TRUE(run->cancelled());
  write.end({{"h1", false, 0, "", "the member was removed"}});
  EXPECT_FALSE(book->end(*run, make_error(errc::cancelled, "stopping"), {}).value().has_value());
  EXPECT_EQ(book->begin(about("x", ""), request()).failure().code, errc::unavailable);
  open();
  const auto unfinished = book->take_unfinished();
  ASSERT_EQ(unfinished.size(), 1U);
  EXPECT_EQ(task_step(unfinished[0].run, call("PUT")).begin({host("h1")})->size(), 1U)
      << "what calls come to while the process stops is no answer";
}

TEST_F(task_book_test, begins_nothing_that_it_cannot_write_down) {
  store->broken = true;
  EXPECT_EQ(book->begin(about(), request()).failure().code, errc::storage_failure);
  store->broken = false;
  const auto run = begin(about());
  store->broken = true;
  EXPECT_EQ(book->end(*run, std::string("1"), {said("h", "")}).failure().code,
            errc::storage_failure);
  EXPECT_EQ(book->find(run->id())->result, "1") << "it is told all the same";
  store->broken = false;
  EXPECT_TRUE(book->begin(about(), request()).ok()) << "and holds its cluster no longer";
}

TEST_F(task_book_test, refuses_records_that_do_not_read) {
  rocksdb::write_batch batch;
  batch.put("task/x", R"({"number":1})");
  ASSERT_TRUE(store->write(batch, rocksdb::durability::synced).ok());
  const auto opened = task_book::open(store, [] { return 0; });
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.failure().code, errc::corrupted);
  EXPECT_NE(opened.failure().message.find("task/x"), std::string::npos);
}

TEST_F(task_book_test, answers_while_a_task_waits_for_the_disk) {
  const auto disk = std::make_shared<slow_store>();
  const auto slow = task_book::open(disk, [] { return 0; }).value();
  const auto before = slow->begin(about("a", "other"), request()).value();
  disk->meanwhile = [&] {
    EXPECT_TRUE(slow->find_running(before->id()).has_value());
    EXPECT_TRUE(slow->find(before->id()).ok());
    EXPECT_FALSE(slow->list({}).empty());
  };
  const auto run = slow->begin(about(), request()).value();
  EXPECT_TRUE(slow->find_running(run->id()).has_value());
  ASSERT_TRUE(slow->cancel(run->id()).ok());
  ASSERT_TRUE(slow->end(*run, std::string(), {}).ok());
  EXPECT_FALSE(slow->find_running(run->id()).has_value());
  EXPECT_FALSE(slow->find_running("nothing").has_value());
  EXPECT_EQ(disk->writes, 3U);
  EXPECT_EQ(disk->answered, disk->writes);
}

// ---- steps --------------------------------------------------------------------------------------

TEST_F(task_book_test, names_operations_the_same_after_a_restart) {
  const auto names = [](const task_ptr& run) {
    return std::vector{new_id(run, "PUT /a"), new_id(run, "PUT /a"), new_id(run, "PUT /b")};
  };
  const auto run = begin(about());
  const auto first = names(run);
  EXPECT_EQ(std::set<std::string>(first.begin(), first.end()).size(), 3U);
  EXPECT_NE(names(begin(about("x", ""))), first) << "each task its own";
  open();
  EXPECT_EQ(names(book->take_unfinished().at(0).run), first);
  EXPECT_EQ(new_id(nullptr, "x").size(), 32U);
  EXPECT_NE(new_id(nullptr, "x"), new_id(nullptr, "x")) << "random outside of a task";
}

TEST_F(task_book_test, replays_answers_and_asks_only_who_has_not_answered) {
  const std::string odd = "\x01\n\xff";
  {
    const auto run = begin(about());
    task_step read(run, call("GET"));
    EXPECT_EQ(ids(read.begin({host("n1")}).value()).size(), 1U);
    EXPECT_FALSE(read.answered(said("n1", odd))) << "it is asked again";
    read.end({said("n1", odd)});
    const auto before = store->synced;
    task_step write(run, call("PUT"));
    EXPECT_EQ(ids(write.begin({host("h1"), host("h2"), host("h3")}).value()).size(), 3U);
    EXPECT_EQ(store->synced, before + 1) << "what led to a change is on disk before it is made";
    EXPECT_FALSE(write.answered({"h1", false, 500, "", "refused"})) << "it is asked again";
    EXPECT_TRUE(write.answered(said("h2", "applied")));
    write.save();
  }
  open();
  const auto run = book->take_unfinished().at(0).run;
  task_step read(run, call("GET"));
  EXPECT_TRUE(read.begin({host("n1")})->empty());
  EXPECT_EQ(read.end({}).at(0).body, odd);
  task_step write(run, call("PUT"));
  EXPECT_EQ(ids(write.begin({host("h1"), host("h2"), host("h3")}).value()),
            (std::vector<std::string>{"h1", "h3"}));
  EXPECT_TRUE(write.answered(said("h1", "")));
  const auto all = write.end({said("h1", ""), {"h3", false, 0, "", "away"}});
  ASSERT_EQ(all.size(), 3U);
  EXPECT_EQ(all[1].body, "applied");
  EXPECT_EQ(book->find(run->id())->progress.total, 4U);
  open();
  task_step again(book->take_unfinished().at(0).run, call("PUT"));
  EXPECT_TRUE(again.begin({host("h1"), host("h2"), host("h3")})->empty()) << "a step that is over";
  EXPECT_EQ(again.end({}).at(2).message, "away");
}

TEST_F(task_book_test, writes_answers_that_come_at_once_at_once) {
  const auto run = begin(about());
  task_step write(run, call("PUT"));
  ASSERT_TRUE(write.begin({host("h1"), host("h2"), host("h3")}).ok());
  EXPECT_TRUE(write.answered(said("h1", "")));
  EXPECT_FALSE(write.answered(said("h2", ""))) << "it is saved with the one before";
  write.save();
  EXPECT_EQ(store->scan("step/")->size(), 3U) << "two answers, and that the call was made";
  EXPECT_TRUE(write.answered(said("h3", "")));
  write.end({said("h1", ""), said("h2", ""), said("h3", "")});
  EXPECT_TRUE(book->end(*run, std::string(), {}).ok());
  write.save();
  EXPECT_TRUE(store->scan("step/")->empty()) << "nothing is written behind the end";
}

TEST_F(task_book_test, takes_answers_while_others_are_written) {
  const auto disk = std::make_shared<slow_store>();
  const auto slow = task_book::open(disk, [] { return 0; }).value();
  task_step write(slow->begin(about(), request()).value(), call("PUT"));
  ASSERT_TRUE(write.begin({host("h1"), host("h2")}).ok());
  EXPECT_TRUE(write.answered(said("h1", "")));
  bool to_be_saved = false;
  disk->meanwhile = [&] { to_be_saved = write.answered(said("h2", "")); };
  write.save();
  EXPECT_EQ(disk->answered, 1U);
  EXPECT_TRUE(to_be_saved) << "it came too late for that write";
}

TEST_F(task_book_test, takes_no_answer_that_it_cannot_keep) {
  const auto run = begin(about());
  task_step read(run, call("GET"));
  ASSERT_TRUE(read.begin({host("n1")}).ok());
  store->broken = true;
  const auto o = read.end({said("n1", "document")});
  EXPECT_FALSE(o.at(0).ok);
  EXPECT_NE(o.at(0).message.find("no space left"), std::string::npos);
  EXPECT_EQ(task_step(run, call("PUT")).begin({host("n1")}).failure().code, errc::storage_failure);
}

} // namespace custos::coordinator
