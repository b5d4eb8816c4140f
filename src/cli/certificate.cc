#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cctype>
#include <memory>

#include "base/readable.h"
#include "cli/commands.h"
#include "cli/context.h"
#include "cli/node_certificates.h"
#include "cli/session.h"
#include "cli/table.h"

namespace moldau::cli {

namespace {

namespace fs = std::filesystem;

struct CertificateChoice {
  std::string name;
  std::vector<std::string> hosts;
  std::string folder = "moldau-secure";
};

// Whether it is usable as a subject alternative name: a hostname, possibly with a wildcard, or an IP address.
bool is_host(std::string_view text) {
  constexpr std::string_view others = "-._:*";
  return !text.empty() && text.size() <= 253 && std::ranges::all_of(text, [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || others.contains(c);
  });
}

ExitCode issue(const Context& context, const CertificateChoice& choice) {
  const auto refuse = [&context](const std::string& problem, const std::string& advice) {
    complain(context, problem, advice);
    return ExitCode::failed;
  };
  constexpr size_t longest_common_name = 64;
  if (choice.name == "ca" || choice.name == "ca.key" || !is_host(choice.name) ||
      choice.name.size() > longest_common_name)
    return refuse(fmt::format("invalid node name '{}'", printable(choice.name)),
                  "Use the machine's hostname, with at most 64 letters, digits, dots and hyphens");
  for (const std::string& host : choice.hosts)
    if (!is_host(host))
      return refuse(fmt::format("'{}' is not a hostname or IP address", printable(host)),
                    "Pass each one separately: --host broker2.example.com --host 10.0.0.2");
  std::error_code error;
  if (!fs::exists(choice.folder, error))
    return refuse(fmt::format("directory {} does not exist", choice.folder),
                  "Specify the directory that moldau server --secure created, or create a new one: --folder DIR");
  if (!fs::exists(fs::path(choice.folder) / "ca.key.pem", error)) {
    if (fs::exists(fs::path(choice.folder) / "ca.pem", error))
      return refuse(fmt::format("{} has a CA certificate but not the CA's private key, ca.key.pem", choice.folder),
                    "Run this on the machine where the CA was created, or ask the CA's administrator");
    if (const auto made = make_authority(choice.folder, choice.name); !made) return refuse(made.error(), {});
  }
  const auto hosts = issue_node_certificate(choice.folder, choice.name, choice.hosts);
  if (!hosts) return refuse(hosts.error(), {});
  const std::string path = fs::path(choice.folder) / (choice.name + ".pem");
  if (context.is_json)
    print_json(boost::json::object{{"file", path}, {"hosts", boost::json::array(hosts->begin(), hosts->end())}});
  else
    print(fmt::format(
        "{} is valid for {} days, for {}. A running node that uses this file reloads it within ten seconds.\n", path,
        certificate_days, fmt::join(*hosts, ", ")));
  return ExitCode::ok;
}

}  // namespace

void add_certificate(Command app, Context& context) {
  const auto choice = std::make_shared<CertificateChoice>();
  Command command = app.add_command("certificate", "Create or renew a node's TLS certificate");
  command.add_option("name", choice->name, "Node name; the certificate is written to NAME.pem").required();
  command.add_option(
      "--host", choice->hosts,
      "A hostname or IP address of the node; may be repeated (default: those of the existing certificate, or NAME)");
  command.add_option(
      "--folder", choice->folder,
      "Directory of the signing CA (ca.pem and ca.key.pem); the CA is created if missing (default: moldau-secure)");
  command.runs([choice, &context] { return issue(context, *choice); });
}

}  // namespace moldau::cli
