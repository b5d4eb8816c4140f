// tables/*.json: compares Kafka's error codes and APIs with the tables generated from schema/.
#include <fmt/format.h>

#include <set>

#include "check_vectors/json_lines.h"
#include "check_vectors/kinds.h"
#include "protocol/api_table.h"
#include "protocol/error_code.h"

namespace moldau::vectors {

namespace json = boost::json;
using protocol::ApiInfo;
using protocol::ErrorCode;
using protocol::VersionRange;

namespace {

void for_each_row(const std::filesystem::path& path, const std::function<void(const json::object&)>& callback) {
  const json::value table = read_json(path);
  for (const json::value& row : table.as_object().at("rows").as_array()) callback(row.as_object());
}

std::string check_error(const json::object& row) {
  const auto code = static_cast<ErrorCode>(number_of(row, "code"));
  if (protocol::error_name(code) != string_of(row, "name"))
    return fmt::format("wrong name: {}", protocol::error_name(code));
  if (protocol::error_message(code) != string_of(row, "message"))
    return fmt::format("wrong message: {}", protocol::error_message(code));
  if (protocol::is_retriable(code) != bool_of(row, "retriable")) return "retriable flag mismatch";
  if (protocol::refreshes_metadata(code) != bool_of(row, "refreshMetadata")) return "refreshMetadata flag mismatch";
  return {};
}

std::string check_api(const json::object& row) {
  const ApiInfo* api = protocol::find_api(static_cast<int16_t>(number_of(row, "key")));
  if (!bool_of(row, "supported")) return api == nullptr ? "" : "in the table, but removed from Kafka";
  if (api == nullptr) return "missing from the table";
  if (api->name != string_of(row, "name")) return fmt::format("wrong name: {}", api->name);
  const VersionRange versions{static_cast<int16_t>(number_of(row, "lowest")),
                              static_cast<int16_t>(number_of(row, "highest"))};
  if (api->message_versions != versions)
    return fmt::format("wrong version range: {}-{}", api->message_versions.min, api->message_versions.max);
  if (api->is_forwarded != bool_of(row, "forwardable")) return "forwardable flag mismatch";
  if (api->is_cluster_action != bool_of(row, "clusterAction")) return "clusterAction flag mismatch";
  for (const json::value& value : row.at("headerVersions").as_array()) {
    const json::object& header = value.as_object();
    const auto version = static_cast<int16_t>(number_of(header, "version"));
    if (api->request_header_version(version) != number_of(header, "request"))
      return fmt::format("wrong request header version for v{}", version);
    if (api->response_header_version(version) != number_of(header, "response"))
      return fmt::format("wrong response header version for v{}", version);
  }
  return {};
}

std::string check_advertised(const json::object& listener, bool is_broker, bool with_unstable) {
  std::set<int64_t> seen;
  for (const json::value& value : listener.at("apis").as_array()) {
    const json::object& row = value.as_object();
    const int64_t key = number_of(row, "key");
    seen.insert(key);
    const ApiInfo* api = protocol::find_api(static_cast<int16_t>(key));
    if (api == nullptr) return fmt::format("missing API {}", key);
    VersionRange versions = is_broker ? api->broker_versions : api->controller_versions;
    if (with_unstable) versions.max = api->message_versions.max;
    if (versions.min != number_of(row, "min") || versions.max != number_of(row, "max"))
      return fmt::format("wrong version range for {}: {}-{}", api->name, versions.min, versions.max);
  }
  for (const ApiInfo& api : protocol::api_table())
    if (!(is_broker ? api.broker_versions : api.controller_versions).is_empty() &&
        static_cast<int16_t>(api.key) < protocol::first_own_api_key && !seen.contains(static_cast<int64_t>(api.key)))
      return fmt::format("unexpected API {}", api.name);
  return {};
}

}  // namespace

void check_errors(const std::filesystem::path& path, std::string_view file, Report& report) {
  for_each_row(path, [&](const json::object& row) { report.add(file, string_of(row, "name"), check_error(row)); });
}

void check_api_keys(const std::filesystem::path& path, std::string_view file, Report& report) {
  for_each_row(path, [&](const json::object& row) { report.add(file, string_of(row, "name"), check_api(row)); });
}

void check_api_versions(const std::filesystem::path& path, std::string_view file, Report& report) {
  for_each_row(path, [&](const json::object& row) {
    const std::string listener = string_of(row, "listener");
    const bool with_unstable = bool_of(row, "unstableApiVersionsEnabled");
    const std::string name = listener + (with_unstable ? "-with-unstable" : "");
    report.add(file, name, check_advertised(row, listener == "broker", with_unstable));
  });
}

}  // namespace moldau::vectors
