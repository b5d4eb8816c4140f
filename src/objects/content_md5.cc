#include "objects/content_md5.h"

#include <openssl/evp.h>

#include <algorithm>

#include "base/base64.h"

namespace moldau::objects {
namespace {

// Other low-priority work gets a turn after each job.
constexpr uint64_t hashed_bytes_per_job = 8 << 20;
constexpr uint64_t hash_buffer_bytes = 256 << 10;

store_result<> hash_part(EVP_MD_CTX* context, const runtime::TransferBody& body, uint64_t position, uint64_t end) {
  if (!body.file) {
    (void)EVP_DigestUpdate(context, body.bytes.data() + position, end - position);
    return {};
  }
  const auto buffer = std::make_unique_for_overwrite<std::byte[]>(hash_buffer_bytes);
  for (; position < end; position += hash_buffer_bytes) {
    const size_t size = std::min(hash_buffer_bytes, end - position);
    const auto read = body.file->read_blocking(position, {buffer.get(), size});
    if (!read) return fail(Error{ErrorKind::unavailable, read.error().message()});
    if (*read < size) return fail(Error{ErrorKind::unavailable, body.file->path() + " is too short"});
    (void)EVP_DigestUpdate(context, buffer.get(), size);
  }
  return {};
}

}  // namespace

runtime::task<store_result<std::string>> content_md5(runtime::Environment& environment,
                                                     const runtime::TransferBody& body, const std::atomic<bool>& stop) {
  // MD5 only detects damage here, so it is fetched even where OpenSSL defaults to FIPS algorithms.
  const std::unique_ptr<EVP_MD, decltype(&EVP_MD_free)> md5(EVP_MD_fetch(nullptr, "MD5", "-fips"), EVP_MD_free);
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  if (!md5 || !context || EVP_DigestInit_ex(context.get(), md5.get(), nullptr) != 1)
    co_return fail(Error{ErrorKind::misconfigured, "OpenSSL has no MD5; activate its default provider"});
  for (uint64_t position = 0; position < body.size_bytes; position += hashed_bytes_per_job) {
    if (stop) co_return fail(Error{ErrorKind::canceled, "the store is stopped"});
    const uint64_t end = std::min(position + hashed_bytes_per_job, body.size_bytes);
    store_result<> hashed;
    co_await environment.run_low_priority([&] { hashed = hash_part(context.get(), body, position, end); });
    MOLDAU_CO_CHECK(hashed);
  }
  unsigned char digest[16];
  (void)EVP_DigestFinal_ex(context.get(), digest, nullptr);
  co_return to_base64(std::as_bytes(std::span(digest)));
}

}  // namespace moldau::objects
