#include "tests/folders.hpp"

#include <filesystem>
#include <stdexcept>

namespace custos::test {

namespace {

using missing_data_handler = void (*)(const std::string&);

missing_data_handler& current_missing_data_handler() noexcept {
  static missing_data_handler handler = nullptr;
  return handler;
}

} // namespace

std::string source_folder() {
  return CUSTOS_SOURCE_DIR;
}

std::string outside_data_path(const std::string& relative) {
  const auto folder = source_folder() + "/../shared/data/";
  if (std::filesystem::is_directory(folder))
    return folder + relative;
  const auto reason = "cannot read " + relative + ": the folder ../shared/data is missing";
  if (const auto end_test = current_missing_data_handler())
    end_test(reason);
  throw std::runtime_error(reason);
}

std::string data_path(const std::string& relative) {
  const auto own = source_folder() + "/tests/data/" + relative;
  return std::filesystem::exists(own) ? own : outside_data_path(relative);
}

void on_missing_outside_data(void (*end_test)(const std::string& reason)) noexcept {
  current_missing_data_handler() = end_test;
}

} // namespace custos::test
