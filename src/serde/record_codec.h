// Decodes keys and values to JSON, and encodes JSON, by the schemas of a registry or of local files. This is what the
// command line, the console and the doctor use.
//
// Its methods block on the registry, up to RegistryOptions::timeout_ms. They may be called on any thread, and those
// that need a schema run one at a time.
#pragma once

#include <mutex>

#include "serde/schema_cache.h"

namespace moldau::serde {

// Which schema to use for keys, or for values.
struct SchemaChoice {
  // A file, or for encoding also an id, SUBJECT, SUBJECT:VERSION, or "latest" for the subject TOPIC-key or TOPIC-value.
  std::string schema;
  std::string type;  // the Protobuf message type, or without a schema one of kafka_types.h
};

struct CodecOptions {
  RegistryOptions registry;
  std::string directory;  // with files such as TOPIC-value.avsc
  SchemaChoice key;       // for decoding; a file here takes the place of the directory
  SchemaChoice value;
  size_t max_bytes = 256 << 20;  // for the JSON text of a key or value, and for its parsed form

  [[nodiscard]] bool has_schemas() const {
    return !registry.url.empty() || !directory.empty() || !key.schema.empty() || !value.schema.empty() ||
           !key.type.empty() || !value.type.empty();
  }
};

class RecordCodec;

// What is known about a key or value. All members are empty for data without a trace of a schema.
struct Decoded {
  std::string json;   // empty unless it was decoded
  std::string error;  // why it was not, although a schema applies
  std::optional<SchemaId> id;
  std::string file;         // the schema's file name
  std::string_view format;  // "avro", "protobuf", "json", "connect" or one of Kafka's types; empty if unknown
  std::string type;
  ByteView payload;  // without the frame; points into the key or value
  RecordCodec* codec = nullptr;
};

// Turns JSON text into a key or value. Fails with the field that does not fit.
struct Encoder {
  std::function<result<Bytes, std::string>(std::string_view json)> encode;
  std::optional<int32_t> id;  // without one, the payload has no frame
};

class RecordCodec {
 public:
  explicit RecordCodec(CodecOptions options, Dependencies dependencies = Dependencies::real());

  virtual ~RecordCodec() = default;

  [[nodiscard]] const CodecOptions& options() const { return options_; }

  // Fails if a file or type in the options is unusable.
  [[nodiscard]] result<void, std::string> check_files();

  // Uses the registry if `bytes` has a frame, and otherwise or after a failure the local file. `omitted_bytes` is how
  // much was truncated from `bytes`. A `type` overrides that of the options and of the directory.
  [[nodiscard]] virtual Decoded decode(std::string_view topic, Side side, ByteView bytes, Headers headers,
                                       size_t omitted_bytes = 0, std::string_view type = "");

  // With `allows_files`, a choice that ends in .avsc, .proto or .json is a path. "latest" falls back to the directory.
  // The encoder must not outlive this codec.
  [[nodiscard]] virtual result<Encoder, std::string> make_encoder(std::string_view topic, Side side,
                                                                  const SchemaChoice& choice, bool allows_files);

  // What can be shown of an undecoded payload: the JSON text that follows a frame, the field numbers of what looks
  // like Protobuf, or the number in what looks like a long. Returns nullopt for plain text and for anything else.
  [[nodiscard]] virtual std::optional<std::string> guess(const Decoded& decoded);

 protected:
  [[nodiscard]] static bool may_be_guessed(const Decoded& decoded);

 private:
  [[nodiscard]] const SchemaChoice& choice_for(Side side) const {
    return side == Side::key ? options_.key : options_.value;
  }
  void decode_by_registry(const Frame& frame, size_t stream, Decoded& decoded);
  void decode_by_file(const std::string& path, ByteView bytes, const std::optional<Frame>& frame,
                      std::string_view topic, std::string type, Decoded& decoded);
  [[nodiscard]] result<std::pair<std::shared_ptr<Schema>, int32_t>, std::string> find_registered(
      std::string_view topic, Side side, std::string_view choice);

  const CodecOptions options_;
  std::mutex mutex_;
  SchemaCache cache_;
};

// Decodes by one of Kafka's types, which must exist.
[[nodiscard]] Decoded decode_as(std::string_view type, ByteView bytes);

[[nodiscard]] inline std::optional<std::string> guess_json(const Decoded& decoded) {
  return decoded.codec == nullptr ? std::nullopt : decoded.codec->guess(decoded);
}

// Returns a JSON object with the format, id, type and file, as far as they are known; empty if none is.
[[nodiscard]] std::string describe_schema(const Decoded& decoded);

}  // namespace moldau::serde
