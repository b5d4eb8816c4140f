// Certificates for the nodes of a cluster that has no authority of its own: a folder with ca.pem, ca.key.pem and the
// certificates that they have signed. Errors are sentences that name the file and say what to do.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace moldau::cli {

// The organizational unit in the names of these certificates, by which listeners tell nodes from clients.
constexpr std::string_view node_unit = "moldau-node";

constexpr int certificate_days = 825;  // some systems refuse certificates that are valid for longer

// Replaces a file as a whole; only its owner may read it.
[[nodiscard]] result<void, std::string> write_secret(const std::filesystem::path& path, std::string_view text);

[[nodiscard]] result<void, std::string> make_authority(const std::filesystem::path& folder, const std::string& host);

// Makes or replaces `name`.pem, a key with its certificate. Valid for `hosts` or, if there are none, for those of the
// file that it replaces. Returns the hosts.
[[nodiscard]] result<std::vector<std::string>, std::string> issue_node_certificate(const std::filesystem::path& folder,
                                                                                   const std::string& name,
                                                                                   std::vector<std::string> hosts);

}  // namespace moldau::cli
