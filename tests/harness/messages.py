"""Encodes any request and decodes any response using the definitions in schema/. Messages are dicts keyed by field
name.
"""
import functools
import re
import struct

from tests.harness import raw
from tests.harness.node import ROOT
from tools.protocol_generator.notation import parse_message, snake_case

FORMATS = {"int8": ">b", "int16": ">h", "uint16": ">H", "int32": ">i", "uint32": ">I", "int64": ">q", "bool": ">?",
           "errorCode": ">h", "float64": ">d", "uuid": "16s"}
ERROR_NAMES = {int(code): name.upper()
               for code, name in re.findall(r"^ *(-?\d+) +(\w+)", (ROOT / "schema" / "errors.table").read_text(), re.M)}
API_NAMES = {int(key): name for key, name in re.findall(r"^ *(\d+) +(\w+)", (ROOT / "schema" / "apis.table").read_text(), re.M)}


@functools.cache
def schema_of(api, kind):
    """Returns the notation.Message of an API's "request" or "response"."""
    return parse_message(ROOT / "schema" / "common" / f"{snake_case(api)}_{kind}.message")


def default_of(field):
    if field.default == "null":
        return None
    if field.is_array or field.is_struct:
        return [] if field.is_array else {}
    if field.base == "bool":
        return field.default == "true"
    if field.base == "string":
        return (field.default or "").strip('"')
    return {"uuid": bytes(16), "bytes": b"", "records": b""}.get(field.base, int(field.default or "0", 0))


def unsigned_varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + unsigned_varint(number >> 7)


class Codec:
    def __init__(self, api, kind, version):
        self.message, self.version = schema_of(api, kind), version
        self.is_flexible = self.message.is_flexible(version)

    def fields(self, name=None):
        """Returns this version's fields of the struct `name`, or of the message."""
        return [f for f in (self.message.structs[name] if name else self.message).fields if self.version in f.versions]

    def is_nullable(self, field):
        return field.nullable is not None and self.version in field.nullable

    def length_format(self, field, is_array):
        """Returns the struct format of a length prefix, or None for a varint."""
        return None if self.is_flexible and not field.is_plain else ">h" if field.base == "string" and not is_array else ">i"


class Encoder(Codec):
    def struct(self, value, name=None):
        fields = self.fields(name)
        data = b"".join(self.field(f, value.get(f.name, default_of(f))) for f in fields if f.tag is None)
        tagged = [(f.tag, self.field(f, value[f.name])) for f in fields if f.tag is not None and f.name in value]
        if self.is_flexible:
            data += unsigned_varint(len(tagged))
        return data + b"".join(unsigned_varint(tag) + unsigned_varint(len(part)) + part for tag, part in tagged)

    def length(self, field, value, is_array=False):
        length, layout = -1 if value is None else len(value), self.length_format(field, is_array)
        return struct.pack(layout, length) if layout else unsigned_varint(length + 1)

    def field(self, field, value):
        if field.is_array:
            return self.length(field, value, True) + b"".join(self.element(field, each) for each in value or ())
        if field.is_struct and self.is_nullable(field):
            return b"\xff" if value is None else b"\1" + self.element(field, value)
        return self.element(field, value)

    def element(self, field, value):
        if field.is_struct:
            return self.struct(value, field.base)
        if field.base in FORMATS:
            return struct.pack(FORMATS[field.base], value)
        data = value.encode() if isinstance(value, str) else value
        return self.length(field, data) + (data or b"")


class Decoder(Codec):
    """Omits fields with default values, and converts error codes to names."""

    def __init__(self, api, version, data):
        super().__init__(api, "response", version)
        self.data, self.position = data, 0

    def take(self, size):
        assert self.position + size <= len(self.data), f"the {self.message.name} is too short"
        self.position += size
        return self.data[self.position - size:self.position]

    def scalar(self, layout):
        return struct.unpack(layout, self.take(struct.calcsize(layout)))[0]

    def varint(self):
        byte = self.take(1)[0]
        return byte if byte < 128 else byte & 127 | self.varint() << 7

    def struct(self, name=None):
        fields = self.fields(name)
        values = [(f, self.field(f)) for f in fields if f.tag is None]
        tagged = {f.tag: f for f in fields}
        for _ in range(self.varint() if self.is_flexible else 0):
            tag, size = self.varint(), self.varint()
            if tag in tagged:
                values.append((tagged[tag], self.field(tagged[tag])))
            else:
                self.take(size)
        return {f.name: ERROR_NAMES[value] if f.base == "errorCode" else value for f, value in values if value != default_of(f)}

    def length(self, field, is_array=False):
        layout = self.length_format(field, is_array)
        return self.scalar(layout) if layout else self.varint() - 1

    def field(self, field):
        if field.is_array:
            count = self.length(field, True)
            return None if count < 0 else [self.element(field) for _ in range(count)]
        if field.is_struct and self.is_nullable(field) and self.scalar(">b") < 0:
            return None
        return self.element(field)

    def element(self, field):
        if field.is_struct:
            return self.struct(field.base)
        if field.base in FORMATS:
            return self.scalar(FORMATS[field.base])
        size = self.length(field)
        return None if size < 0 else self.take(size).decode() if field.base == "string" else self.take(size)


def encode_request(api, version, request, **header):
    """Returns a request frame. Missing fields get their defaults; fields that this version lacks are ignored."""
    encoder = Encoder(api, "request", version)
    return raw.request(encoder.message.key, version, b"\0" * encoder.is_flexible + encoder.struct(request), **header)


def decode_response(api, version, frame):
    """Decodes a response, starting at its header."""
    decoder = Decoder(api, version, frame)
    decoder.take(4 + (decoder.is_flexible and api != "ApiVersions"))  # ApiVersions always uses header v0 (KIP-511)
    response = decoder.struct()
    assert decoder.position == len(frame), f"trailing bytes after the {decoder.message.name}"
    return response


def call(port, api, version, request, **header):
    """Sends a request on a new connection. Returns the response, or None if the node closes the connection."""
    frame = raw.round_trip(port, encode_request(api, version, request, **header))
    return None if frame is None else decode_response(api, version, frame)
