#pragma once
// Between the parts of `custos image`; nobody else includes this.

#include "actors/coordinator/images/image_versions.hpp"
#include "cli/session.hpp"
#include "cluster/config/image_file.hpp"

#include <boost/json/fwd.hpp>
#include <string>
#include <vector>

namespace custos::cli {

/// Path of the base images at the coordinator.
result<std::string> base_images_path(session& s);
/// An image file; errors name the file.
result<cluster::image_file> open_image_file(const std::string& file,
                                            const std::vector<std::string>& trusted_keys = {});
/// The image's own document with its name, as files and the coordinator have it.
result<boost::json::object> document_of(const base_image& image);

using coordinator::image_version;
/// Returns the image that the cluster stores under this object name.
result<base_image> fetch_image(session& s, const std::string& object);

/// Every version of every image of the cluster.
result<std::vector<image_version>> present_images(session& s);
/// The object of an image: of its newest version, or of this one. Where none is called so, it is
/// what was typed: the coordinator says that it has none.
result<std::string> image_object(session& s, const std::string& name,
                                 const std::string& version = "");

/// The same for a change, which has to say which of several versions it is for. The error shows
/// what to type: "custos image VERB NAME-VERSION REST".
result<std::string> single_object(const std::vector<image_version>& meant, const std::string& name,
                                  const std::string& verb, const std::string& rest = "");

/// Returns the objects of all versions that `name` means. If there is none, it returns the name, so
/// that the coordinator reports the error.
std::vector<std::string> objects_called(const std::vector<image_version>& present,
                                        const std::string& name);
/// Applies one PATCH to all the objects, which the coordinator judges and writes together.
result<boost::json::value> change_images(session& s, const std::vector<std::string>& objects,
                                         const boost::json::object& change);

/// Fails, unless `is_named`, if the image would not check the kernel, its arguments or the initrd.
result<void> check_kernel_coverage(const base_image& image, bool is_named);
/// Adds the option that sets `is_named`.
CLI::Option* add_unchecked_kernel_flag(CLI::App* command, bool& is_named);
/// The coordinator needs this in the query of such a change.
inline constexpr std::string_view unchecked_kernel_parameter = "unchecked-kernel=true";

/// Adds `secure-boot` and `retire`.
void add_image_upkeep(command_set& commands, CLI::App* group);
/// import, delete.
void add_image_import(command_set& commands, CLI::App* group);
void add_image_delete(command_set& commands, CLI::App* group);
void add_image_export(command_set& commands, CLI::App* group);
void add_image_predict(command_set& commands, CLI::App* group);
void add_image_updates(command_set& commands, CLI::App* group);
/// explain, diff, simulate.
void add_image_questions(command_set& commands, CLI::App* group);

} // namespace custos::cli
