"""Prints orders with Faust: faust_orders.py BOOTSTRAP [PROCESSING_GUARANTEE]."""
import sys

import faust

bootstrap, *guarantee = sys.argv[1:]
app = faust.App("shop", broker=f"kafka://{bootstrap}", topic_partitions=1, topic_replication_factor=1, web_enabled=False,
                processing_guarantee=guarantee[0] if guarantee else "at_least_once")


@app.agent(app.topic("orders", key_serializer="raw", value_type=str, value_serializer="raw"))
async def show(orders):
    async for order in orders:
        print(order, flush=True)


faust.Worker(app, loglevel="WARN", redirect_stdouts=False).execute_from_commandline()
