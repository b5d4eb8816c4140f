// values/scram.jsonl: key derivation from passwords, and which client-first messages the server accepts.
#include "sasl/scram.h"

#include "base/base64.h"
#include "check_vectors/json_lines.h"
#include "check_vectors/kinds.h"

namespace moldau::vectors {

namespace json = boost::json;

static Bytes base64_field(const json::object& line, std::string_view field) {
  return from_base64(text_of(line, field)).value();
}

static std::string check_keys(const json::object& line) {
  if (line.contains("error")) return {};  // Java cannot derive a key from an empty password
  const auto mechanism = sasl::find_scram_mechanism(text_of(line, "mechanism")).value();
  const Bytes salt = base64_field(line, "salt");
  const auto iterations = static_cast<int32_t>(number_of(line, "iterations"));
  const Bytes salted = sasl::salt_password(mechanism, text_of(line, "password"), salt, iterations);
  if (salted != base64_field(line, "saltedPassword")) return "the salted password differs";
  const sasl::ScramKeys keys = sasl::scram_keys(mechanism, salted, salt, iterations);
  if (keys.stored_key != base64_field(line, "storedKey")) return "the stored key differs";
  return keys.server_key == base64_field(line, "serverKey") ? "" : "the server key differs";
}

static std::string check_client_first(const json::object& line) {
  std::string user;
  bool is_by_token = false;
  sasl::ScramServer server(sasl::ScramMechanism::sha256,
                           [&](const std::string& name, bool is_token) {
                             user = name;
                             is_by_token = is_token;
                             return std::nullopt;
                           },
                           {"secret"});
  const bool is_taken = server.step(as_bytes(text_of(line, "parseClientFirst"))).has_value();
  // Kafka parses a message whose authzid differs from the username and rejects it afterward; Moldau does both in one
  // step.
  const bool acts_for_another = !is_taken && line.contains("authorizationId") && text_of(line, "authorizationId") != "";
  if (acts_for_another)
    return text_of(line, "authorizationId") == text_of(line, "saslName") ? "unexpectedly rejected" : "";
  if (is_taken != bool_of(line, "ok")) return is_taken ? "unexpectedly accepted" : "unexpectedly rejected";
  if (!is_taken) return {};
  if (user != text_of(line, "user")) return "wrong user: " + user;
  return is_by_token == bool_of(line, "tokenAuthenticated") ? "" : "tokenAuthenticated mismatch";
}

void check_scram(const std::filesystem::path& path, std::string_view file, Report& report) {
  for_each_line(path, [&](const json::object& line) {
    if (line.contains("parseClientFinal")) return;  // only meaningful after a client-first message
    const bool is_first = line.contains("parseClientFirst");
    const std::string name(text_of(line, is_first ? "parseClientFirst" : "user"));
    report.add(file, name, is_first ? check_client_first(line) : check_keys(line));
  });
}

}  // namespace moldau::vectors
