"""Test clients with a common interface: produce() and consume() (see tests/programs/clients/README.md)."""
import base64
import json
import pathlib
import subprocess
import time

from tests.harness.checks import TIMEOUT

BUILT = pathlib.Path(__file__).resolve().parents[2] / "build" / "clients"
NODE_PROGRAM = BUILT / "node" / "client.js"
ALL_CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


class Record:
    """A record that a client writes or has read. Keys and values are bytes or None."""

    def __init__(self, key, value, headers=(), partition=None, timestamp=None, offset=None):
        self.key, self.value, self.headers = key, value, [tuple(h) for h in headers]
        self.partition, self.timestamp, self.offset = partition, timestamp, offset

    def content(self):
        return self.key, self.value, tuple(sorted(self.headers, key=repr))

    def to_json(self):
        return json.dumps({"p": self.partition, "t": self.timestamp, "k": b64(self.key), "v": b64(self.value),
                           "h": [[name, b64(value)] for name, value in self.headers]})

    @staticmethod
    def from_json(line):
        n = json.loads(line)
        return Record(unb64(n["k"]), unb64(n["v"]), [(name, unb64(value)) for name, value in n["h"]], n["p"], n["t"], n["o"])


def b64(data):
    return None if data is None else base64.b64encode(data).decode()


def unb64(text):
    return None if text is None else base64.b64decode(text)


class Security:
    """A client's security protocol and credentials. Certificates are PEM files; SASL is used only if a mechanism is
    set.
    """

    def __init__(self, protocol="PLAINTEXT", ca=None, certificate=None, key=None, mechanism=None, username=None, password=None):
        self.protocol, self.ca, self.certificate, self.key = protocol, ca, certificate, key
        self.mechanism, self.username, self.password = mechanism, username, password

    def to_json(self):
        """Returns the settings for client programs in other languages."""
        return {name: str(value) for name, value in vars(self).items() if value is not None}

    def for_java(self):
        settings = {"security.protocol": self.protocol}
        if self.ca:
            settings |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(self.ca)}
        if self.certificate:
            settings |= {"ssl.keystore.type": "PEM", "ssl.keystore.certificate.chain": pathlib.Path(self.certificate).read_text(),
                         "ssl.keystore.key": pathlib.Path(self.key).read_text()}
        if self.mechanism:
            module = "plain.Plain" if self.mechanism == "PLAIN" else "scram.Scram"
            settings |= {"sasl.mechanism": self.mechanism,
                         "sasl.jaas.config": f"org.apache.kafka.common.security.{module}LoginModule required "
                                             f'username="{self.username}" password="{self.password}";'}
        return settings

    def for_librdkafka(self):
        settings = {"security.protocol": self.protocol, "ssl.ca.location": self.ca, "ssl.certificate.location": self.certificate,
                    "ssl.key.location": self.key, "sasl.mechanism": self.mechanism, "sasl.username": self.username,
                    "sasl.password": self.password}
        return {name: str(value) for name, value in settings.items() if value is not None}

    def for_kafka_python(self):
        settings = {"security_protocol": self.protocol, "ssl_cafile": self.ca, "ssl_certfile": self.certificate, "ssl_keyfile": self.key,
                    "sasl_mechanism": self.mechanism, "sasl_plain_username": self.username, "sasl_plain_password": self.password}
        return {name: str(value) for name, value in settings.items() if value is not None}


NO_SECURITY = Security()


class Program:
    """A client in another language. Each call starts a process."""

    def __init__(self, name, command, codecs=ALL_CODECS, idempotent=True, security=NO_SECURITY):
        self.name, self.command, self.codecs, self.idempotent = name, command, codecs, idempotent
        self.security = security

    def call(self, verb, options, stdin=""):
        options = options | {"security": self.security.to_json()}
        result = subprocess.run([*self.command, verb, json.dumps(options)], input=stdin, capture_output=True, text=True, timeout=TIMEOUT)
        if result.returncode:
            raise AssertionError(f"{self.name} {verb} {json.dumps(options)} failed:\n{result.stdout[-500:]}\n{result.stderr[-2000:]}")
        return result.stdout.splitlines()

    def produce(self, bootstrap, topic, records, codec="none", acks="all", idempotent=False):
        lines = self.call("produce", {"bootstrap": bootstrap, "topic": topic, "codec": codec, "acks": acks, "idempotent": idempotent},
                          "".join(r.to_json() + "\n" for r in records))
        return [(n["p"], n.get("o")) for n in map(json.loads, lines)]

    def consume(self, bootstrap, topic, count, group=None):
        lines = self.call("consume", {"bootstrap": bootstrap, "topic": topic, "count": count, "group": group})
        return [Record.from_json(line) for line in lines]


