"""Counts words with Quix Streams, exactly once: quix_words.py BOOTSTRAP STATE."""
import sys

from quixstreams import Application


def count(_, state):
    total = state.get("total", 0) + 1
    state.set("total", total)
    return str(total)


app = Application(sys.argv[1], consumer_group="words", state_dir=sys.argv[2], processing_guarantee="exactly-once",
                  auto_offset_reset="earliest", commit_interval=0.5, consumer_extra_config={"session.timeout.ms": 6000})
words = app.dataframe(app.topic("lines", value_deserializer="str")).apply(str.split, expand=True)
counts = words.group_by(lambda word: word, name="word").apply(count, stateful=True)
counts.to_topic(app.topic("counts", key_serializer="str", value_serializer="str"))
app.run()
