#pragma once
// Makes the summaries of boots for one answer of a node. Equal summaries share their memory, so
// that a page can list each of them once.

#include "messages/protocol/attestation/boot_filter.hpp"
#include "messages/protocol/host_documents.hpp"

#include <map>
#include <tuple>
#include <unordered_map>

namespace custos::gateway {

/// Returns the verdict about the boot that the host runs. A refusal of evidence that anyone could
/// have sent does not replace the last acceptance. Returns null if the facts are unknown, or are
/// those of a TPM that the host no longer has.
const host_verdict* verdict_on_running_boot(const config_snapshot& config,
                                            const host_record& record);

/// Compares the command lines of hosts with those of one image.
class image_arguments {
public:
  explicit image_arguments(const base_image& image);
  /// Returns the difference from the image's most similar line, or null if only UUIDs differ.
  std::shared_ptr<const changed_part> difference(const std::string& line);

private:
  /// A line whose result also applies to all lines that differ from it only in UUIDs.
  struct known_line {
    std::string text;
    std::vector<std::pair<std::size_t, std::size_t>> uuids; ///< Offsets and sizes.
    std::shared_ptr<const changed_part> difference;

    [[nodiscard]] bool covers(std::string_view line) const;
  };
  void remember(const std::string& line, std::shared_ptr<const changed_part> found);

  std::vector<std::string> accepted_;
  std::vector<known_line> known_;
};

class boot_summaries {
public:
  /// With `has_main_facts`, a summary has all main facts instead of only the kernel.
  explicit boot_summaries(config_ptr config, const attestation::boot_filter& filter = {},
                          bool has_main_facts = false);

  /// Returns the summary of the last boot that this node has verified, or null if it lacks the
  /// facts.
  protocol::summary_ptr of(const host_record& record);

private:
  fact_ptr without_items(const fact_ptr& fact);
  std::shared_ptr<const changed_part> own_arguments(const host_verdict& verdict);
  /// Returns null if the verdict covers the whole boot.
  std::shared_ptr<const protocol::image_coverage> gap_of(const host_verdict& verdict);

  config_ptr config_;
  std::optional<attestation::boot_matcher> matcher_;
  bool has_main_facts_;
  attestation::fact_finder kernel_{"kernel"}, command_line_{"command-line"}, initrd_{"initrd"};
  std::optional<std::string> complete_image_; ///< The last image that has covered everything.
  std::map<std::string, image_arguments, std::less<>> images_;
  std::map<std::string, protocol::image_coverage> coverage_by_image_;
  std::map<protocol::image_coverage, std::shared_ptr<const protocol::image_coverage>> gaps_;
  std::unordered_map<fact_ptr, fact_ptr> short_facts_;
  std::map<std::tuple<const boot_fact*, bool, const changed_part*, std::optional<bool>, bool, bool,
                      const protocol::image_coverage*>,
           protocol::summary_ptr>
      summaries_;
};

} // namespace custos::gateway
