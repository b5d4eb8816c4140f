"""kafka-console-producer and kafka-console-consumer."""


def test_console(world):
    """kafka-console-producer and kafka-console-consumer behave as with Apache Kafka."""
    with world.transcript("console") as t:
        read = ("--from-beginning", "--timeout-ms", "120000")
        t.run("kafka-topics", "--create", "--topic", "lines", "--partitions", "1")
        t.run("kafka-console-producer", "--topic", "lines", stdin="one\ntwo\n\nfour: caf\u00e9\n")
        t.run("kafka-console-consumer", "--topic", "lines", *read, "--max-messages", "4")
        t.run("kafka-console-producer", "--topic", "lines", "--reader-property", "parse.key=true", "--reader-property", "key.separator=:",
              "--reader-property", "parse.headers=true", "--reader-property", "null.marker=NIL",
              stdin="a:1,b:2\tk1:v1\nNIL\tk2:NIL\nc:3\tNIL:v3\n")
        t.run("kafka-console-consumer", "--topic", "lines", *read, "--max-messages", "7", "--formatter-property", "print.key=true",
              "--formatter-property", "print.headers=true", "--formatter-property", "print.partition=true",
              "--formatter-property", "print.offset=true", "--formatter-property", "print.epoch=true")
        t.run("kafka-console-consumer", "--topic", "lines", "--partition", "0", "--offset", "2", "--max-messages", "2", "--timeout-ms", "120000")
        t.run("kafka-console-consumer", "--topic", "lines", "--group", "console-group", "--consumer-property", "auto.offset.reset=earliest",
              "--max-messages", "3", "--timeout-ms", "120000")
        t.run("kafka-console-consumer", "--topic", "lines", "--group", "console-group", "--max-messages", "2", "--timeout-ms", "120000")
        for codec in ("gzip", "snappy", "lz4", "zstd"):
            t.run("kafka-console-producer", "--topic", "lines", "--compression-codec", codec, stdin=f"in {codec}\n")
        t.run("kafka-console-consumer", "--topic", "lines", *read, "--max-messages", "11")
