#include "http/gzip.h"

#include <zlib.h>

#include <array>

#include "base/assert.h"
#include "base/text.h"

namespace moldau::http {

bool accepts_gzip(std::string_view accept_encoding) {
  std::string codings = lower_case(accept_encoding);
  std::erase_if(codings, [](char c) { return c == ' ' || c == '\t'; });
  constexpr std::string_view weighted = "gzip;q=";
  for (const std::string_view coding : parts_of(codings, ',')) {
    if (coding == "gzip") return true;
    if (coding.starts_with(weighted)) return coding.find_first_not_of("0.", weighted.size()) != std::string_view::npos;
  }
  return false;
}

std::string gzip(std::string_view text) {
  constexpr int window_bits_with_gzip_header = 15 + 16, default_memory_level = 8;
  z_stream stream{};
  const int status = deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, window_bits_with_gzip_header, default_memory_level,
                                  Z_DEFAULT_STRATEGY);
  MOLDAU_ASSERT(status == Z_OK);
  std::string compressed;
  std::array<char, 32 << 10> buffer{};
  for (int state = Z_OK; state != Z_STREAM_END;) {
    if (stream.avail_in == 0) {
      const std::string_view input = text.substr(0, 1 << 20);
      text.remove_prefix(input.size());
      stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(input.data()));
      stream.avail_in = static_cast<uInt>(input.size());
    }
    stream.next_out = reinterpret_cast<Bytef*>(buffer.data());
    stream.avail_out = buffer.size();
    state = deflate(&stream, text.empty() ? Z_FINISH : Z_NO_FLUSH);
    MOLDAU_ASSERT(state == Z_OK || state == Z_STREAM_END);
    compressed.append(buffer.data(), buffer.size() - stream.avail_out);
  }
  deflateEnd(&stream);
  return compressed;
}

}  // namespace moldau::http
