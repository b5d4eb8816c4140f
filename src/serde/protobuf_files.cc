#include "serde/protobuf_files.h"

#include <fmt/format.h>
#include <google/protobuf/any.pb.h>
#include <google/protobuf/api.pb.h>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/duration.pb.h>
#include <google/protobuf/empty.pb.h>
#include <google/protobuf/field_mask.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/timestamp.pb.h>
#include <google/protobuf/unknown_field_set.h>
#include <google/protobuf/wrappers.pb.h>

#include <algorithm>
#include <set>

#include "base/base64.h"

namespace moldau::serde {

namespace {

using Loaded = result<void, std::string>;

// Registries have these built in, so writers list no reference for them.
struct CommonFile {
  std::string_view name;
  std::string_view text;
};
constexpr CommonFile common_files[] = {
    {"confluent/type/decimal.proto",
     "package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }"},
    {"google/type/date.proto", "package google.type; message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"},
    {"google/type/calendar_period.proto",
     "package google.type; enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; DAY = 1; WEEK = 2; FORTNIGHT = 3; "
     "MONTH = 4; QUARTER = 5; HALF = 6; YEAR = 7; }"},
    {"google/type/color.proto",
     "package google.type; import 'google/protobuf/wrappers.proto'; message Color { float red = 1; float green = 2; "
     "float blue = 3; google.protobuf.FloatValue alpha = 4; }"},
    {"google/type/datetime.proto",
     "package google.type; import 'google/protobuf/duration.proto'; message DateTime { int32 year = 1; int32 month = "
     "2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6; int32 nanos = 7; oneof time_offset { "
     "google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } } message TimeZone { string id = 1; string "
     "version = 2; }"},
    {"google/type/dayofweek.proto",
     "package google.type; enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; WEDNESDAY = 3; "
     "THURSDAY = 4; FRIDAY = 5; SATURDAY = 6; SUNDAY = 7; }"},
    {"google/type/expr.proto",
     "package google.type; message Expr { string expression = 1; string title = 2; string description = 3; string "
     "location = 4; }"},
    {"google/type/fraction.proto",
     "package google.type; message Fraction { int64 numerator = 1; int64 denominator = 2; }"},
    {"google/type/interval.proto",
     "package google.type; import 'google/protobuf/timestamp.proto'; message Interval { google.protobuf.Timestamp "
     "start_time = 1; google.protobuf.Timestamp end_time = 2; }"},
    {"google/type/month.proto",
     "package google.type; enum Month { MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = 3; APRIL = 4; MAY = "
     "5; JUNE = 6; JULY = 7; AUGUST = 8; SEPTEMBER = 9; OCTOBER = 10; NOVEMBER = 11; DECEMBER = 12; }"},
    {"google/type/phone_number.proto",
     "package google.type; message PhoneNumber { message ShortCode { string region_code = 1; string number = 2; } "
     "oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; }"},
    {"google/type/postal_address.proto",
     "package google.type; message PostalAddress { int32 revision = 1; string region_code = 2; string language_code = "
     "3; string postal_code = 4; string sorting_code = 5; string administrative_area = 6; string locality = 7; string "
     "sublocality = 8; repeated string address_lines = 9; repeated string recipients = 10; string organization = 11; "
     "}"},
    {"google/type/quaternion.proto",
     "package google.type; message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }"},
    {"google/type/decimal.proto", "package google.type; message Decimal { string value = 1; }"},
    {"google/type/latlng.proto", "package google.type; message LatLng { double latitude = 1; double longitude = 2; }"},
    {"google/type/money.proto",
     "package google.type; message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }"},
    {"google/type/timeofday.proto",
     "package google.type; message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; "
     "}"},
};

// The features of an edition that change the bytes of a message: their names and numbers in FeatureSet, and the value
// that differs from proto2.
struct EditionFeature {
  std::string_view name;
  int number;
  std::string_view value_name;
  uint64_t value;
};
constexpr EditionFeature implicit_presence{"field_presence", 1, "IMPLICIT", 2};
constexpr EditionFeature packed_encoding{"repeated_field_encoding", 3, "PACKED", 1};
constexpr EditionFeature delimited_encoding{"message_encoding", 5, "DELIMITED", 2};
using EditionFeatures = std::set<const EditionFeature*>;

// libprotobuf 3.21 knows no features, so a field's options list them as unknown fields, from this number on.
constexpr int first_feature_mark = 10'000;

bool has_feature(const pb::FieldDescriptor& field, const EditionFeature& feature) {
  const pb::UnknownFieldSet& marks = field.options().unknown_fields();
  for (int i = 0; i < marks.field_count(); ++i)
    if (marks.field(i).number() == first_feature_mark + feature.number) return true;
  return false;
}

constexpr const char* special_types[] = {
    "Any",        "BoolValue", "BytesValue",  "DoubleValue", "Duration",  "FieldMask",   "FloatValue",  "Int32Value",
    "Int64Value", "ListValue", "StringValue", "Struct",      "Timestamp", "UInt32Value", "UInt64Value", "Value"};

const pb::FileDescriptor* find_well_known_file(const std::string& name) {
  // Naming the types makes a static link keep their descriptors.
  [[maybe_unused]] static const pb::Descriptor* const linked[] = {
      pb::Any::descriptor(),    pb::Api::descriptor(),       pb::Duration::descriptor(),  pb::Empty::descriptor(),
      pb::Struct::descriptor(), pb::FieldMask::descriptor(), pb::Timestamp::descriptor(), pb::BoolValue::descriptor()};
  return pb::DescriptorPool::generated_pool()->FindFileByName(name);
}

struct FirstError final : pb::io::ErrorCollector, pb::DescriptorPool::ErrorCollector {
  void AddError(int line, int column, const std::string& message) override {
    if (text.empty()) text = fmt::format("line {}, column {}: {:.300}", line + 1, column + 1, message);
  }
  void AddError(const std::string&, const std::string& element, const pb::Message*, ErrorLocation,
                const std::string& message) override {
    if (text.empty()) text = fmt::format("{:.200}: {:.300}", element, message);
  }
  std::string text;
};

// libprotobuf 3.21 does not know editions, but their grammar is nearly that of proto3, so this rewrites the edition
// statement. Returns whether there was one.
bool replace_edition(std::string& text) {
  FirstError errors;
  pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
  pb::io::Tokenizer tokens(&input, &errors);
  if (!tokens.Next() || tokens.current().text != "edition") return false;
  size_t start = 0;
  for (int line = tokens.current().line; line > 0; --line) start = text.find('\n', start) + 1;
  start = text.find("edition", start);
  text.replace(start, text.find(';', start) - start, R"(syntax = "proto3")");
  return true;
}

result<pb::FileDescriptorProto, std::string> parse_file(std::string text) {
  pb::FileDescriptorProto file;
  if (const auto bytes = from_base64(text)) {
    if (!file.ParseFromArray(bytes->data(), static_cast<int>(bytes->size())))
      return fail(std::string("it is neither .proto text nor a FileDescriptorProto"));
  } else {
    const bool has_edition = replace_edition(text);
    FirstError errors;
    pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
    pb::io::Tokenizer tokens(&input, &errors);
    pb::compiler::Parser parser;
    parser.RecordErrorsTo(&errors);
    if (!parser.Parse(&tokens, &file) || !errors.text.empty()) return fail(errors.text);
    if (has_edition) file.set_syntax("editions");
  }
  return file;
}

// Whether a boolean option is set: as a field in a descriptor, or not yet interpreted in parsed text.
bool is_option_set(const auto& options, std::string_view name, std::string_view value = "true") {
  return std::ranges::any_of(options.uninterpreted_option(), [name, value](const pb::UninterpretedOption& option) {
    return option.name_size() == 1 && option.name(0).name_part() == name && option.identifier_value() == value;
  });
}

// Whether an edition's options choose the feature, if they decide on it: as text, or in a descriptor, where libprotobuf
// 3.21 keeps the features as an unknown field.
std::optional<bool> find_feature(const auto& options, int features_number, const EditionFeature& feature) {
  for (const pb::UninterpretedOption& option : options.uninterpreted_option()) {
    if (option.name_size() == 0 || option.name(0).name_part() != "features") continue;
    if (option.name_size() == 2 && option.name(1).name_part() == feature.name)
      return option.identifier_value() == feature.value_name;
    if (option.name_size() == 1 && option.aggregate_value().contains(feature.name))
      return option.aggregate_value().contains(feature.value_name);
  }
  for (int i = 0; i < options.unknown_fields().field_count(); ++i) {
    const pb::UnknownField& field = options.unknown_fields().field(i);
    pb::UnknownFieldSet features;
    if (field.number() != features_number || field.type() != pb::UnknownField::TYPE_LENGTH_DELIMITED ||
        !features.ParseFromString(field.length_delimited()))
      continue;
    for (int j = 0; j < features.field_count(); ++j)
      if (features.field(j).number() == feature.number && features.field(j).type() == pb::UnknownField::TYPE_VARINT)
        return features.field(j).varint() == feature.value;
  }
  return std::nullopt;
}

EditionFeatures resolve_features(const auto& options, int features_number, const EditionFeatures& inherited) {
  EditionFeatures resolved;
  for (const EditionFeature* feature : {&implicit_presence, &packed_encoding, &delimited_encoding})
    if (find_feature(options, features_number, *feature).value_or(inherited.contains(feature)))
      resolved.insert(feature);
  return resolved;
}

// These drop what does not describe fields.
void reduce(pb::EnumDescriptorProto& enumeration) {
  const bool allows_alias = enumeration.options().allow_alias() || is_option_set(enumeration.options(), "allow_alias");
  enumeration.clear_options();
  enumeration.clear_reserved_range();
  if (allows_alias) enumeration.mutable_options()->set_allow_alias(true);
  for (auto& value : *enumeration.mutable_value()) value.clear_options();
}

void reduce(pb::DescriptorProto& message, const EditionFeatures& of_file) {
  const bool is_map_entry = message.options().map_entry() || is_option_set(message.options(), "map_entry");
  message.clear_options();
  message.clear_extension();
  message.clear_extension_range();
  message.clear_reserved_range();
  if (is_map_entry) message.mutable_options()->set_map_entry(true);
  for (auto& field : *message.mutable_field()) {
    const bool is_packed = field.options().packed() || is_option_set(field.options(), "packed");
    const bool has_packed =
        field.options().has_packed() || is_packed || is_option_set(field.options(), "packed", "false");
    constexpr int features_number = 21;
    const EditionFeatures features = resolve_features(field.options(), features_number, of_file);
    field.clear_options();
    for (const EditionFeature* feature : features)
      field.mutable_options()->mutable_unknown_fields()->AddVarint(first_feature_mark + feature->number, 1);
    if (has_packed) field.mutable_options()->set_packed(is_packed);
  }
  for (auto& oneof : *message.mutable_oneof_decl()) oneof.clear_options();
  for (auto& nested : *message.mutable_nested_type()) reduce(nested, of_file);
  for (auto& nested : *message.mutable_enum_type()) reduce(nested);
}

class FileLoader {
 public:
  explicit FileLoader(const SchemaSource& source) : source_(source) {}

