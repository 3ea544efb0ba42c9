#pragma once

#include "adapters/http/http.hpp"

namespace custos::http {

/// Returns whether a browser sent the request for a page of another origin. It uses Sec-Fetch-Site
/// (Fetch Metadata, 2.3), or Origin (RFC 6454, 7) if that header is missing.
inline bool is_of_another_origin(const request& r) {
  if (const auto site = r.header_value("Sec-Fetch-Site"); !site.empty())
    return site != "same-origin" && site != "none";
  const auto origin = r.header_value("Origin");
  return !origin.empty() && origin != "https://" + std::string(r.header_value("Host"));
}

} // namespace custos::http
