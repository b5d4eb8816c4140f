// Keys and tokens for tests: a JWKS that includes the public key for `signing_key`, and tokens with arbitrary claims.
#pragma once

#include <gtest/gtest.h>

#include <cstdio>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "security/sasl/json_web_keys.h"
#include "security/sasl/jwt_signing.h"

namespace moldau::sasl {

inline constexpr std::string_view signing_key =
    "-----BEGIN PRIVATE KEY-----\n"
    "MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgbdm1zxQHdAffpQxg\n"
    "lChmhvO/3O01yB6sWRx75RETmIOhRANCAAS0BtGipFTWqZF927/dhE7MUy7wXFuw\n"
    "niO6z99y3/XUQ493Go/bjYKSHSe8DdzUTWUP10EE04VwnMbGSYfqjieD\n"
    "-----END PRIVATE KEY-----\n";

// The lines of testdata/tokens.txt: the key set, then one token for each algorithm.
inline std::vector<std::string> read_token_test_data(const std::string& source_dir) {
  std::FILE* file = std::fopen((source_dir + "/src/security/sasl/testdata/tokens.txt").c_str(), "r");
  MOLDAU_ASSERT(file != nullptr);
  std::vector<std::string> lines{""};
  for (int c = std::fgetc(file); c != EOF; c = std::fgetc(file)) {
    if (c == '\n')
      lines.emplace_back();
    else
      lines.back().push_back(static_cast<char>(c));
  }
  std::fclose(file);
  std::erase_if(lines, [](const std::string& line) { return line.empty() || line.starts_with('#'); });
  MOLDAU_ASSERT(lines.size() == 10);
  return lines;
}

inline std::string make_signed_token(std::string_view claims, std::string_view key_id = "P-256") {
  const auto token = sign_jwt(R"({"alg":"ES256","kid":")" + std::string(key_id) + "\"}", claims,
                              *find_signature_algorithm("ES256"), signing_key, "");
  MOLDAU_ASSERT(token);
  return *token;
}

}  // namespace moldau::sasl
