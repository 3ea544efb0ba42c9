#pragma once
// Sends a log to one other machine, batch by batch, and resumes where that machine's
// acknowledgements ended. The log's own files are the queue. The functions block, and each sender
// belongs to one thread.

#include "actors/audit/record_run.hpp"

#include <functional>
#include <optional>

namespace custos::audit {

class record_sender {
public:
  virtual ~record_sender() = default;
  /// Sends at most one batch of the records up to number `through`, which is the last one on disk.
  /// Returns the number of the last record that the other machine has acknowledged.
  virtual result<std::uint64_t> send(std::uint64_t through) = 0;
};

/// Sends to a node, which knows how far its copy goes.
class copy_sender final : public record_sender {
public:
  /// Posts a body to /audit/v1/copies with this query, and returns the body of the answer.
  using post = std::function<result<std::string>(const std::string& query, std::string_view body)>;

  /// `on_lost_records` runs when the node has records that the log lacks, as after a rollback.
  copy_sender(std::filesystem::path directory, post to_node,
              std::function<void()> on_lost_records = {})
      : directory_(std::move(directory)), post_(std::move(to_node)),
        on_lost_records_(std::move(on_lost_records)) {}

  /// If there is nothing to send, it asks the node whether it still has its copy.
  result<std::uint64_t> send(std::uint64_t through) override;

private:
  struct position {
    std::uint32_t copy = 0; ///< This is 0 if no copy at the node belongs to our chain.
    std::uint32_t next_copy = 1;
    chain_head head;
    bool has_other_chain = false; ///< The node has copies, and none belongs to our chain.
  };
  [[nodiscard]] result<position> ask_position(std::uint64_t through) const;

  std::filesystem::path directory_;
  post post_;
  std::function<void()> on_lost_records_;
  bool has_reported_loss_ = false;   ///< It is cleared when the node has a copy of our chain.
  std::optional<position> position_; ///< It is unknown at the start and after a failure.
};

/// Sends to a collector. Since a collector cannot be asked how far it is, the position is in a
/// file. A batch whose acknowledgement was lost is sent again.
class collector_sender final : public record_sender {
public:
  /// Succeeds only if the collector has acknowledged the lines. After errc::too_large, it gets
  /// fewer.
  using deliver = std::function<result<void>(std::string_view lines)>;

  /// The position in the file counts only for the same `collector` and the same chain. Otherwise
  /// the sender begins with the first record.
  collector_sender(std::filesystem::path directory, std::filesystem::path position_file,
                   std::string_view collector, deliver to_collector);

  result<std::uint64_t> send(std::uint64_t through) override;

private:
  [[nodiscard]] result<std::uint64_t> load_position(std::uint64_t through) const;

  std::filesystem::path directory_;
  std::filesystem::path position_file_;
  std::string collector_digest_; ///< The URL itself is not stored, because it may hold a secret.
  deliver deliver_;
  std::uint64_t batch_max_ = run_bytes_max; ///< In records. It is halved when a batch is too large.
  std::optional<std::uint64_t> acknowledged_;
};

/// Turns each line into a syslog message (RFC 5424) with the framing of RFC 5425, 4.3.
std::string syslog_frames(std::string_view lines, std::string_view host,
                          std::string_view process = {});

} // namespace custos::audit
