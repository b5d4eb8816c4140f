// Parses the SCRAM credentials that `moldau storage format --add-scram` adds to a new cluster (KIP-900).
#pragma once

#include <string>

#include "base/result.h"
#include "metadata/metadata_record.h"

namespace moldau::cli {

// Parses SCRAM-SHA-512=[name=alice,password=secret]. Base64-encoded salt and saltedpassword may replace the password;
// iterations is optional. Error messages never include secrets.
[[nodiscard]] result<metadata::MetadataRecord, std::string> parse_scram_user(const std::string& text);

}  // namespace moldau::cli
