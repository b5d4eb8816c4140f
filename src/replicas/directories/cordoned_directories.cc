#include "replicas/directories/cordoned_directories.h"

#include "base/log.h"
#include "metadata/config/node_config_rules.h"
#include "replicas/directories/directory_set.h"

namespace moldau::replicas {

using runtime::task;

task<void> CordonedDirectories::broker_settings_changed(const metadata::MetadataImage& image) {
  const metadata::ConfigMap config = replicas_.effective_config(image).unparsed();
  std::vector<std::string> cordoned_paths;
  if (image.metadata_version().has_cordoned_log_dirs()) cordoned_paths = metadata::cordoned_log_dirs(config);
  // cordoned.log.dirs spells paths as log.dirs does, so they may be relative. Map them to the resolved paths.
  const std::vector<std::string> configured_paths = metadata::configured_log_dirs(config);
  const std::vector<std::string>& paths = replicas_.config.logs.log_dirs;
  for (size_t i = 0; i < std::min(configured_paths.size(), paths.size()); ++i)
    std::ranges::replace(cordoned_paths, configured_paths[i], paths[i]);
  bool has_changed = false;
  for (const auto& directory : replicas_.directories->directories()) {
    const bool is_cordoned = std::ranges::any_of(cordoned_paths, [&](std::string_view name) {
      while (name.size() > 1 && name.ends_with('/')) name.remove_suffix(1);
      return name == directory->path();
    });
    if (directory->is_cordoned.exchange(is_cordoned) == is_cordoned) continue;
    has_changed = true;
    log_info("log directory {} is {}", directory->path(),
             is_cordoned ? "cordoned: it accepts no new partitions" : "no longer cordoned");
  }
  // Report in the background: the controller responds only after this call has returned and the image is applied.
  if (is_reporting_enabled_ && has_changed) reporting_.spawn(report());
  return runtime::ready();
}

task<void> CordonedDirectories::report() {
  if (const auto reported = co_await lifecycle_.report_directories(); !reported) log_warning("{}", reported.error());
}

task<void> CordonedDirectories::stop() {
  is_reporting_enabled_ = false;
  co_await reporting_.join();
}

}  // namespace moldau::replicas
