#include "cluster/config/deb_record.hpp"

#include "adapters/debian/control.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/software/catalogue.hpp"

namespace custos::cluster {

namespace {

void sort_without_repetitions(auto& all) {
  std::sort(all.begin(), all.end());
  all.erase(std::unique(all.begin(), all.end()), all.end());
  all.shrink_to_fit();
}

} // namespace

result<software_package> record_of_deb(int file, const archive::deb_limits& limits) {
  CUSTOS_TRY(auto contents, archive::read_deb(file, limits));
  std::string_view control = contents.control;
  const auto fields = debian::take_paragraph(control);
  software_package out;
  out.package = debian::field_of(fields, "Package");
  out.version = debian::field_of(fields, "Version");
  out.architecture = debian::field_of(fields, "Architecture");
  for (const auto& word : {out.package, out.version, out.architecture})
    if (!protocol::is_software_word(word))
      return make_error(errc::malformed, "the package lacks a valid name, version or architecture");
  const auto source = debian::field_of(fields, "Source"); // "NAME", or "NAME (VERSION)"
  const auto name = source.substr(0, source.find(' '));
  if (protocol::is_software_word(name))
    out.family = name;
  if (const auto version = text::trimmed(source.substr(name.size()), " ()");
      protocol::is_software_word(version))
    out.family_version = version;
  out.files = std::move(contents.code);
  for (const auto& path : contents.paths)
    out.paths.push_back(protocol::digest_of_path(path));
  sort_without_repetitions(out.files);
  sort_without_repetitions(out.paths);
  return out;
}

} // namespace custos::cluster
