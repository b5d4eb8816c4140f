#include "cli/scram_user.h"

#include <fmt/format.h>

#include <map>
#include <optional>

#include "base/base64.h"
#include "base/text.h"
#include "metadata/config/config_value.h"
#include "security/sasl/scram.h"

namespace moldau::cli {

namespace {

using ScramFields = std::map<std::string, std::string, std::less<>>;

// Splits a list such as name=alice,password="secret" into key-value pairs. Returns nullopt if an entry has no '='.
std::optional<ScramFields> parse_scram_fields(std::string_view text) {
  ScramFields fields;
  for (const std::string_view field : parts_of(text, ',')) {
    const size_t equals = field.find('=');
    if (equals == std::string_view::npos) return std::nullopt;
    std::string_view value = field.substr(equals + 1);
    if (value.size() >= 2 && value.starts_with('"') && value.ends_with('"')) value = value.substr(1, value.size() - 2);
    fields.insert_or_assign(std::string(field.substr(0, equals)), std::string(value));
  }
  return fields;
}

std::string extract_value(ScramFields& fields, std::string_view key) {
  const auto found = fields.find(key);
  if (found == fields.end()) return {};
  std::string value = std::move(found->second);
  fields.erase(found);
  return value;
}

}  // namespace

result<metadata::MetadataRecord, std::string> parse_scram_user(const std::string& text) {
  const auto reject = [](std::string_view reason) {
    return fail(fmt::format("--add-scram: {}: expected 'SCRAM-SHA-512=[name=alice,password=SECRET]'", reason));
  };
  const size_t equals = text.find('=');
  const auto mechanism = sasl::find_scram_mechanism(std::string_view(text).substr(0, equals));
  if (!mechanism) return reject("the mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512");
  const std::string_view list = std::string_view(text).substr(equals + 1);
  if (!list.starts_with('[') || !list.ends_with(']'))
    return reject("the credentials must be enclosed in square brackets");
  auto fields = parse_scram_fields(list.substr(1, list.size() - 2));
  if (!fields) return reject("each part must have the form KEY=VALUE");

  protocol::UserScramCredentialRecord record;
  record.name = extract_value(*fields, "name");
  record.mechanism = static_cast<int8_t>(*mechanism);
  const std::string iterations = extract_value(*fields, "iterations");
  const std::string salt_base64 = extract_value(*fields, "salt");
  const std::string password = extract_value(*fields, "password");
  const std::string salted_password_base64 = extract_value(*fields, "saltedpassword");
  if (!fields->empty()) return reject("only name, password, salt, saltedpassword and iterations are allowed");
  if (record.name.empty()) return reject("the name is missing");
  const auto iteration_count =
      iterations.empty() ? std::optional<int64_t>(sasl::min_scram_iterations)
                         : metadata::parse_integer(iterations, sasl::min_scram_iterations, sasl::max_scram_iterations);
  if (!iteration_count)
    return reject(
        fmt::format("iterations must be from {} to {}", sasl::min_scram_iterations, sasl::max_scram_iterations));
  const auto salt = salt_base64.empty() ? std::optional(sasl::scram_salt()) : from_base64(salt_base64);
  if (!salt) return reject("salt must be base64-encoded");
  if (password.empty() && (salted_password_base64.empty() || salt_base64.empty()))
    return reject("the password is missing (or specify both salt and saltedpassword)");
  const auto salted_password =
      password.empty()
          ? from_base64(salted_password_base64)
          : std::optional(sasl::salt_password(*mechanism, password, *salt, static_cast<int>(*iteration_count)));
  if (!salted_password) return reject("saltedpassword must be base64-encoded");
  sasl::ScramKeys keys = sasl::scram_keys(*mechanism, *salted_password, *salt, static_cast<int32_t>(*iteration_count));
  record.salt = std::move(keys.salt);
  record.stored_key = std::move(keys.stored_key);
  record.server_key = std::move(keys.server_key);
  record.iterations = keys.iterations;
  return metadata::MetadataRecord{std::move(record), 0};
}

}  // namespace moldau::cli
