"""Generates message decoders and encoders. Every struct gets a `read` and a `write`, nested structs first."""

from .cpp import PREAMBLE, cpp_type, element_type, flexible, in_versions, is_optional, nullable, min_element_size, zero
from .notation import NEVER_FLEXIBLE, SCALARS, Field, Message, Versions

READ_SCALAR = {name: f"reader.{name}()" for name in SCALARS} | {
    "bool": "reader.boolean()", "errorCode": "ErrorCode{reader.int16()}"}
WRITE_SCALAR = {name: f"writer.{name}({{}})" for name in SCALARS} | {
    "bool": "writer.boolean({})", "errorCode": "writer.int16(static_cast<int16_t>({}))"}


def source(messages: list[Message]) -> str:
    lines = [PREAMBLE]
    lines += [f'#include "protocol/messages/{message.file_stem}.h"' for message in messages]
    lines += ['#include "protocol/reader.h"', '#include "protocol/writer.h"', "", "namespace moldau::protocol {"]
    for message in messages:
        if message.structs:
            lines += ["", "namespace {"]
            for struct in message.structs.values():
                lines += codec(message, struct.fields, f"{message.name}::{struct.name}")
            lines += ["", "}  // namespace"]
        lines += codec(message, message.fields, message.name)
    return "\n".join(lines + ["", "}  // namespace moldau::protocol", ""])


def codec(message: Message, fields: list[Field], type_name: str) -> list[str]:
    uses_version = "[[maybe_unused]] int16_t version"
    lines = ["", f"void read(Reader& reader, {type_name}& message, {uses_version}) {{"]
    lines += [f"  {line}" for line in read_body(message, fields)]
    lines += ["}", f"void write(Writer& writer, const {type_name}& message, {uses_version}) {{"]
    lines += [f"  {line}" for line in write_body(message, fields)]
    return lines + ["}"]


def guarded(condition: str, lines: list[str]) -> list[str]:
    if not condition:
        return lines
    if len(lines) == 1:
        return [f"if ({condition}) {lines[0]}"]
    return [f"if ({condition}) {{", *(f"  {line}" for line in lines), "}"]


# --- reading

def read_body(message: Message, fields: list[Field]) -> list[str]:
    lines = []
    for field in fields:
        if field.tag is None:
            lines += guarded(in_versions(field.versions, message.versions), read_field(message, field))
    if message.first_flexible == NEVER_FLEXIBLE:
        return lines
    tagged = [field for field in fields if field.tag is not None]
    is_flexible = flexible(message)
    condition = "" if is_flexible == "true" else is_flexible
    if not tagged:
        return lines + guarded(condition, ["reader.unknown_tagged_fields(message.unknown_tagged_fields);"])
    block = ["for (uint32_t left = reader.tagged_field_count(); left > 0 && !reader.failed(); --left) {",
             "  const auto tagged = reader.begin_tagged_field();"]
    else_prefix = ""
    for field in tagged:
        versions = in_versions(field.versions, Versions(max(message.versions.low, message.first_flexible),
                                                        message.versions.high))
        test = f"tagged.tag == {field.tag}" + (f" && {versions}" if versions else "")
        block += [f"  {else_prefix}if ({test}) {{", *(f"    {line}" for line in read_field(message, field)), "  }"]
        else_prefix = "else "
    block += ["  else {", "    reader.unknown_tagged_field(tagged, message.unknown_tagged_fields);", "  }",
              "  reader.end_tagged_field(tagged);", "}"]
    return lines + guarded(condition, block)


def read_field(message: Message, field: Field) -> list[str]:
    target = f"message.{field.cpp_name}"
    compact = flexible(message, field)
    null = nullable(field)
    if field.is_array:
        function = "read_nullable_array" if is_optional(field) else "read_array"
        arguments = f"reader, {target}, {compact}" + (f", {null}" if is_optional(field) else "")
        return [f"{function}({arguments}, {min_element_size(field, message)}, "
                f"[&]({element_type(field, message)}& element) {{ {read_element(message, field)} }});"]
    if field.base == "records":
        return [f"{target} = reader.records({compact}, {null});"]
    if field.is_struct:
        if not is_optional(field):
            return [f"read(reader, {target}, version);"]
        # Kafka marks a null struct with a signed byte, or with a varint in a tagged field.
        is_present = "reader.is_struct_present()" if field.tag is None else "reader.unsigned_varint() > 0"
        return [f"if ({is_present}) read(reader, *({target} = {element_type(field, message)}{{}}), version);",
                f"else {target}.reset();"]
    if field.base in ("string", "bytes"):
        if is_optional(field):
            return [f"{target} = reader.nullable_{field.base}({compact}, {null});"]
        return [f"{target} = reader.{field.base}({compact});"]
    return [f"{target} = {READ_SCALAR[field.base]};"]


