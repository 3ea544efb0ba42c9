#pragma once
// Limits the memory that callers take with large bodies before a handler has seen who they are.

#include <cstddef>
#include <map>
#include <mutex>
#include <string>

namespace custos::http {

/// This much of each request is not counted, so that small requests never take the lock.
inline constexpr std::size_t uncounted_request_bytes = 128U << 10U;
inline constexpr std::size_t reading_bytes_per_address_max = 64U << 20U;
inline constexpr std::size_t reading_bytes_max = 512U << 20U;

/// The bytes of all requests that a server is reading. It is thread-safe.
class body_budget {
public:
  /// The part of the budget that one request has. The budget must outlive it.
  class share {
  public:
    explicit share(body_budget& of) : budget_(of) {}
    ~share() { release(); }
    share(const share&) = delete;
    share& operator=(const share&) = delete;

    /// Counts more bytes from `remote`, which is "address:port". Returns false past a limit.
    bool grow(const std::string& remote, std::size_t bytes);
    void release();

  private:
    body_budget& budget_;
    std::string address_;
    std::size_t read_ = 0, counted_ = 0;
  };

private:
  std::mutex mutex_;
  std::map<std::string, std::size_t> by_address_;
  std::size_t total_ = 0;
};

} // namespace custos::http
