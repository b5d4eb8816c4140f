"""Reads one `.message` file into a Message. See docs/internals/protocol-notation.md for the notation."""

import re
from dataclasses import dataclass, field
from pathlib import Path

NEVER_FLEXIBLE = 32767
INTEGERS = {"int8": 1, "int16": 2, "uint16": 2, "int32": 4, "uint32": 4, "int64": 8}
SCALARS = INTEGERS | {"bool": 1, "errorCode": 2, "float64": 8, "uuid": 16}
VARIABLE = {"string", "bytes", "records"}
KINDS = {"request", "response", "header", "data", "metadata", "coordinator-key", "coordinator-value"}
CPP_KEYWORDS = {"default", "operator", "new", "delete", "class", "struct", "public", "private", "enum", "namespace"}


class SchemaError(Exception):
    pass


@dataclass(frozen=True)
class Versions:
    low: int
    high: int

    def __contains__(self, version: int) -> bool:
        return self.low <= version <= self.high

    def intersect(self, other: "Versions") -> "Versions":
        return Versions(max(self.low, other.low), min(self.high, other.high))


@dataclass
class Field:
    name: str  # camelCase, as in the schema and in JSON
    base: str  # a scalar, string, bytes, records, or the name of a struct
    is_array: bool
    nullable: Versions | None
    versions: Versions
    tag: int | None
    is_plain: bool  # uses the non-compact encoding even in flexible versions
    default: str | None

    @property
    def cpp_name(self) -> str:
        name = snake_case(self.name)
        return name + "_" if name in CPP_KEYWORDS else name

    @property
    def is_struct(self) -> bool:
        return self.base not in SCALARS and self.base not in VARIABLE


@dataclass
class Struct:
    name: str
    versions: Versions
    fields: list[Field] = field(default_factory=list)


@dataclass
class Message:
    path: Path
    group: str
    kind: str
    name: str
    key: int | None
    versions: Versions
    first_flexible: int
    fields: list[Field] = field(default_factory=list)
    structs: dict[str, Struct] = field(default_factory=dict)  # in dependency order

    @property
    def file_stem(self) -> str:
        return snake_case(self.name)

    def is_flexible(self, version: int) -> bool:
        return version >= self.first_flexible


def snake_case(name: str) -> str:
    name = name.replace("KRaft", "Kraft").replace("kRaft", "kraft").replace("2Pc", "_2pc")
    return re.sub(r"(?<=[a-z0-9])([A-Z])", r"_\1", name).lower()


def parse_versions(text: str, outer: Versions) -> Versions:
    match = re.fullmatch(r"(\d+)(\+|-(\d+))?", text)
    if not match:
        raise SchemaError(f"invalid version range: {text}")
    low = int(match[1])
    high = outer.high if match[2] == "+" else int(match[3]) if match[3] else low
    if not (outer.low <= low <= high <= outer.high):
        raise SchemaError(f"versions {text} are outside {outer.low}-{outer.high}")
    return Versions(low, high)


def parse_type(text: str, versions: Versions) -> tuple[str, bool, Versions | None]:
    match = re.fullmatch(r"(\[)?(\w+)(?(1)\])(\?([\d+-]*))?", text)
    if not match:
        raise SchemaError(f"invalid type: {text}")
    nullable = None
    if match[3]:
        nullable = parse_versions(match[4], versions) if match[4] else versions
    return match[2], bool(match[1]), nullable


def parse_field(line: str, outer: Versions) -> Field:
    tokens = line.split()
    default = None
    if "=" in tokens:
        index = tokens.index("=")
        if len(tokens) != index + 2:
            raise SchemaError("expected exactly one value after =")
        default = tokens[index + 1]
        tokens = tokens[:index]
    if len(tokens) < 2:
        raise SchemaError("a field needs a name and a type")
    name, type_text, rest = tokens[0], tokens[1], tokens[2:]
    versions = outer
    if rest and rest[0][0].isdigit():
        versions = parse_versions(rest.pop(0), outer)
    tag = None
    is_plain = False
    while rest:
        token = rest.pop(0)
        if token == "tag" and rest:
            tag = int(rest.pop(0))
        elif token == "plain":
            is_plain = True
        else:
            raise SchemaError(f"unknown attribute: {token}")
    base, is_array, nullable = parse_type(type_text, versions)
    return Field(name, base, is_array, nullable, versions, tag, is_plain, default)


