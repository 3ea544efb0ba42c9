#pragma once

namespace custos::cluster::group {

/// Without a working etcd, no coordinator serves the API. So root creates this file in a
/// coordinator's data directory to have the log moved back. The coordinator writes any refusal into
/// the file, and deletes it when the log has moved.
inline constexpr const char* leave_etcd_file_name = "leave-etcd";

} // namespace custos::cluster::group
