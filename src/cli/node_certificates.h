// Issues node certificates for clusters without an existing certificate authority (CA). One directory holds ca.pem,
// ca.key.pem and the certificates signed with them. Errors are user-facing messages that name the file.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace moldau::cli {

// The organizational unit (OU) in the certificate subject, which listeners use to distinguish nodes from clients.
constexpr std::string_view node_organizational_unit = "moldau-node";

constexpr int certificate_days = 825;  // some systems reject longer validity periods

// Atomically replaces a file, readable only by its owner.
[[nodiscard]] result<void, std::string> write_secret(const std::filesystem::path& path, std::string_view text);

[[nodiscard]] result<void, std::string> create_ca(const std::filesystem::path& directory, const std::string& host);

// Creates or replaces `name`.pem, which holds a private key and its certificate. The certificate is valid for `hosts`
// or, if that is empty, for the hosts of the certificate it replaces, or else for `name`. Returns the hosts.
[[nodiscard]] result<std::vector<std::string>, std::string> issue_node_certificate(
    const std::filesystem::path& directory, const std::string& name, std::vector<std::string> hosts);

}  // namespace moldau::cli
