"""aiokafka. Its event loop runs in a thread, so that its background tasks continue between commands."""
import asyncio
import threading

import aiokafka
from python_options import options

NAMES = dir(aiokafka)
loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever, daemon=True).start()


def wait(coroutine):
    return asyncio.run_coroutine_threadsafe(coroutine, loop).result()


async def start(kind, *topics, **arguments):
    client = kind(*topics, **arguments)
    await client.start()
    return client


def new_sender(s):
    producer = wait(start(aiokafka.AIOKafkaProducer, **options(s), compression_type=s.get("codec"), transactional_id=s.get("transactional_id"),
                          enable_idempotence=s.get("idempotent", False)))

    def send(value):
        if "transactional_id" in s:
            wait(producer.begin_transaction())
        wait(producer.send_and_wait(s["topic"], value))
        if "transactional_id" in s:
            wait(producer.commit_transaction())
    return send


def read(s):
    consumer = wait(start(aiokafka.AIOKafkaConsumer, s["topic"], **options(s), isolation_level="read_committed", auto_offset_reset="earliest"))
    try:
        while True:
            yield wait(consumer.getone()).value
    finally:
        wait(consumer.stop())


def follow(s):
    consumer = wait(start(aiokafka.AIOKafkaConsumer, s["topic"], **options(s), group_id=s["topic"]))
    try:
        while True:
            yield wait(consumer.getone()).value
    finally:
        wait(consumer.stop())
