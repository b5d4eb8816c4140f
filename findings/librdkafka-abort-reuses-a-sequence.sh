#!/usr/bin/env bash
# Expected: a record that is acknowledged in a committed transaction is in the log.
#
# Observed with confluent-kafka 2.16.1 (librdkafka) and Apache Kafka 4.4.0: abort_transaction() discards a record that
# waits for a retry because its response was lost, and takes its sequence number back without a new producer epoch.
# The next transaction's record gets the same number, so the broker treats it as a duplicate. It is acknowledged at the
# aborted record's offset, the commit succeeds, and the record is nowhere. Calling flush() before the abort avoids it:
#
#   abort: acknowledged at [0], committed []
#   flush-and-abort: acknowledged at [2], committed [b'second']
#
# Requires a JDK, Maven and Python. Fails if the output changes.
set -euo pipefail
version=4.4.0
folder=$(mktemp -d)
cd "$folder"
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT

cat >pom.xml <<XML
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>finding</groupId><artifactId>finding</artifactId><version>1</version><dependencies>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>$version</version></dependency>
<dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>2.25.4</version></dependency>
</dependencies></project>
XML
mvn -q dependency:copy-dependencies -DoutputDirectory=lib

cat >server.properties <<TEXT
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
controller.quorum.bootstrap.servers=127.0.0.1:19093
log.dirs=$folder/data
advertised.listeners=PLAINTEXT://127.0.0.1:19094
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
TEXT
cat >abort.py <<'PYTHON'
import contextlib, socket, threading, time
from confluent_kafka import Consumer, Producer, TopicPartition

lose_response, lost = threading.Event(), threading.Event()

def frame(connection):
    size = connection.recv(4, socket.MSG_WAITALL)
    return size + connection.recv(int.from_bytes(size, "big"), socket.MSG_WAITALL)

def relay(client):
    with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", 19092)) as broker:
        while request := frame(client):
            broker.sendall(request)
            response = frame(broker)
            if request[4:6] == b"\0\0" and lose_response.is_set():  # Produce
                lose_response.clear()
                return lost.set()
            client.sendall(response)

def accept(listener):
    while True:
        threading.Thread(target=relay, args=[listener.accept()[0]], daemon=True).start()

threading.Thread(target=accept, args=[socket.create_server(("127.0.0.1", 19094))], daemon=True).start()
common = {"bootstrap.servers": "127.0.0.1:19094", "log_level": 0}
for topic in ("abort", "flush-and-abort"):
    producer = Producer({**common, "transactional.id": topic, "retry.backoff.ms": 3000, "retry.backoff.max.ms": 3000})
    producer.init_transactions(180)
    producer.list_topics(topic, 60)  # creates it
    time.sleep(5)
    producer.begin_transaction()
    lost.clear()
    lose_response.set()
    producer.produce(topic, b"first")
    assert lost.wait(60)
    time.sleep(0.5)
    if topic != "abort":
        producer.flush(60)
    producer.abort_transaction(60)

    offsets, values = [], []
    producer.begin_transaction()
    producer.produce(topic, b"second", on_delivery=lambda error, record: offsets.append(error or record.offset()))
    producer.commit_transaction(60)
    time.sleep(3)  # for the marker
    consumer = Consumer({**common, "group.id": "none", "enable.auto.commit": False, "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, 0, 0)])
    while not (record := consumer.poll(60)).error():
        values.append(record.value())
    print(f"{topic}: acknowledged at {offsets}, committed {values}")
PYTHON
python3 -m pip install -q --target . confluent-kafka==2.16.1
java -cp "lib/*" kafka.tools.StorageTool format --standalone -t TW9sZGF1TW9sZGF1TW9sZA -c server.properties >/dev/null
java -Xmx400m -cp "lib/*" kafka.Kafka server.properties &>kafka.log &
python3 abort.py | tee output
diff output - <<'TEXT'
abort: acknowledged at [0], committed []
flush-and-abort: acknowledged at [2], committed [b'second']
TEXT
