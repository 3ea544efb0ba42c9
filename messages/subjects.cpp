#include "messages/subjects.hpp"

namespace custos {

namespace {

constexpr std::string_view subject_end = ": ";

} // namespace

std::string_view leading_subject(std::string_view message) {
  const auto end = message.find(subject_end);
  return message.substr(0, end == std::string_view::npos ? 0 : end);
}

std::string without_subject(std::string_view message, std::string_view subject) {
  const auto start = std::string(subject).append(subject_end);
  return std::string(message.substr(message.starts_with(start) ? start.size() : 0));
}

std::string with_subject(std::string_view message, std::string_view subject) {
  if (message.find(subject) != std::string_view::npos)
    return std::string(message);
  return std::string(subject).append(subject_end).append(message);
}

} // namespace custos
