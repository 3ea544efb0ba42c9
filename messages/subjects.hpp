#pragma once
// Many messages have the form "SUBJECT: TEXT". These functions keep a subject from being printed
// twice, or in a form that is not meant for people. They know no words of any message.

#include <string>
#include <string_view>

namespace custos {

/// Returns the text before the first ": ", or an empty text if there is none.
std::string_view leading_subject(std::string_view message);

/// Returns the message without a leading "SUBJECT: ", or unchanged if it does not begin so.
std::string without_subject(std::string_view message, std::string_view subject);

/// Returns "SUBJECT: MESSAGE", or only the message if that already mentions the subject.
std::string with_subject(std::string_view message, std::string_view subject);

} // namespace custos
