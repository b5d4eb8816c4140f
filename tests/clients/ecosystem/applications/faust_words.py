"""Counts words with Faust: faust_words.py BOOTSTRAP."""
import sys

import faust

app = faust.App("words", broker=f"kafka://{sys.argv[1]}", topic_partitions=3, topic_replication_factor=1,
                web_enabled=False)
lines = app.topic("lines", value_type=str, value_serializer="raw")
words = app.topic("words", key_type=str, value_type=str, key_serializer="raw", value_serializer="raw", internal=True)
counts = app.topic("counts", key_type=str, value_type=str, key_serializer="raw", value_serializer="raw")
totals = app.Table("totals", key_type=str, value_type=int, default=int)


@app.agent(lines)
async def split(stream):
    async for line in stream:
        for word in line.split():
            await words.send(key=word, value=word)


@app.agent(words)
async def count(stream):
    async for word in stream:
        totals[word] += 1
        await counts.send(key=word, value=str(totals[word]))


faust.Worker(app, loglevel="WARN").execute_from_commandline()