def parse_first_line(path: Path, line: str) -> Message:
    tokens = line.split()
    if len(tokens) < 4 or tokens[0] not in KINDS or len(tokens) % 2:
        raise SchemaError("the first line must be: KIND NAME [key|type N] versions RANGE [flexible N+]")
    attributes = dict(zip(tokens[2::2], tokens[3::2]))
    versions = parse_versions(attributes["versions"], Versions(0, NEVER_FLEXIBLE))
    flexible = int(attributes["flexible"].rstrip("+")) if "flexible" in attributes else NEVER_FLEXIBLE
    key = attributes.get("key", attributes.get("type"))
    return Message(path, path.parent.name, tokens[0], tokens[1], None if key is None else int(key), versions, flexible)


def parse_message(path: Path) -> Message:
    lines = path.read_text().splitlines()
    number = 0
    try:
        message = parse_first_line(path, lines[0])
        # One entry per nesting level: its indentation, its field list, and the versions in which its fields can exist.
        stack = [(0, message.fields, message.versions)]
        declared: list[Struct] = []
        previous: Field | None = None
        for number, line in enumerate(lines[1:], start=1):
            text = line.split("#")[0].rstrip()
            if not text:
                continue
            indent = len(text) - len(text.lstrip())
            if text.startswith("struct "):
                struct = Struct(text.split()[1], message.versions)
                declared.append(struct)
                stack = [(2, struct.fields, message.versions)]
                previous = None
                continue
            if indent > stack[-1][0]:
                if previous is None or not previous.is_struct:
                    raise SchemaError("unexpected indent: the previous field is not a struct")
                struct = Struct(previous.base, previous.versions)
                declared.append(struct)
                stack.append((indent, struct.fields, previous.versions))
            while indent < stack[-1][0]:
                stack.pop()
            if indent != stack[-1][0]:
                raise SchemaError("inconsistent indentation")
            previous = parse_field(text, stack[-1][2])
            stack[-1][1].append(previous)
        number = 0
        message.structs = in_dependency_order(message, {struct.name: struct for struct in declared})
        check(message)
        return message
    except (SchemaError, KeyError, ValueError) as error:
        raise SchemaError(f"{path}:{number + 1}: {error}") from error


def in_dependency_order(message: Message, structs: dict[str, Struct]) -> dict[str, Struct]:
    ordered: dict[str, Struct] = {}

    def visit(fields: list[Field], ancestors: tuple[str, ...]) -> None:
        for member in fields:
            if member.is_struct and member.base not in ordered:
                if member.base not in structs:
                    raise SchemaError(f"unknown struct {member.base}")
                if member.base in ancestors:
                    raise SchemaError(f"{member.base} contains itself")
                visit(structs[member.base].fields, ancestors + (member.base,))
                ordered[member.base] = structs[member.base]

    visit(message.fields, ())
    return ordered


def check(message: Message) -> None:
    for fields in [message.fields, *(struct.fields for struct in message.structs.values())]:
        tags = [member.tag for member in fields if member.tag is not None]
        if tags != sorted(set(tags)):
            fields.sort(key=lambda member: (member.tag is not None, member.tag))
        for member in fields:
            if member.tag is not None and not message.is_flexible(member.versions.low):
                raise SchemaError(f"{member.name} is tagged in a version that is not flexible")
            if member.default == "null" and member.nullable is None:
                raise SchemaError(f"{member.name} defaults to null but is not nullable")
