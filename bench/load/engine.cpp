#include "bench/load/engine.hpp"

#include "bench/load/collector.hpp"
#include "bench/load/figures.hpp"
#include "bench/load/text_report.hpp"
#include "messages/version.hpp"

#include <csignal>
#include <ctime>
#include <ostream>
#include <sys/resource.h>
#include <thread>

namespace custos::load {

namespace {

/// Clients of a thread that are being prepared at a time: the server is not to be flooded before
/// the run.
constexpr std::size_t preparing_max = 32;
constexpr unsigned prepare_attempts_max = 3;

std::string utc_now() {
  const std::time_t now = std::time(nullptr);
  std::tm parts{};
  ::gmtime_r(&now, &parts);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%SZ", &parts)};
}

steady::duration seconds(double s) {
  return std::chrono::duration_cast<steady::duration>(std::chrono::duration<double>(s));
}

double in_seconds(std::chrono::milliseconds t) {
  return std::chrono::duration<double>(t).count();
}

/// A thread, its clients, and how far they are.
struct thread_share {
  thread_share(const run_options& o, const mix& m) : thread(o.timeout), times(thread, m.what) {}
  client_thread thread;
  pace times;
  std::vector<std::unique_ptr<client>> clients;
  std::size_t next_to_prepare = 0;
  std::thread runs;
};

class engine {
public:
  engine(const run_options& options, const mix& m, std::ostream* progress)
      : options_(options), mix_(m), progress_(progress), signals_(control_, SIGINT, SIGTERM) {
    signals_.async_wait([this](const boost::system::error_code& failed, int) {
      interrupted_ = interrupted_ || !failed;
    });
  }
  ~engine() {
    for (auto& s : shares_) {
      s->thread.loop.stop();
      if (s->runs.joinable())
        s->runs.join();
      s->clients.clear();
    }
  }

  result<run_result> run() {
    CUSTOS_CHECK(set_up());
    return mix_.rests_first ? run_rested() : run_at_once();
  }

private:
  result<run_result> run_at_once() {
    CUSTOS_CHECK(prepare());
    const bool warm_up = !mix_.own_times && options_.warm_up_seconds > 0;
    if (warm_up) {
      start_clients();
      wait_until(steady::now() + seconds(options_.warm_up_seconds), [] { return false; });
    }
    CUSTOS_TRY(auto counted, measure());
    if (!warm_up)
      start_clients();
    go_on(counted, options_.seconds);
    return finish(counted);
  }

  result<run_result> run_rested() {
    CUSTOS_TRY(auto counted, measure());
    CUSTOS_CHECK(prepare());
    running_ = mix_.clients;
    go_on(counted, options_.seconds);
    counted.leave_servers(); // what they have for resting clients is what is asked for
    start_clients();
    go_on(counted, in_seconds(options_.timeout));
    return finish(counted);
  }

  run_result finish(collector& counted) {
    end();
    auto out = counted.finish(steady::now());
    add_lateness(out);
    return out;
  }

  result<void> set_up() {
    for (unsigned i = 0; i < options_.threads; ++i) {
      auto s = std::make_unique<thread_share>(options_, mix_);
      CUSTOS_TRY(s->thread.tls, tls_client::create(options_.trusted_pem));
      for (std::size_t k = i; k < mix_.clients; k += options_.threads)
        s->clients.push_back(mix_.make(s->thread, k));
      asio::co_spawn(s->thread.loop, watch(s->thread), asio::detached);
      shares_.push_back(std::move(s));
    }
    for (auto& s : shares_)
      s->runs = std::thread([&loop = s->thread.loop] { loop.run(); });
    return {};
  }

  /// Runs what other threads and signals have to tell, until then or until `enough`.
  template <class Condition>
  void wait_until(steady::time_point then, Condition enough) {
    const auto work = asio::make_work_guard(control_);
    control_.restart(); // it stops by itself when a signal came and nothing else was waited for
    while (!interrupted_ && !enough() && steady::now() < then)
      control_.run_one_until(then);
  }

  void tell(const std::string& line) {
    if (progress_ != nullptr)
      *progress_ << line << std::endl;
  }

  // ---- before the run

  task<void> prepare_some(thread_share& s) {
    while (s.next_to_prepare < s.clients.size() && !unprepared_) {
      auto& one = *s.clients[s.next_to_prepare++];
      std::string why;
      for (unsigned i = 0; i < prepare_attempts_max && (i == 0 || !why.empty()); ++i)
        why = co_await one.prepare();
      asio::post(control_, [this, why] {
        ++prepared_;
        if (!why.empty() && why_.empty())
          why_ = why;
      });
      if (!why.empty())
        unprepared_ = true;
    }
  }

