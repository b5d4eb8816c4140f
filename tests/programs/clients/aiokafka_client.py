"""Command-line wrapper for aiokafka, with the same two commands as the other test clients: see README.md.

All settings are aiokafka's defaults.
"""
import asyncio
import base64
import json
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer


async def produce(options):
    async with AIOKafkaProducer(bootstrap_servers=options["bootstrap"]) as producer:
        for line in sys.stdin:
            key, value = (base64.b64decode(json.loads(line)[part]) for part in "kv")
            metadata = await producer.send_and_wait(options["topic"], value, key)
            print(json.dumps({"p": metadata.partition, "o": metadata.offset}))


async def consume(options):
    async with AIOKafkaConsumer(options["topic"], bootstrap_servers=options["bootstrap"], group_id=options["group"],
                                auto_offset_reset="earliest", enable_auto_commit=False) as consumer:
        for _ in range(options["count"]):
            r = await asyncio.wait_for(consumer.getone(), 120)
            print(json.dumps({"p": r.partition, "o": r.offset, "t": r.timestamp, "k": base64.b64encode(r.key).decode(),
                              "v": base64.b64encode(r.value).decode(), "h": []}))
        await consumer.commit()


asyncio.run({"produce": produce, "consume": consume}[sys.argv[1]](json.loads(sys.argv[2])))
