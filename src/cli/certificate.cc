#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cctype>
#include <memory>

#include "base/human_readable.h"
#include "cli/commands.h"
#include "cli/context.h"
#include "cli/node_certificates.h"
#include "cli/session.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

namespace fs = std::filesystem;

struct CertificateCommandOptions {
  std::string name;
  std::vector<std::string> hosts;
  std::string directory = "moldau-secure";
};

// Whether `text` is usable as a subject alternative name: a hostname, possibly with a wildcard, or an IP address.
bool is_valid_host(std::string_view text) {
  constexpr std::string_view punctuation = "-._:*";
  return !text.empty() && text.size() <= 253 && std::ranges::all_of(text, [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || punctuation.contains(c);
  });
}

ExitCode run_certificate_command(const Context& context, const CertificateCommandOptions& options) {
  const auto reject = [&context](const std::string& problem, const std::string& advice) {
    print_error(context, problem, advice);
    return ExitCode::failed;
  };
  constexpr size_t max_common_name_length = 64;
  if (options.name == "ca" || options.name == "ca.key" || !is_valid_host(options.name) ||
      options.name.size() > max_common_name_length)
    return reject(fmt::format("invalid node name '{}'", printable(options.name)),
                  "Use the machine's hostname, with at most 64 letters, digits, dots and hyphens");
  for (const std::string& host : options.hosts)
    if (!is_valid_host(host))
      return reject(fmt::format("'{}' is not a hostname or IP address", printable(host)),
                    "Pass each host separately: --host broker2.example.com --host 10.0.0.2");
  std::error_code error;
  if (!fs::exists(options.directory, error))
    return reject(fmt::format("directory {} does not exist", options.directory),
                  "Give the directory of your CA with --folder. For a new CA, create an empty directory first");
  if (!fs::exists(fs::path(options.directory) / "ca.key.pem", error)) {
    if (fs::exists(fs::path(options.directory) / "ca.pem", error))
      return reject(fmt::format("{} has a CA certificate but not the CA's private key, ca.key.pem", options.directory),
                    "Run this on the machine where the CA was created, or ask the CA's administrator");
    if (const auto created = create_ca(options.directory, options.name); !created) return reject(created.error(), {});
    if (!context.is_json) print(fmt::format("Created a CA in {}. Keep ca.key.pem secret.\n", options.directory));
  }
  const auto hosts = issue_node_certificate(options.directory, options.name, options.hosts);
  if (!hosts) return reject(hosts.error(), {});
  const std::string path = fs::path(options.directory) / (options.name + ".pem");
  if (context.is_json)
    print_json(boost::json::object{{"file", path}, {"hosts", boost::json::array(hosts->begin(), hosts->end())}});
  else
    print(fmt::format(
        "{} is valid for {} days, for {}. A running node that uses this file reloads it within ten seconds.\n", path,
        certificate_validity_days, fmt::join(*hosts, ", ")));
  return ExitCode::ok;
}

}  // namespace

void add_certificate(Command app, Context& context) {
  const auto options = std::make_shared<CertificateCommandOptions>();
  Command command = app.add_command("certificate", "Create or renew a node's TLS certificate");
  command.add_option("name", options->name, "Node name; the certificate is written to NAME.pem").required();
  command.add_option(
      "--host", options->hosts,
      "A hostname or IP address of the node; may be repeated (default: those of the existing certificate, or NAME)");
  command.add_option(
      "--folder DIRECTORY", options->directory,
      "Directory of the signing CA (ca.pem and ca.key.pem); an empty one gets a new CA (default: moldau-secure)");
  command.set_handler([options, &context] { return run_certificate_command(context, *options); });
}

}  // namespace moldau::cli
