// A Protobuf schema is a file with several message types. This finds the one that a payload holds.
#include <fmt/format.h>
#include <google/protobuf/stubs/logging.h>

#include <cctype>

#include "base/human_readable.h"
#include "serde/framing.h"
#include "serde/json_node.h"
#include "serde/protobuf_files.h"
#include "serde/protobuf_json.h"

namespace moldau::serde {

namespace {

const pb::Descriptor* find_nested_type(const pb::Descriptor& type, std::string_view name) {
  if (type.name() == name || type.full_name().ends_with(fmt::format(".{}", name))) return &type;
  for (int i = 0; i < type.nested_type_count(); ++i)
    if (const pb::Descriptor* found = find_nested_type(*type.nested_type(i), name)) return found;
  return nullptr;
}

// A map field adds a nested type to the descriptor. Some writers count it, and others count the messages in the text.
const pb::Descriptor* nested_type_at(const pb::Descriptor& type, int index) {
  if (index < type.nested_type_count() && type.nested_type(index)->map_key() == nullptr) return type.nested_type(index);
  for (int i = 0; i < type.nested_type_count(); ++i)
    if (type.nested_type(i)->map_key() == nullptr && index-- == 0) return type.nested_type(i);
  return nullptr;
}

class ProtobufSchema final : public Schema {
 public:
  explicit ProtobufSchema(ProtobufFiles files) : files_(std::move(files)) {}

  result<Document, std::string> decode(const Payload& payload, size_t max_bytes) override {
    ByteView bytes = payload.bytes;
    const pb::Descriptor* type = payload.is_framed ? take_type(bytes) : nullptr;
    if (type == nullptr) {
      bytes = payload.bytes;
      MOLDAU_TRY(type, find_type(payload.type));
    }
    MOLDAU_TRY(std::string json, read_protobuf(*type, bytes, max_bytes));
    return Document{std::move(json), type->full_name()};
  }

  result<Bytes, std::string> encode(std::string_view json, std::string_view type_name, bool is_framed,
                                    size_t max_bytes) override {
    MOLDAU_TRY(const pb::Descriptor* type, find_type(type_name));
    MOLDAU_TRY(const JsonNode value, parse_json(json, max_bytes));
    MOLDAU_TRY(const Bytes message, write_protobuf(*type, value, max_bytes));
    std::vector<int> path;
    for (; type != nullptr; type = type->containing_type()) path.insert(path.begin(), type->index());
    Bytes bytes = is_framed ? write_message_indexes(path) : Bytes();
    bytes.insert(bytes.end(), message.begin(), message.end());
    return bytes;
  }

  [[nodiscard]] result<void, std::string> check_type(std::string_view type) const override {
    MOLDAU_CHECK(find_type(type));
    return {};
  }
  [[nodiscard]] std::string type_for_topic(std::string_view topic) const override {
    const auto letters_of = [](std::string_view text) {
      std::string letters;
      for (const char c : text)
        if (std::isalnum(static_cast<unsigned char>(c)) != 0) letters += static_cast<char>(std::tolower(c));
      return letters;
    };
    const std::string wanted = letters_of(topic.substr(topic.rfind('.') + 1));
    for (int i = 0; i < files_.root->message_type_count(); ++i)
      if (const std::string name = letters_of(files_.root->message_type(i)->name());
          wanted == name || wanted == name + "s")
        return files_.root->message_type(i)->full_name();
    return "";
  }

  [[nodiscard]] Format format() const override { return Format::protobuf; }
  [[nodiscard]] size_t memory_bytes() const override { return files_.memory_bytes; }

 private:
  // Finds a type of the root file by its full or short name. An empty name means the first type.
  [[nodiscard]] const pb::Descriptor* type_named(std::string_view name) const {
    const pb::FileDescriptor& file = *files_.root;
    if (name.empty()) return file.message_type(0);
    if (const auto* type = file.FindMessageTypeByName(std::string(name))) return type;
    if (const auto* type = files_.pool->FindMessageTypeByName(std::string(name)); type && type->file() == &file)
      return type;
    for (int i = 0; i < file.message_type_count(); ++i)
      if (const pb::Descriptor* type = find_nested_type(*file.message_type(i), name)) return type;
    return nullptr;
  }

  [[nodiscard]] result<const pb::Descriptor*, std::string> find_type(std::string_view name) const {
    if (const pb::Descriptor* type = type_named(name)) return type;
    std::string names;
    for (int i = 0; i < files_.root->message_type_count() && names.size() < 200; ++i)
      names += fmt::format("{}{:.200}", i == 0 ? "" : ", ", files_.root->message_type(i)->full_name());
    return fail(fmt::format("the schema has no message type '{}', but has {}", printable(name.substr(0, 100)), names));
  }

  // Removes Confluent's message indexes, or Apicurio's type name, or the name and then the indexes. Returns null if the
  // payload starts with neither.
  const pb::Descriptor* take_type(ByteView& bytes) const {
    ByteView rest = bytes;
    const std::string_view name = take_type_name(rest);
    if (const pb::Descriptor* named = name.empty() ? nullptr : type_named(name)) {
      bytes = rest;
      // A count of indexes is below 8, and a field's tag is not.
      const pb::Descriptor* indexed = !rest.empty() && rest.front() < std::byte{8} ? take_indexed_type(rest) : nullptr;
      if (indexed == nullptr || indexed->name() != name) return named;
      bytes = rest;
      return indexed;
    }
    return take_indexed_type(bytes);
  }

  const pb::Descriptor* take_indexed_type(ByteView& bytes) const {
    const auto path = take_message_indexes(bytes);
    if (!path || path->front() >= files_.root->message_type_count()) return nullptr;
    const pb::Descriptor* type = files_.root->message_type(path->front());
    for (size_t i = 1; i < path->size() && type != nullptr; ++i) type = nested_type_at(*type, (*path)[i]);
    return type;
  }

  ProtobufFiles files_;
};

}  // namespace

CompiledSchema compile_protobuf(const SchemaSource& source) {
  pb::SetLogHandler(nullptr);  // it would write to standard error for each invalid record
  MOLDAU_TRY(ProtobufFiles files, load_protobuf_files(source));
  if (files.root == nullptr || files.root->message_type_count() == 0) return fail(std::string("it defines no message"));
  return std::make_shared<ProtobufSchema>(std::move(files));
}

}  // namespace moldau::serde
