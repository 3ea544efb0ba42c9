#pragma once
// The report for auditors as a page and as a spreadsheet. Both are made from its JSON form, in
// which `tables` describes the columns, so the three forms have the same content. Pure.

#include <boost/json/fwd.hpp>
#include <string>

namespace custos::coordinator {

/// Returns a page that loads nothing and has no script.
std::string report_html(const boost::json::object& report);
/// Returns all tables, one below the other. The first cell of each row names its table.
std::string report_csv(const boost::json::object& report);

/// This is the Content-Security-Policy of the page.
inline constexpr const char* report_content_policy =
    "default-src 'none'; style-src 'unsafe-inline'";

} // namespace custos::coordinator
