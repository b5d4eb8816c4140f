"""Prints orders with FastStream: faststream_orders.py BOOTSTRAP [ISOLATION_LEVEL]."""
import asyncio
import sys

from faststream import FastStream
from faststream.kafka import KafkaBroker

bootstrap, *isolation = sys.argv[1:]
broker = KafkaBroker(bootstrap)


@broker.subscriber("orders", group_id="shop", auto_offset_reset="earliest",
                   **({"isolation_level": isolation[0]} if isolation else {}))
async def show(order: str):
    print(order, flush=True)


asyncio.run(FastStream(broker).run())
