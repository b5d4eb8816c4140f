// The users that `moldau storage format --add-scram` puts into a new cluster.
#pragma once

#include <string>

#include "base/result.h"
#include "metadata/metadata_record.h"

namespace moldau::cli {

// From SCRAM-SHA-512=[name=alice,password=secret] or, in place of the password, salt and saltedpassword in base 64;
// iterations is optional. The error is a sentence that repeats no secret.
[[nodiscard]] result<metadata::MetadataRecord, std::string> parse_scram_user(const std::string& text);

}  // namespace moldau::cli