def read_element(message: Message, field: Field) -> str:
    if field.is_struct:
        return "read(reader, element, version);"
    if field.base in ("string", "bytes"):
        return f"element = reader.{field.base}({flexible(message, field)});"
    return f"element = {READ_SCALAR[field.base]};"


# --- writing

def write_body(message: Message, fields: list[Field]) -> list[str]:
    lines = []
    for field in fields:
        if field.tag is None:
            lines += guarded(in_versions(field.versions, message.versions), write_field(message, field))
    if message.first_flexible == NEVER_FLEXIBLE:
        return lines
    tagged = [field for field in fields if field.tag is not None]
    is_flexible = flexible(message)
    condition = "" if is_flexible == "true" else is_flexible
    if not tagged:
        return lines + guarded(condition, ["writer.unknown_tagged_fields(message.unknown_tagged_fields);"])
    block = ["TaggedFieldMerge tagged(writer, message.unknown_tagged_fields);"]
    for field in tagged:
        block.append(f"const bool has_{field.cpp_name} = {tagged_write_condition(message, field)};")
    count = " + ".join(f"has_{field.cpp_name}" for field in tagged)
    block.append(f"tagged.begin({count});")
    for field in tagged:
        block += [f"if (has_{field.cpp_name}) {{", f"  const auto start = tagged.begin_field({field.tag});",
                  *(f"  {line}" for line in write_field(message, field)), "  tagged.end_field(start);", "}"]
    block.append("tagged.finish();")
    return lines + guarded(condition, block)


def tagged_write_condition(message: Message, field: Field) -> str:
    """Returns the C++ condition for writing a tagged field, which is omitted if it has its default value."""
    versions = in_versions(field.versions, Versions(max(message.versions.low, message.first_flexible),
                                                    message.versions.high))
    value = f"message.{field.cpp_name}"
    if field.default == "null":
        differs = f"{value}.has_value()"
    elif field.base == "records":
        differs = f"!{value}.is_null"
    elif is_optional(field) or field.is_struct and not field.is_array or field.base == "uuid" and not field.is_array:
        differs = f"!({value} == {cpp_type(field, message).removeprefix('std::optional<').removesuffix('>') if is_optional(field) else cpp_type(field, message)}{{}})"
    elif field.is_array or field.base in ("string", "bytes"):
        differs = f"!{value}.empty()"
    else:
        differs = f"{value} != {field.default or zero(field)}"
    return f"{versions} && {differs}" if versions else differs


def write_field(message: Message, field: Field) -> list[str]:
    value = f"message.{field.cpp_name}"
    compact = flexible(message, field)
    null = nullable(field)
    if field.is_array:
        function = "write_nullable_array" if is_optional(field) else "write_array"
        arguments = f"writer, {value}, {compact}" + (f", {null}" if is_optional(field) else "")
        return [f"{function}({arguments}, [&](const {element_type(field, message)}& element) "
                f"{{ {write_element(message, field)} }});"]
    if field.base == "records":
        return [f"writer.records({value}, {compact}, {null});"]
    if field.is_struct:
        if not is_optional(field):
            return [f"write(writer, {value}, version);"]
        presence = f"writer.struct_presence({value}.has_value());" if field.tag is None else (
            f"writer.unsigned_varint({value}.has_value() ? 1 : 0);")
        return [presence, f"if ({value}) write(writer, *{value}, version);"]
    if field.base in ("string", "bytes"):
        method = "truncated_string" if field.cpp_name.endswith(("error_message", "status_detail")) else field.base
        if is_optional(field):
            return [f"writer.nullable_{method}({value}, {compact}, {null});"]
        return [f"writer.{method}({value}, {compact});"]
    return [WRITE_SCALAR[field.base].format(value) + ";"]


def write_element(message: Message, field: Field) -> str:
    if field.is_struct:
        return "write(writer, element, version);"
    if field.base in ("string", "bytes"):
        return f"writer.{field.base}(element, {flexible(message, field)});"
    return WRITE_SCALAR[field.base].format("element") + ";"