class Java(Program):
    def __init__(self, tools, security=NO_SECURITY):
        super().__init__("java", None, security=security)
        self.tools = tools

    def call(self, verb, options, stdin=""):
        options = options | {"settings": self.security.for_java()}
        return self.tools.run("JavaClient", verb, json.dumps(options), stdin=stdin).ok().splitlines()


class Librdkafka:
    name = "librdkafka"
    codecs = ALL_CODECS
    idempotent = True

    def __init__(self, security=NO_SECURITY, partitioner="murmur2_random"):
        self.security = security
        self.partitioner = partitioner  # the default matches the other clients

    def produce(self, bootstrap, topic, records, codec="none", acks="all", idempotent=False):
        from confluent_kafka import Producer
        producer = Producer({"bootstrap.servers": bootstrap, "compression.type": codec, "acks": acks, "enable.idempotence": idempotent,
                             "linger.ms": 20, "partitioner": self.partitioner, "message.max.bytes": 20_000_000,
                             **self.security.for_librdkafka()})
        results = [None] * len(records)

        def delivered(index):
            def callback(error, message):
                results[index] = error or (message.partition(), message.offset())
            return callback

        for index, r in enumerate(records):
            options_for_record = {} if r.partition is None else {"partition": r.partition}
            if r.timestamp is not None:
                options_for_record["timestamp"] = r.timestamp
            producer.produce(topic, key=r.key, value=r.value, headers=list(r.headers), on_delivery=delivered(index), **options_for_record)
            producer.poll(0)
        producer.flush(TIMEOUT)
        failures = [a for a in results if not isinstance(a, tuple)]
        if failures:
            raise AssertionError(f"librdkafka could not produce {len(failures)} of {len(records)} records: {failures[0]}")
        return results

    def consume(self, bootstrap, topic, count, group=None):
        from confluent_kafka import Consumer, TopicPartition
        consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group or "unused", "auto.offset.reset": "earliest",
                             "enable.auto.commit": False, **self.security.for_librdkafka()})
        if group:
            consumer.subscribe([topic])
        else:
            partitions = consumer.list_topics(topic, timeout=TIMEOUT).topics[topic].partitions
            consumer.assign([TopicPartition(topic, p, 0) for p in partitions])
        received = []
        deadline = time.monotonic() + TIMEOUT
        while len(received) < count and time.monotonic() < deadline:
            message = consumer.poll(0.2)
            if message is None:
                continue
            if message.error():
                raise AssertionError(f"librdkafka consumer: {message.error()}")
            received.append(Record(message.key(), message.value(), message.headers() or [], message.partition(), message.timestamp()[1],
                                   message.offset()))
        if group:
            consumer.commit(asynchronous=False)
        consumer.close()
        return received


class KafkaPython:
    name = "kafka-python"
    codecs = ALL_CODECS
    idempotent = True

    def __init__(self, security=NO_SECURITY):
        self.security = security

    def produce(self, bootstrap, topic, records, codec="none", acks="all", idempotent=False):
        from kafka import KafkaProducer
        producer = KafkaProducer(bootstrap_servers=bootstrap, compression_type=None if codec == "none" else codec,
                                 acks=acks if acks == "all" else int(acks), enable_idempotence=idempotent, linger_ms=20,
                                 max_request_size=20_000_000, **self.security.for_kafka_python())
        sent = [producer.send(topic, key=r.key, value=r.value, headers=list(r.headers), partition=r.partition, timestamp_ms=r.timestamp)
                for r in records]
        producer.flush(TIMEOUT)
        results = [f.get(timeout=TIMEOUT) for f in sent]
        producer.close(TIMEOUT)
        return [(a.partition, a.offset) for a in results]

    def consume(self, bootstrap, topic, count, group=None):
        from kafka import KafkaConsumer, TopicPartition
        consumer = KafkaConsumer(bootstrap_servers=bootstrap, group_id=group, auto_offset_reset="earliest", enable_auto_commit=False,
                                 **self.security.for_kafka_python())
        if group:
            consumer.subscribe([topic])
        else:
            consumer.assign([TopicPartition(topic, p) for p in consumer.partitions_for_topic(topic)])
        received = []
        deadline = time.monotonic() + TIMEOUT
        while len(received) < count and time.monotonic() < deadline:
            # Use one long poll: a kafka-python 3.0 member has been seen to hang here, with no assignment or heartbeats.
            for batch in consumer.poll(TIMEOUT * 1000, max_records=count - len(received)).values():
                received += [Record(r.key, r.value, r.headers, r.partition, r.timestamp, r.offset) for r in batch]
        if group:
            consumer.commit()
        consumer.close()
        return received


def all_clients(tools, security=NO_SECURITY):
    return [Librdkafka(security), Java(tools, security), KafkaPython(security),
            Program("franz-go", [str(BUILT / "franz-go")], security=security),
            Program("kafkajs", ["node", str(NODE_PROGRAM)], codecs=("none", "gzip", "snappy"), security=security)]
