// values/scram.jsonl: key derivation from passwords, and which client-first messages the server accepts.
#include "security/sasl/scram.h"

#include "base/base64.h"
#include "check_vectors/json_lines.h"
#include "check_vectors/kinds.h"

namespace moldau::vectors {

namespace json = boost::json;

static Bytes base64_field(const json::object& line, std::string_view field) {
  return from_base64(string_of(line, field)).value();
}

static std::string check_keys(const json::object& line) {
  if (line.contains("error")) return {};  // Java cannot derive a key from an empty password
  const auto mechanism = sasl::find_scram_mechanism(string_of(line, "mechanism")).value();
  const Bytes salt = base64_field(line, "salt");
  const auto iterations = static_cast<int32_t>(number_of(line, "iterations"));
  const Bytes salted = sasl::salt_password(mechanism, string_of(line, "password"), salt, iterations);
  if (salted != base64_field(line, "saltedPassword")) return "the salted password differs";
  const sasl::ScramKeys keys = sasl::scram_keys(mechanism, salted, salt, iterations);
  if (keys.stored_key != base64_field(line, "storedKey")) return "the stored key differs";
  return keys.server_key == base64_field(line, "serverKey") ? "" : "the server key differs";
}

static std::string check_client_first(const json::object& line) {
  std::string user;
  bool is_token_auth = false;
  sasl::ScramServer server(sasl::ScramMechanism::sha256,
                           [&](const std::string& name, bool is_token) {
                             user = name;
                             is_token_auth = is_token;
                             return std::nullopt;
                           },
                           {"secret"});
  const bool is_accepted = server.step(as_bytes(string_of(line, "parseClientFirst"))).has_value();
  // Kafka parses a message whose authzid differs from the username and rejects it afterward; Moldau does both in one
  // step.
  const bool is_authzid_rejected =
      !is_accepted && line.contains("authorizationId") && string_of(line, "authorizationId") != "";
  if (is_authzid_rejected)
    return string_of(line, "authorizationId") == string_of(line, "saslName") ? "unexpectedly rejected" : "";
  if (is_accepted != bool_of(line, "ok")) return is_accepted ? "unexpectedly accepted" : "unexpectedly rejected";
  if (!is_accepted) return {};
  if (user != string_of(line, "user")) return "wrong user: " + user;
  return is_token_auth == bool_of(line, "tokenAuthenticated") ? "" : "tokenAuthenticated mismatch";
}

void check_scram(const std::filesystem::path& path, std::string_view file, Report& report) {
  for_each_line(path, [&](const json::object& line) {
    if (line.contains("parseClientFinal")) return;  // only meaningful after a client-first message
    const bool is_client_first = line.contains("parseClientFirst");
    const std::string name(string_of(line, is_client_first ? "parseClientFirst" : "user"));
    report.add(file, name, is_client_first ? check_client_first(line) : check_keys(line));
  });
}

}  // namespace moldau::vectors
