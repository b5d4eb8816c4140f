"""Values for the schemas in tests/data/schemas, and the JSON that Moldau must show for them and accept."""
import datetime
import decimal
import uuid

from tests.harness.node import DATA

SCHEMAS = DATA / "schemas"
FILES = {"avro": SCHEMAS / "order.avsc", "protobuf": SCHEMAS / "order.proto", "json": SCHEMAS / "order.json"}
FORMATS = list(FILES)
KEY = "order-1"

ORDERS = {
    "avro": {
        "id": 9007199254740993, "customer": 'Zoë "Z"', "status": "PAID", "total": "-12.34", "day": "2026-12-26", "opens": "12:30:00.123",
        "placed": "2026-12-26T12:30:00.123Z", "paid": "2026-12-26T12:30:00.123456Z", "token": "123e4567-e89b-12d3-a456-426614174000",
        "digest": "/wA=", "photo": "ABv+", "weight": 0.1, "is_gift": True, "note": None, "contact": {"string": "zoe@example.org"},
        "address": {"city": "Praha"}, "items": [{"name": "fig", "pieces": 3}, {"name": "pear", "pieces": -1}], "tags": {"discount": 0.25}},
    "protobuf": {
        "id": "12345678901234567890", "customer": 'Zoë "Z"', "total": {"cents": "-1234", "currency": "EUR"},
        "placed_at": "2026-12-26T12:30:00.123Z", "valid_for": "90.500s", "rating": 0, "photo": "ABv+", "weight": 0.1, "is_gift": False,
        "email": "zoe@example.org", "changes": [1, -2], "tags": {"discount": 0.25},
        "items": [{"name": "fig", "pieces": 3}, {"name": "", "pieces": 0}]},
    "json": {"id": 12345678901234567890, "customer": 'Zoë "Z"', "address": {"city": "Praha"}},
}

# The other Protobuf messages: a value, and the message indexes that select the type.
MESSAGES = {
    "shop.Refund": ({"reason": "late"}, "0202"),
    "shop.Refund.Line": ({"cents": "-5"}, "040200"),
    "shop.Order.Item": ({"name": "fig", "pieces": 3}, "040002"),
}

PLACED = datetime.datetime(2026, 12, 26, 12, 30, 0, 123_000, datetime.UTC)
TOKEN = uuid.UUID(ORDERS["avro"]["token"])
# Python's version of the samples in tests/programs/serializers.
AVRO_SAMPLES = {"key": KEY, "order": ORDERS["avro"] | {
    "total": decimal.Decimal("-12.34"), "day": PLACED.date(), "opens": PLACED.time(), "placed": PLACED,
    "paid": PLACED.replace(microsecond=123_456), "token": TOKEN, "digest": b"\xff\0", "photo": b"\0\x1b\xfe",
    "weight": 0.10000000149011612, "contact": "zoe@example.org"}}

# What a serializer takes for an order, and a deserializer returns.
ORDER_DATA = ORDERS | {"avro": "order"}
