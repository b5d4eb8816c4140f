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

constexpr int certificate_validity_days = 825;  // some systems reject longer validity periods

// Atomically creates or replaces the file at `path`, making it readable only by its owner (mode 0600).
[[nodiscard]] result<void, std::string> write_secret(const std::filesystem::path& path, std::string_view text);

// Writes a new CA certificate and key, ca.pem and ca.key.pem, to `directory`. `host` appears in the CA's common name.
[[nodiscard]] result<void, std::string> create_ca(const std::filesystem::path& directory, const std::string& host);

// Creates or replaces `name`.pem, which holds a private key and its certificate. The certificate is valid for `hosts`.
// If `hosts` is empty, it defaults to the hosts of the existing certificate or, failing that, to `name`. Returns the
// hosts that were used.
[[nodiscard]] result<std::vector<std::string>, std::string> issue_node_certificate(
    const std::filesystem::path& directory, const std::string& name, std::vector<std::string> hosts);

}  // namespace moldau::cli
