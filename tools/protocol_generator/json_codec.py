"""Generates the field tables that src/protocol/json uses to convert messages to and from JSON, for test vectors and
`log dump`.
"""

from .codec import tagged_write_condition
from .cpp import PREAMBLE, cpp_type
from .notation import NEVER_FLEXIBLE, Field, Message


def source(messages: list[Message]) -> str:
    lines = [PREAMBLE]
    lines += [f'#include "protocol/messages/{message.file_stem}.h"' for message in messages]
    lines += ['#include "protocol/json/value_type.h"', "", "namespace moldau::protocol {"]
    for message in messages:
        for struct in message.structs.values():
            lines += table(message, struct.fields, f"{message.name}::{struct.name}")
        lines += table(message, message.fields, message.name)
        lines += [f"extern constexpr MessageType {message.file_stem}_type = message_type_of<{message.name}>();"]
    return "\n".join(lines + ["", "}  // namespace moldau::protocol", ""])


def table(message: Message, fields: list[Field], type_name: str) -> list[str]:
    """Generates one struct's field table and value type."""
    rows = [row(message, field, type_name) for field in fields]
    if message.first_flexible != NEVER_FLEXIBLE:
        rows.append(f'{{"_unknownTaggedFields", offsetof({type_name}, unknown_tagged_fields), '
                    f"&value_type<std::vector<TaggedField>>, {type_name.split('::')[0]}::valid_versions}}")
    name = f"{type_name.replace('::', '_')}_fields"
    lines = [""]
    if rows:
        lines += [f"constexpr FieldType {name}[] = {{", *(f"    {entry}," for entry in rows), "};"]
    fields_of = f", .fields = {name}" if rows else ""
    return lines + ["template <>",
                    f"constexpr ValueType value_type<{type_name}>{{.kind = ValueKind::structure{fields_of}}};"]


def row(message: Message, field: Field, type_name: str) -> str:
    text = (f'{{"{field.name}", offsetof({type_name}, {field.cpp_name}), &value_type<{cpp_type(field, message)}>, '
            f"{{{field.versions.low}, {field.versions.high}}}")
    if field.tag is None:
        return text + "}"
    condition = tagged_write_condition(message, field)
    if message.first_flexible > message.versions.low:
        condition = f"version >= {message.first_flexible} && {condition}"
    return (f"{text}, [](const void* untyped, [[maybe_unused]] int16_t version) {{ "
            f"const auto& message = *static_cast<const {type_name}*>(untyped); return {condition}; }}}}")
