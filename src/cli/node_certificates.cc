#include "cli/node_certificates.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <sstream>

#include "security/tls/issue_certificate.h"

namespace moldau::cli {

namespace fs = std::filesystem;

static constexpr int ca_validity_days = 3650;

static result<std::string, std::string> read_text(const fs::path& path) {
  std::ifstream file(path, std::ios::binary);
  std::ostringstream contents;
  contents << file.rdbuf();
  if (!file) return fail(fmt::format("cannot read {}: {}", path.string(), std::strerror(errno)));
  return std::move(contents).str();
}

result<void, std::string> write_secret(const fs::path& path, std::string_view text) {
  const std::string temp_path = path.string() + ".tmp";
  (void)unlink(temp_path.c_str());  // a leftover file may have looser permissions
  const int file = open(temp_path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  bool was_written =
      file >= 0 && write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size()) && fsync(file) == 0;
  int error = errno;
  if (file >= 0) close(file);
  if (was_written && rename(temp_path.c_str(), path.c_str()) != 0) {
    was_written = false;
    error = errno;
  }
  if (was_written) return {};
  return fail(fmt::format("cannot write {}: {}", path.string(), std::strerror(error)));
}

result<void, std::string> create_ca(const fs::path& directory, const std::string& host) {
  const tls::IssuedCertificate authority = tls::issue_root_ca(
      {.common_name = "Moldau on " + host, .organizational_unit = {}, .hosts = {}, .validity_days = ca_validity_days});
  MOLDAU_CHECK(write_secret(directory / "ca.key.pem", authority.key));
  return write_secret(directory / "ca.pem", authority.certificate);
}

result<std::vector<std::string>, std::string> issue_node_certificate(const fs::path& directory, const std::string& name,
                                                                     std::vector<std::string> hosts) {
  const fs::path path = directory / (name + ".pem");
  MOLDAU_TRY(const std::string key, read_text(directory / "ca.key.pem"));
  MOLDAU_TRY(const std::string certificate, read_text(directory / "ca.pem"));
  if (hosts.empty())
    if (const auto existing = read_text(path)) hosts = tls::hosts_of(*existing);
  if (hosts.empty()) hosts.push_back(name);
  const auto issued = tls::issue_certificate({.common_name = name,
                                              .organizational_unit = std::string(node_organizational_unit),
                                              .hosts = hosts,
                                              .validity_days = certificate_validity_days},
                                             {.key = key, .certificate = certificate});
  if (!issued) return fail(fmt::format("{}: {}", directory.string(), issued.error()));
  MOLDAU_CHECK(write_secret(path, issued->key + issued->certificate));
  return hosts;
}

}  // namespace moldau::cli