  result<void> prepare() {
    for (auto& s : shares_)
      for (std::size_t i = 0; i < std::min(preparing_max, s->clients.size()); ++i)
        asio::co_spawn(s->thread.loop, prepare_some(*s), asio::detached);
    while (prepared_ < mix_.clients && why_.empty() && !interrupted_) {
      wait_until(steady::now() + std::chrono::seconds(1),
                 [this] { return prepared_ == mix_.clients || !why_.empty(); });
      if (prepared_ < mix_.clients && why_.empty())
        tell(grouped(prepared_) + " of " + grouped(mix_.clients) + " are prepared");
    }
    if (!why_.empty())
      return make_error(errc::unavailable, why_);
    if (interrupted_)
      return make_error(errc::cancelled, "stopped before the run began");
    return {};
  }

  // ---- the run

  result<collector> measure() {
    run_result about;
    about.version = release_version;
    about.mix = mix_.name;
    about.loop = options_.rate || mix_.own_times ? loop_kind::open : loop_kind::closed;
    about.began = utc_now();
    for (const auto& t : options_.targets)
      about.targets.push_back(t.url);
    about.hosts = static_cast<std::int64_t>(mix_.clients);
    about.rate = options_.rate;
    about.options = mix_.options;
    std::vector<const recorder*> recorders;
    for (const auto& s : shares_)
      recorders.push_back(&s->thread.counts);
    return collector::start(std::move(about), recorders, options_.servers, steady::now());
  }

  /// So long, or until all clients are done; tells of every second but the last, which finish()
  /// closes.
  void go_on(collector& counted, double for_seconds) {
    const auto until = steady::now() + seconds(for_seconds);
    for (;;) {
      const auto next = std::min(until, steady::now() + std::chrono::seconds(1));
      wait_until(next, [this] { return running_ == 0; });
      if (running_ == 0 || interrupted_ || steady::now() >= until)
        return;
      tell(progress_line(counted.tick(steady::now())));
    }
  }

  task<void> one_life(client& c, pace& times) {
    co_await c.live(times);
    asio::post(control_, [this] { --running_; });
  }

  void start_clients() {
    running_ = mix_.clients;
    const auto now = steady::now();
    for (std::size_t i = 0; i < shares_.size(); ++i)
      asio::post(shares_[i]->thread.loop, [this, i, now, s = shares_[i].get()] {
        if (options_.rate && !mix_.own_times && !mix_.rests_first) {
          const auto n = static_cast<double>(shares_.size());
          const auto shift = seconds(static_cast<double>(i) / *options_.rate);
          s->times.open({*options_.rate / n, options_.how,
                         options_.seed + static_cast<std::uint32_t>(i), now + shift});
        }
        for (auto& c : s->clients)
          asio::co_spawn(s->thread.loop, one_life(*c, s->times), asio::detached);
      });
  }

  /// What was due is still served, for as long as an answer may take.
  void end() {
    for (auto& s : shares_)
      asio::post(s->thread.loop, [s = s.get()] { s->times.stop(); });
    interrupted_ = false; // once more ends this, too
    signals_.cancel();
    signals_.async_wait([this](const boost::system::error_code& failed, int) {
      interrupted_ = interrupted_ || !failed;
    });
    const auto all_ended = [this] { return running_ == 0; };
    wait_until(steady::now() + options_.timeout, all_ended);
    for (auto& s : shares_)
      asio::post(s->thread.loop, [s = s.get()] { s->times.give_up_waiting(); });
    wait_until(steady::now() + options_.timeout, all_ended);
  }

  void add_lateness(run_result& out) {
    histogram late;
    for (auto& s : shares_) {
      s->thread.loop.stop();
      s->runs.join();
      late.merge(s->times.lateness());
    }
    if (late.count() != 0)
      out.options["client late, p99"] = figure(in_ms(late.percentile(99))) + " ms";
  }

  const run_options& options_;
  const mix& mix_;
  std::ostream* progress_;
  asio::io_context control_{1}; ///< of the thread that calls run()
  asio::signal_set signals_;
  std::vector<std::unique_ptr<thread_share>> shares_;
  std::size_t prepared_ = 0;
  std::size_t running_ = 0;
  std::string why_; ///< a client could not be prepared
  std::atomic<bool> unprepared_ = false;
  bool interrupted_ = false;
};

} // namespace

task<void> client::live(pace& p) {
  while (const auto due = co_await p.next())
    co_await act(*due);
}

result<run_result> run(const run_options& options, const mix& m, std::ostream* progress) {
  auto out = engine(options, m, progress).run();
  if (m.finish)
    CUSTOS_CHECK(m.finish());
  return out;
}

result<void> allow_files(std::size_t files) {
  rlimit now{};
  ::getrlimit(RLIMIT_NOFILE, &now);
  if (now.rlim_cur >= files)
    return {};
  const auto most = now.rlim_max;
  now.rlim_cur = files;
  if (most < files || ::setrlimit(RLIMIT_NOFILE, &now) != 0)
    return field_error(errc::unavailable, "--hosts",
                       "expected a limit of " + std::to_string(files) +
                           " open files for so many connections, it is " + std::to_string(most) +
                           " (ulimit -Hn)");
  return {};
}

} // namespace custos::load
