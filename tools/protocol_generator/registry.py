"""Generates a registry of message types, for lookup by name or number."""

from .cpp import PREAMBLE
from .notation import Message

KINDS = {"request": "request", "response": "response", "header": "header", "data": "data", "metadata": "metadata",
         "coordinator-key": "coordinator_key", "coordinator-value": "coordinator_value"}


def source(function: str, messages: list[Message]) -> str:
    lines = [PREAMBLE, '#include "protocol/json/message_types.h"', "", "#include <array>", "", "namespace moldau::protocol {", ""]
    lines += [f"extern const MessageType {message.file_stem}_type;" for message in messages]
    lines += ["", f"std::span<const ListedMessageType> {function}() {{",
              f"  static const std::array<ListedMessageType, {len(messages)}> all = {{{{"]
    for message in messages:
        key = message.key if message.key is not None else -1
        lines.append(f'      {{"{message.group}", MessageKind::{KINDS[message.kind]}, {key}, '
                     f"&{message.file_stem}_type}},")
    lines += ["  }};", "  return all;", "}", "", "}  // namespace moldau::protocol", ""]
    return "\n".join(lines)
