#!/usr/bin/env python3
"""Lost acknowledgments: acknowledged payments can be lost, because unclean leader election is enabled and the
producer uses acks=1.

usage: lost_acknowledgments.py BOOTSTRAP [cured]      cured: no unclean leader election, and acks=all
"""
import sys
import time

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

from kafka_topic import create_topic

bootstrap, is_fixed = sys.argv[1], "cured" in sys.argv[2:]
create_topic(bootstrap, "payments", partitions=2)
change = ConfigEntry("unclean.leader.election.enable", str(not is_fixed).lower(), incremental_operation=AlterConfigOpType.SET)
payments = ConfigResource(ConfigResource.Type.TOPIC, "payments", incremental_configs=[change])
admin = AdminClient({"bootstrap.servers": bootstrap})
for future in admin.incremental_alter_configs([payments]).values():
    future.result()
producer = Producer({"bootstrap.servers": bootstrap, **({"enable.idempotence": True} if is_fixed else {"acks": 1})})
while True:
    producer.produce("payments", value="10 crowns")
    producer.poll(0)
    time.sleep(0.1)
