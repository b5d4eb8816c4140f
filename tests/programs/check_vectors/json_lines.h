// Reads golden vector files, which have one JSON object per line. A malformed vector terminates the program with an
// error, because it indicates a bug in the vectors, not in Moldau.
#pragma once

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace moldau::vectors {

void for_each_line(const std::filesystem::path& path, const std::function<void(const boost::json::object&)>& callback);
[[nodiscard]] boost::json::value read_json(const std::filesystem::path& path);

[[nodiscard]] std::string string_of(const boost::json::object& object, std::string_view field);
[[nodiscard]] int64_t number_of(const boost::json::object& object, std::string_view field);
[[nodiscard]] bool bool_of(const boost::json::object& object, std::string_view field);
[[nodiscard]] Bytes hex_of(const boost::json::object& object, std::string_view field);
[[nodiscard]] const boost::json::object& object_of(const boost::json::object& object, std::string_view field);
// Returns null if the field is absent or null.
[[nodiscard]] const boost::json::value* find(const boost::json::object& object, std::string_view field);

// Describes the first difference, such as `topics[2].name: got "a", expected "b"`. Returns an empty string if there is
// none.
[[nodiscard]] std::string difference(const boost::json::value& actual, const boost::json::value& expected);
[[nodiscard]] std::string difference(ByteView actual, ByteView expected);

}  // namespace moldau::vectors
