#!/usr/bin/env python3
"""Lost acknowledgments: payments may be lost although the broker has confirmed them, because a replica that lacks them may
become leader. The producer waits for the leader only.

usage: lost_acknowledgments.py BOOTSTRAP [cured]      cured: no such leader, and all replicas in sync confirm
"""
import sys
import time

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

from kafka_topic import create_topic

bootstrap, is_cured = sys.argv[1], "cured" in sys.argv[2:]
create_topic(bootstrap, "payments", partitions=2)
change = ConfigEntry("unclean.leader.election.enable", str(not is_cured).lower(), incremental_operation=AlterConfigOpType.SET)
payments = ConfigResource(ConfigResource.Type.TOPIC, "payments", incremental_configs=[change])
admin = AdminClient({"bootstrap.servers": bootstrap})
for altered in admin.incremental_alter_configs([payments]).values():
    altered.result()
producer = Producer({"bootstrap.servers": bootstrap, **({"enable.idempotence": True} if is_cured else {"acks": 1})})
while True:
    producer.produce("payments", value="10 crowns")
    producer.poll(0)
    time.sleep(0.1)
