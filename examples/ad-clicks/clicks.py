#!/usr/bin/env python3
"""Aggregates per-minute ad earnings from the topic `clicks` into a table, counting each click exactly once.

usage: clicks.py KAFKA POSTGRES VERSION SINCE NAME

The record key is the ad, and the value is {"clicked": Unix time in seconds, "cents": price}. Each VERSION has its
own tables, in a schema of that name, covering the clicks from SINCE (Unix time in seconds) onward. NAME must be
unique among the running instances of a version.
"""
import collections
import json
import sys

import psycopg
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, TopicPartition

CREATE = """
CREATE SCHEMA IF NOT EXISTS {0};
SET search_path TO {0};
CREATE TABLE IF NOT EXISTS earnings (minute timestamptz, ad text, cents bigint NOT NULL, PRIMARY KEY (minute, ad));
CREATE TABLE IF NOT EXISTS positions (partition int PRIMARY KEY, next_offset bigint NOT NULL);
"""
ADD = """
INSERT INTO earnings AS known VALUES (to_timestamp(%s), %s, %s)
ON CONFLICT (minute, ad) DO UPDATE SET cents = known.cents + excluded.cents
"""
# Changes nothing if another instance has already added these clicks.
ADVANCE = """
INSERT INTO positions AS known VALUES (%s, %s)
ON CONFLICT (partition) DO UPDATE SET next_offset = excluded.next_offset WHERE known.next_offset <= %s
"""


def main():
    kafka, postgres, version, since, name = sys.argv[1:]
    since = int(since)
    database = psycopg.connect(postgres, autocommit=True)
    database.execute(CREATE.format(version))

    def restore_positions(consumer, partitions):
        """Resumes from the positions stored in the database. A partition without one starts at the SINCE timestamp."""
        stored_offsets = dict(database.execute("SELECT partition, next_offset FROM positions").fetchall())
        start_offsets = consumer.offsets_for_times([TopicPartition(p.topic, p.partition, since * 1000) for p in partitions])
        for partition in start_offsets:
            if partition.offset < 0:  # no record at or after that timestamp yet
                partition.offset = OFFSET_BEGINNING
            partition.offset = stored_offsets.get(partition.partition, partition.offset)
        consumer.assign(start_offsets)

    consumer = Consumer({
        "bootstrap.servers": kafka, "group.id": f"clicks-{version}",
        "auto.offset.reset": "error",  # fail if retention has deleted uncounted clicks
        "group.instance.id": name,  # static membership: a restarted instance regains its partitions immediately
    })
    consumer.subscribe(["clicks"], on_assign=restore_positions)
    while True:
        cents = collections.Counter()
        first, last = {}, {}
        for message in consumer.consume(1000, timeout=0.5):
            if message.error():
                raise KafkaException(message.error())
            click = json.loads(message.value())
            if click["clicked"] >= since:
                cents[click["clicked"] // 60 * 60, message.key().decode()] += click["cents"]
            first.setdefault(message.partition(), message.offset())
            last[message.partition()] = message.offset()
        with database.transaction(), database.cursor() as cursor:
            for partition in first:
                cursor.execute(ADVANCE, (partition, last[partition] + 1, first[partition]))
                if cursor.rowcount == 0:
                    sys.exit(f"partition {partition} is now owned by another instance")
            cursor.executemany(ADD, [(*window, earned) for window, earned in cents.items()])


if __name__ == "__main__":
    main()
