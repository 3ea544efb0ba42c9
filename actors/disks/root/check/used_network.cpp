#include "actors/disks/root/check/used_network.hpp"

#include "adapters/files/files.hpp"

namespace custos::root {

namespace {

std::string content_or_nothing(const std::string& path) {
  const auto content = files::read_octet_file(path, initramfs::file_bytes_max);
  return content ? *content : "";
}

/// Returns the arguments and the network files of the initramfs that runs this program.
next_initramfs running_initramfs() {
  namespace fs = std::filesystem;
  next_initramfs out;
  std::vector<fs::path> paths{"/lib/dracut-lib.sh", "/conf/initramfs.conf",
                              "/etc/custos/initramfs-network"};
  std::error_code absent;
  for (const char* const folder : {"/conf/conf.d", "/etc/cmdline.d"})
    for (fs::directory_iterator at(folder, absent); at != fs::end(at); at.increment(absent))
      paths.push_back(at->path());
  for (const auto& path : paths)
    if (fs::exists(path, absent))
      out.files[path.relative_path()] = content_or_nothing(path);
  // custos-network.sh saves the folder before it adds generated files.
  const char* const packed = "/tmp/custos-network.packed";
  const char* const networks = fs::exists(packed, absent) ? packed : "/etc/systemd/network";
  for (fs::directory_iterator at(networks, absent); at != fs::end(at); at.increment(absent))
    out.files["etc/systemd/network" / at->path().filename()] = content_or_nothing(at->path());
  for (auto& line : words_by_line(content_or_nothing("/proc/cmdline")))
    out.arguments = std::move(line);
  return out;
}

std::string network_settings_of(const next_initramfs& image) {
  std::string out = image.is_dracut() ? "dracut\n" : "initramfs-tools\n";
  for (const std::string name : {"ip", "vlan", "bond", "bridge", "ifname", "rd.route"})
    for (const auto& value : name == "ip" ? ip_settings(image) : image.values_of(name))
      out.append(name).append("=").append(value).append("\n");
  for (const auto& [path, content] : image.files)
    if (image.is_dracut() && is_own_network_file(path))
      out.append(path).append("\n").append(content);
  return out;
}

} // namespace

std::vector<std::string> ip_settings(const next_initramfs& image) {
  auto out = image.values_of("ip");
  if (!out.empty() || image.is_dracut())
    return out;
  for (const auto& line :
       words_by_line(image.content("conf/initramfs.conf") + image.content("conf/conf.d/*")))
    if (line.back().starts_with("IP=") && line.back() != "IP=")
      out = {line.back().substr(3)};
  return out;
}

/// dracut 106 puts a file of its own beside them, which only asks for DHCP.
bool is_own_network_file(std::string_view path) {
  return path.starts_with("etc/systemd/network/") && path.ends_with(".network") &&
         !path.ends_with("/zzzz-dracut-default.network");
}

result<void> record_used_network(const folders& in) {
  return files::write_file(in.run + "/used-network",
                           as_bytes(network_settings_of(running_initramfs())), 0400);
}

bool has_used_network_of(const next_initramfs& image, const folders& in) {
  return content_or_nothing(in.run + "/used-network") == network_settings_of(image);
}

} // namespace custos::root
