"""The serializers and deserializers of three languages, with one interface (tests/programs/serializers/README.md)."""
import json
import os
import subprocess

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from tests.clients.schemas.samples import AVRO_SAMPLES, FILES, SCHEMAS
from tests.harness.checks import TIMEOUT, check
from tests.harness.clients import b64, unb64


def registry_client(url):
    return SchemaRegistryClient({"url": url, "timeout": TIMEOUT})


def context(topic, is_key=False):
    return SerializationContext(topic, MessageField.KEY if is_key else MessageField.VALUE, [])


class Python:
    """confluent-kafka."""

    def __init__(self, descriptors):
        self.pool = descriptor_pool.DescriptorPool()
        for file in descriptor_pb2.FileDescriptorSet.FromString(descriptors.read_bytes()).file:
            self.pool.Add(file)

    def message_class(self, name):
        return message_factory.GetMessageClass(self.pool.FindMessageTypeByName(name))

    def serialize(self, url, topic, format, data, *, type="shop.Order", is_key=False, settings=None):
        """Registers the schema. Returns the bytes and the headers."""
        client = registry_client(url)

        def order_schema(name, file):
            subject, schema_type = f"python/{file}", format.upper()
            client.register_schema(subject, Schema((SCHEMAS / file).read_text(), schema_type))
            return Schema(FILES[format].read_text(), schema_type, [SchemaReference(name, subject, 1)])

        if format == "avro":
            schema = '"string"' if data == "key" else order_schema("shop.Address", "Address.avsc")
            serializer, data = AvroSerializer(client, schema, conf=settings), AVRO_SAMPLES[data]
        elif format == "json":
            serializer = JSONSerializer(order_schema("address.json", "address.json"), client, conf=settings)
        else:
            serializer = ProtobufSerializer(self.message_class(type), client, settings)
            data = json_format.ParseDict(data, self.message_class(type)())
        target = context(topic, is_key)
        return serializer(data, target), dict(target.headers)

    def deserialize(self, url, topic, format, payload, *, type="shop.Order", is_key=False):
        client, source = registry_client(url), context(topic, is_key)
        if format == "json":
            return JSONDeserializer(None, schema_registry_client=client)(payload, source)
        if format == "avro":
            value = AvroDeserializer(client)(payload, source)
            return next((name for name, sample in AVRO_SAMPLES.items() if sample == value), repr(value))
        message = ProtobufDeserializer(self.message_class(type))(payload, source)
        return json_format.MessageToDict(message, preserving_proto_field_name=True, always_print_fields_with_no_presence=True)


class Program:
    """A program from tests/programs/serializers, which starts on first use."""

    def __init__(self, descriptors, command):
        self.descriptors, self.command, self.process = descriptors, command, None
        self.environment = dict(os.environ)  # copied before kill_on_exit() tags the environment

    def call(self, url, topic, format, *, type="shop.Order", is_key=False, settings=None, **fields):
        if not self.process or self.process.poll() is not None:
            self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8",
                                            env=self.environment)
        request = {"registry": url, "topic": topic, "format": format, "type": type, "is_key": is_key, "directory": str(SCHEMAS),
                   "descriptors": str(self.descriptors), "settings": settings or {}, "timeout": TIMEOUT, **fields}
        print(json.dumps(request), file=self.process.stdin, flush=True)
        response = json.loads(self.process.stdout.readline())
        check("error" not in response, f"the request {request} failed:\n{response.get('error')}")
        return response

    def serialize(self, url, topic, format, data, **options):
        response = self.call(url, topic, format, data=data, **options)
        return unb64(response["bytes"]), {name: unb64(value) for name, value in response["headers"].items()}

    def deserialize(self, url, topic, format, payload, **options):
        return self.call(url, topic, format, bytes=b64(payload), **options)["data"]

    def close(self):
        if self.process:
            self.process.kill()
            self.process.wait()
