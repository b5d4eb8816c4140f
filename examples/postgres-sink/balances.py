#!/usr/bin/env python3
"""Applies each record of the topic `transfers` to the table `accounts` exactly once, even across crashes.

usage: balances.py KAFKA POSTGRES NAME

The record key is the account, and the value is the amount. NAME must be unique among the running instances.
"""
import sys

import psycopg
from confluent_kafka import Consumer, KafkaException

CREATE = """
CREATE TABLE IF NOT EXISTS accounts (account text PRIMARY KEY, balance bigint NOT NULL, last_offset bigint NOT NULL)
"""
# A redelivered record is a no-op, because its offset is not greater than the row's last_offset.
ADD = """
INSERT INTO accounts AS known VALUES (%s, %s, %s)
ON CONFLICT (account) DO UPDATE SET balance = known.balance + excluded.balance, last_offset = excluded.last_offset
WHERE known.last_offset < excluded.last_offset
"""


def records(messages):
    for message in messages:
        if message.error():
            raise KafkaException(message.error())
        yield message.key().decode(), int(message.value()), message.offset()


def main():
    kafka, postgres, name = sys.argv[1:]
    consumer = Consumer({
        "bootstrap.servers": kafka, "group.id": "balances", "auto.offset.reset": "earliest",
        "enable.auto.offset.store": False,  # only offsets that the loop below stores are committed
        "group.instance.id": name,  # static membership: a restarted instance regains its partitions immediately
    })
    consumer.subscribe(["transfers"])
    with psycopg.connect(postgres) as database:
        database.execute(CREATE)
        while True:
            messages = consumer.consume(500, timeout=1)
            with database.cursor() as cursor:
                cursor.executemany(ADD, records(messages))
            database.commit()
            for message in messages:  # only after the database commit
                consumer.store_offsets(message)


if __name__ == "__main__":
    main()
