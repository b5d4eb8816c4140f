// Writes JSON strings that contain no control characters, so that a terminal may receive them.
#pragma once

#include <string>
#include <string_view>

namespace moldau {

// `text` must be UTF-8. Besides what JSON requires, this escapes DEL and the C1 controls.
void append_json_string(std::string& json, std::string_view text);

}  // namespace moldau
