"""confluent-kafka, the Python binding of librdkafka."""
import contextlib

import confluent_kafka as kafka

NAMES = dir(kafka)


def config(s, more):
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": s["user"],
             "sasl.password": s["password"]} if "user" in s else {}
    settings = {"bootstrap.servers": s["bootstrap"], "client.id": s.get("client_id"), **login, **more}
    return {name: value for name, value in settings.items() if value is not None}


def new_sender(s):
    timeouts = {"socket.timeout.ms": s["timeout_ms"], "request.timeout.ms": s["timeout_ms"] // 2} if "timeout_ms" in s else {}
    producer = kafka.Producer(config(s, {"compression.type": s.get("codec"), "transactional.id": s.get("transactional_id"),
                                         "enable.idempotence": s.get("idempotent"), **timeouts}))
    if "transactional_id" in s:
        producer.init_transactions()

    def send(value):
        errors = []
        if "transactional_id" in s:
            producer.begin_transaction()
        producer.produce(s["topic"], value, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        if errors[0]:
            raise kafka.KafkaException(errors[0])
        if "transactional_id" in s:
            producer.commit_transaction()
    return send


def read(s):
    consumer = kafka.Consumer(config(s, {"group.id": "unused", "enable.auto.commit": False, "isolation.level": "read_committed"}))
    with contextlib.closing(consumer):
        consumer.assign([kafka.TopicPartition(s["topic"], 0, 0)])
        while True:
            yield consumer.poll().value()


def share(s):
    """Acquires a record and accepts it."""
    with contextlib.closing(kafka.ShareConsumer(config(s, {"group.id": "confluent-kafka", "share.acknowledgement.mode": "explicit"}))) as consumer:
        consumer.subscribe([s["topic"]])
        while not (messages := consumer.poll(1)):
            pass
        consumer.acknowledge(messages[0], kafka.AcknowledgeType.ACCEPT)
        consumer.commit_sync()
        return [messages[0].value().decode(), *kafka.AcknowledgeType.__members__]


def follow(s):
    with contextlib.closing(kafka.Consumer(config(s, {"group.id": s["topic"]}))) as consumer:
        consumer.subscribe([s["topic"]])
        while True:
            yield consumer.poll().value()
