#include "metadata/metadata_record.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "base/assert.h"
#include "protocol/reader.h"
#include "protocol/record_frame.h"
#include "protocol/writer.h"

namespace moldau::metadata {

MetadataRecord::MetadataRecord() = default;
MetadataRecord::MetadataRecord(Message record_message, int16_t record_version)
    : message(std::move(record_message)), version(record_version) {}
MetadataRecord::MetadataRecord(const MetadataRecord&) = default;
MetadataRecord::MetadataRecord(MetadataRecord&&) noexcept = default;
MetadataRecord& MetadataRecord::operator=(const MetadataRecord&) = default;
MetadataRecord& MetadataRecord::operator=(MetadataRecord&&) noexcept = default;
MetadataRecord::~MetadataRecord() = default;
bool MetadataRecord::operator==(const MetadataRecord&) const = default;

namespace {

// The information needed to decode a record type.
struct RecordType {
  std::string_view name;  // empty for an unassigned record type ID
  protocol::VersionRange versions;
  void (*read_new)(protocol::Reader& reader, MetadataRecord::Message& message, int16_t version) = nullptr;
};
constexpr size_t max_record_type = 29;

template <class Message>
void read_new(protocol::Reader& reader, MetadataRecord::Message& message, int16_t version) {
  read(reader, message.emplace<Message>(), version);
}

template <class... Message>
constexpr std::array<RecordType, max_record_type + 1> types_by_number(const std::variant<Message...>*) {
  std::array<RecordType, max_record_type + 1> table{};
  ((table[Message::record_type] = {Message::message_name, Message::valid_versions, &read_new<Message>}), ...);
  return table;
}
constexpr auto record_types = types_by_number(static_cast<const MetadataRecord::Message*>(nullptr));

}  // namespace

Bytes encode_record(const MetadataRecord& record) {
  protocol::Writer writer;
  std::visit(
      [&]<class Message>(const Message& message) {
        MOLDAU_ASSERT(Message::valid_versions.contains(record.version));
        protocol::write_metadata_frame(writer, {Message::record_type, record.version});
        protocol::encode(writer, message, record.version);
      },
      record.message);
  return writer.take();
}

// The error for a record whose frame is invalid.
static std::string frame_error_message(const protocol::DecodeError& error) {
  switch (error.reason) {
    case protocol::DecodeError::Reason::unsupported_version:
      return fmt::format("a metadata record has frame version {}, but this release reads {}", error.value,
                         protocol::metadata_frame_version);
    case protocol::DecodeError::Reason::malformed:
      return "a metadata record has an invalid type or version";
    default:
      return "a metadata record has a truncated header";
  }
}

result<MetadataRecord, std::string> decode_record(ByteView value) {
  protocol::Reader reader(value);
  const auto frame = protocol::read_metadata_frame(reader);
  if (!frame) return fail(frame_error_message(frame.error()));
  const auto type = static_cast<size_t>(frame->type);
  if (type > max_record_type || record_types[type].name.empty())
    return fail(fmt::format("unknown metadata record type {}: the log was written by a newer Kafka or Moldau", type));
  const auto& [name, versions, read_new] = record_types[type];
  if (!versions.contains(frame->version))
    return fail(
        fmt::format("{} has version {}, but this release reads {} to {}: the log was written by a newer "
                    "Kafka or Moldau",
                    name, frame->version, versions.min, versions.max));
  MetadataRecord record;
  record.version = frame->version;
  read_new(reader, record.message, record.version);
  if (reader.failed()) return fail(fmt::format("cannot parse {}: {}", name, reader.error().to_string()));
  if (reader.remaining() != 0) return fail(fmt::format("{} has {} trailing bytes", name, reader.remaining()));
  return record;
}

std::string_view record_name(const MetadataRecord& record) {
  return std::visit([]<class Message>(const Message&) { return Message::message_name; }, record.message);
}

}  // namespace moldau::metadata