  Loaded load(const std::string& name, std::string_view text);
  ProtobufFiles take_files() { return std::move(files_); }

 private:
  Loaded import(const std::string& name);
  Loaded build(const pb::FileDescriptorProto& file);

  const SchemaSource& source_;
  ProtobufFiles files_;
  std::set<std::string> loading_;
};

Loaded FileLoader::load(const std::string& name, std::string_view text) {
  MOLDAU_TRY(pb::FileDescriptorProto file, parse_file(std::string(text)));
  if (file.package() == "google.protobuf" && find_well_known_file(file.name()) != nullptr) return import(file.name());
  file.set_name(name);
  constexpr int features_number = 50;
  const bool has_edition = file.syntax() == "editions";
  const EditionFeatures features =
      has_edition ? resolve_features(file.options(), features_number, {&packed_encoding}) : EditionFeatures();
  file.clear_options();
  if (has_edition) file.set_syntax("proto2");  // whose fields have presence too
  file.clear_service();
  file.clear_extension();
  file.clear_weak_dependency();
  file.clear_source_code_info();
  files_.memory_bytes += text.size() + 2 * file.SpaceUsedLong();
  for (auto& message : *file.mutable_message_type()) reduce(message, features);
  for (auto& enumeration : *file.mutable_enum_type()) reduce(enumeration);
  MOLDAU_CHECK(build(file));
  // The JSON mapping relies on the fields of the well-known types, so they must be the real ones.
  for (const char* type : special_types)
    if (const pb::Descriptor* found = files_.pool->FindMessageTypeByName(fmt::format("google.protobuf.{}", type));
        found != nullptr && found->file() == files_.root)
      return fail(fmt::format("it redefines google.protobuf.{}", type));
  return {};
}

Loaded FileLoader::build(const pb::FileDescriptorProto& file) {
  loading_.insert(file.name());
  if (file.dependency_size() > static_cast<int>(max_references))
    return fail(fmt::format("it has more than {} imports", max_references));
  for (const std::string& name : file.dependency())
    if (const Loaded imported = import(name); !imported)
      return fail(fmt::format("{:.100}: {:.400}", name, imported.error()));
  loading_.erase(file.name());
  FirstError errors;
  files_.root = files_.pool->BuildFileCollectingErrors(file, &errors);
  if (files_.root == nullptr) return fail(errors.text);
  return {};
}

Loaded FileLoader::import(const std::string& name) {
  if (loading_.contains(name)) return fail(std::string("it imports itself"));
  if (files_.pool->FindFileByName(name) != nullptr) return {};
  if (const pb::FileDescriptor* well_known = find_well_known_file(name)) {
    pb::FileDescriptorProto file;
    well_known->CopyTo(&file);
    return build(file);
  }
  const auto reference = std::ranges::find(source_.references, name, &SchemaSource::Reference::name);
  if (reference != source_.references.end()) return load(name, reference->text);
  const auto* const common = std::ranges::find(common_files, name, &CommonFile::name);
  if (common != std::end(common_files)) return load(name, fmt::format(R"(syntax = "proto3"; {})", common->text));
  files_.pool->AllowUnknownDependencies();
  return {};
}

}  // namespace

bool is_written_packed(const pb::FieldDescriptor& field) {
  return field.is_packed() || (field.is_packable() && has_feature(field, packed_encoding));
}

bool has_presence(const pb::FieldDescriptor& field) {
  return field.has_presence() && (!has_feature(field, implicit_presence) || field.message_type() != nullptr ||
                                  field.containing_oneof() != nullptr);
}

bool is_delimited(const pb::FieldDescriptor& field) {
  return has_feature(field, delimited_encoding) && !field.is_map() && field.containing_type()->map_key() == nullptr;
}

bool is_confluent_decimal(const pb::Descriptor& type) {
  return type.full_name() == "confluent.type.Decimal" && type.field_count() == 3 &&
         type.field(0)->type() == pb::FieldDescriptor::TYPE_BYTES &&
         type.field(2)->type() == pb::FieldDescriptor::TYPE_INT32;
}

result<ProtobufFiles, std::string> load_protobuf_files(const SchemaSource& source) {
  FileLoader loader(source);
  MOLDAU_CHECK(loader.load("(schema)", source.text));
  return loader.take_files();
}

}  // namespace moldau::serde
