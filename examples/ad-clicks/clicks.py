#!/usr/bin/env python3
"""Adds up what each ad earned in each minute, from the topic `clicks` into a table, each click exactly once.

usage: clicks.py KAFKA POSTGRES VERSION SINCE NAME

A record's key is an ad, its value {"clicked": seconds since 1970, "cents": price}. Each VERSION has tables of its own,
in a schema of this name, which begin with the clicks of SINCE (in seconds since 1970). NAME must be different for each
running instance of a version.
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

    def go_to_position(consumer, partitions):
        """The table knows where to continue. Without it, the time of the records tells where to begin."""
        known = dict(database.execute("SELECT partition, next_offset FROM positions").fetchall())
        begin = consumer.offsets_for_times([TopicPartition(p.topic, p.partition, since * 1000) for p in partitions])
        for partition in begin:
            if partition.offset < 0:  # no click is that new yet
                partition.offset = OFFSET_BEGINNING
            partition.offset = known.get(partition.partition, partition.offset)
        consumer.assign(begin)

    consumer = Consumer({
        "bootstrap.servers": kafka, "group.id": f"clicks-{version}",
        "auto.offset.reset": "error",  # stops if retention has deleted clicks that were not counted
        "group.instance.id": name,  # an instance that restarts gets its partitions back at once
    })
    consumer.subscribe(["clicks"], on_assign=go_to_position)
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
                    sys.exit(f"another instance reads partition {partition} now")
            cursor.executemany(ADD, [(*window, earned) for window, earned in cents.items()])


if __name__ == "__main__":
    main()
