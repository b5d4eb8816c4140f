#include "sweep/cases.h"

#include <fmt/format.h>

#include <map>
#include <set>
#include <utility>

#include "storage/seal.h"
#include "sweep/ledger.h"
#include "sweep/three_nodes.h"

namespace moldau::sim {

namespace {

constexpr size_t offset_digits = 20;  // the prefix of segment and snapshot file names

std::string directory_of(const std::string& path) { return path.substr(0, path.rfind('/')); }

std::string owner_of(const std::string& directory) {
  if (directory == volume_path) return "volume";
  const std::string name = directory.substr(directory.rfind('/') + 1);
  return name.substr(0, name.rfind('-'));
}

std::string kind_of(const std::string& path, const Files& files) {
  const std::string directory = directory_of(path);
  const std::string name = path.substr(directory.size() + 1);
  if (name.find_first_not_of("0123456789") != offset_digits) return name;
  const std::string extension = name.substr(name.find('.'));
  if (extension == ".snapshot" || extension == ".checkpoint" || extension == ".log.cleaned") return extension;
  bool is_first = true;
  bool is_last = true;
  const std::string segment = fmt::format("{}/{}.log", directory, name.substr(0, offset_digits));
  for (const auto& [other, bytes] : files) {
    if (!other.ends_with(".log") || directory_of(other) != directory) continue;
    is_first = is_first && segment <= other;
    is_last = is_last && segment >= other;
  }
  // The first segment is a separate kind, because losing it looks like deletion by retention.
  return (is_last ? "active " : is_first && extension == ".log" ? "first " : "closed ") + extension;
}

}  // namespace

std::string Case::name() const {
  return fmt::format("{}, {}, {}{}{}", owner, kind, corruption.fault, corruption.detail.empty() ? "" : " ",
                     corruption.detail);
}

std::vector<Case> list_cases(const Files& files, const Files& older, const Files& foreign) {
  std::set<std::string> directories;
  std::map<std::pair<std::string, std::string>, std::string> newest;  // path of the newest file, by owner and kind
  for (const auto& [path, bytes] : files) {
    if (path.ends_with(".deleted")) continue;  // about to be removed
    directories.insert(directory_of(path));
    std::string& chosen = newest[{owner_of(directory_of(path)), kind_of(path, files)}];
    if (chosen.empty() || !bytes.empty()) chosen = path;
  }
  std::vector<Case> cases;
  for (const std::string& directory : directories)
    for (Corruption& corruption : directory_corruptions(directory, older, foreign))
      cases.push_back({owner_of(directory), directory == volume_path ? "volume" : "directory", std::move(corruption)});
  for (const auto& [key, path] : newest)
    for (Corruption& corruption : file_corruptions(path, files.at(path), older))
      if (key.second != "first .log" || corruption.fault != "flip")
        cases.push_back({key.first, key.second, std::move(corruption)});
  return cases;
}

std::vector<Case> list_tiered_cases(const Files& files, const Files& older, const Files& objects) {
  static const Files none;
  std::vector<Case> cases = list_cases(files, older, none);
  std::erase_if(cases, [](const Case& candidate) {
    if (candidate.owner == "volume")
      return !std::set<std::string>{"volume", "log-start-offset-checkpoint", std::string(storage::seal_file)}.contains(
          candidate.kind);
    return !std::set<std::string>{plain_topic, transactional_topic, "__remote_log_metadata"}.contains(candidate.owner);
  });
  const auto add_object = [&](const std::string& kind, const std::string& key) {
    // Before it deletes a local segment, a broker downloads only the manifest, and checks the sizes of the others.
    const bool is_size_checked = kind == "local .log" || kind == "local .indexes";
    for (Corruption& corruption : file_corruptions(key, objects.at(key), none))
      if (!is_size_checked || (corruption.fault != "flip" && corruption.fault != "zero"))
        cases.push_back({"store", kind, std::move(corruption)});
  };
  std::vector<std::string> segments;  // the keys without a suffix, by base offset
  for (const auto& [key, bytes] : objects) {
    if (key.starts_with("moldau/owners/")) add_object("owner", key);
    if (key.starts_with(transactional_topic) && key.ends_with(".rsm-manifest"))  // an upload ends with it
      segments.push_back(key.substr(0, key.rfind('.')));
  }
  for (const std::string suffix : {".log", ".indexes", ".rsm-manifest"}) {
    add_object("first " + suffix, segments.at(0) + suffix);
    add_object("cold " + suffix, segments.at(2) + suffix);
    add_object("local " + suffix, segments.back() + suffix);
  }
  return cases;
}

}  // namespace moldau::sim
