#include "groups/consumer/topic_hash.h"

#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <ranges>

#include "base/bytes.h"
#include "groups/java_string.h"

namespace moldau::groups {
namespace {

constexpr std::byte layout_version{0};

// The hash is XXH3 over little-endian integers and UTF-16 strings, each string followed by its length.
class HashInput {
 public:
  template <class Integer>
  void add(Integer value) {
    static_assert(std::endian::native == std::endian::little);
    const auto bytes = std::as_bytes(std::span(&value, 1));
    bytes_.insert(bytes_.end(), bytes.begin(), bytes.end());
  }
  void add_string(const std::u16string& text) {
    const auto bytes = std::as_bytes(std::span(text));
    bytes_.insert(bytes_.end(), bytes.begin(), bytes.end());
    add(static_cast<int32_t>(text.size()));
  }
  [[nodiscard]] int64_t hash() const { return static_cast<int64_t>(XXH3_64bits(bytes_.data(), bytes_.size())); }

 private:
  Bytes bytes_;
};

}  // namespace

int64_t topic_hash(const HashedTopic& topic) {
  HashInput input;
  input.add(layout_version);
  input.add(topic.id.most_significant);
  input.add(topic.id.least_significant);
  input.add_string(java_string(topic.name));
  input.add(static_cast<int32_t>(topic.racks.size()));
  int32_t partition = 0;
  for (const std::vector<std::string>& replicas : topic.racks) {
    input.add(partition++);
    std::vector<std::u16string> racks;
    for (const std::string& rack : replicas) racks.push_back(java_string(rack));
    std::ranges::sort(racks);
    for (const std::u16string& rack : racks) {
      input.add(static_cast<int32_t>(rack.size()));
      input.add_string(rack);
    }
  }
  return input.hash();
}

int64_t group_hash(const std::map<std::string, int64_t>& topic_hashes) {
  if (topic_hashes.empty()) return 0;
  HashInput input;
  for (const int64_t hash : std::views::values(topic_hashes)) input.add(hash);
  return input.hash();
}

}  // namespace moldau::groups
