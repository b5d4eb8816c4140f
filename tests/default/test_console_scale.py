"""The console's lists, its files and /metrics stay small. bench/console measures their cost."""
import gzip
import os
import re
import time
import urllib.request

import pytest

from tests.harness import crowd
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.console import call_api, ok
from tests.harness.node import ROOT

pytestmark = pytest.mark.moldau_only("Apache Kafka has no HTTP port")


def download(world, path):
    """Returns the body as it was sent, and its content coding."""
    request = urllib.request.Request(f"http://127.0.0.1:{world.node.port + 2}{path}", headers={"Accept-Encoding": "gzip"})
    with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
        return response.read(), response.headers["Content-Encoding"]


def test_page_is_below_300_kb(world):
    """This counts every file of the console, although a view may need only some."""
    web = ROOT / "src" / "console" / "web"
    paths = [f"/{path.relative_to(web)}" for path in web.rglob("*.*") if path.suffix != ".license"]
    sizes = {path: len(download(world, path.removesuffix("index.html"))[0]) for path in paths}
    check("/app.js" in sizes and sum(sizes.values()) < 300_000, f"{sum(sizes.values())} bytes: {sizes}")


def test_lists(world):
    """The node searches, sorts and pages the lists, also with more groups than it describes for one request."""
    port = world.node.port
    crowd.create_topics(port, [f"Topic-{n:02}" for n in range(60)])
    crowd.produce(port, "Topic-57", 600)
    crowd.produce(port, "Topic-03", 2)
    crowd.commit_offsets(port, [(f"group-{n:03}", "Topic-57", 599 - n) for n in range(600)] + [("other", "Topic-03", 0)])

    def page(query, field):
        found = ok(call_api(world, f"list/{query}"))
        return found["matching"], [item[field] for item in found["items"]]

    equal(page("topics", "topic"), (60, [f"Topic-{n:02}" for n in range(50)]), "the first page")
    equal(page("topics?offset=58&order=desc", "topic"), (60, ["Topic-01", "Topic-00"]), "the last page in reverse")
    equal(page("topics?offset=999", "topic"), (60, []), "a page past the end")
    equal(page("topics?search=tOPIC-5&limit=1", "topic"), (10, ["Topic-50"]), "a search")
    equal(page("topics?search=_&internal=1", "topic"), (1, ["__consumer_offsets"]), "internal topics")
    equal(page("topics?sort=size&order=desc&limit=2", "topic")[1], ["Topic-57", "Topic-03"], "the largest topics")
    equal(call_api(world, "list/topics?sort=color")[0], 400, "an unknown order")
    equal(page("groups?search=group-01&sort=lag&order=desc&offset=8", "lag"), (10, [12, 11]), "few groups by lag")
    equal(len(page("groups?limit=9999", "group")[1]), 500, "the size of the largest page")
    eventually(lambda: page("groups?topic=Topic-03", "group") == (1, ["other"]), "the sample has the last group")
    eventually(lambda: page("groups?sort=lag&order=desc&offset=1&limit=2", "lag") == (601, [599, 598]), "many groups are sorted by lag")
    equal(page("topics?sort=records&order=desc&limit=2", "topic")[1], ["Topic-57", "Topic-03"], "the topics with the most records")


def test_metrics_are_bounded(world):
    """A scrape keeps the largest topic and the lagging group, although their names are last, and its sums are right."""
    port, topics, groups = world.node.port, [f"t{n:04}" for n in range(1020)], [f"g{n:04}" for n in range(2600)]
    crowd.create_topics(port, topics[-1:])
    crowd.produce(port, topics[-1], 9, age_seconds=3600)
    world.node.stop()  # so that the records seem to have arrived an hour ago
    for segment in world.directory.rglob(f"{topics[-1]}-0/*.log"):
        os.utime(segment, (time.time() - 3600,) * 2)
    world.node.start()
    crowd.create_topics(port, topics[:-1])
    crowd.produce(port, topics[0], 1)
    crowd.commit_offsets(port, [(group, topics[0], 1) for group in groups[:-1]] + [(groups[-1], topics[-1], 2)])
    body, coding = download(world, "/metrics")
    equal(coding, "gzip", "the content coding")
    limited, whole = gzip.decompress(body).decode(), world.node.http("/metrics?limit=none")

    def series(text, name):
        return {subject: float(value) for subject, value in re.findall(rf'^{name}{{\w+="([^"]*)".*}} (\S+)$', text, re.M)}

    omitted, offsets = series(limited, "moldau_metrics_omitted"), series(limited, "moldau_group_committed_offset")
    equal((len(series(limited, "moldau_log_size_bytes")), omitted["topic"]), (1001, 21), "topics with (other), and those omitted")
    equal(len(offsets) - 1 + omitted["group"], len(groups), "groups kept and omitted")
    group_series = re.findall(r'^\w+{(?:consumer)?group="g', limited, re.M)
    check(19_000 < len(group_series) <= 20_000, f"{len(group_series)} series of groups")
    equal(series(limited, "moldau_log_end_offset")[topics[-1]], 9, "the largest topic")
    check(series(limited, "moldau_group_lag_seconds")[groups[-1]] > 600, "MoldauGroupBehind would not fire")
    equal(sum(offsets.values()), len(groups) + 1, "the sum of the committed offsets")
    equal(sum(series(limited, "kafka_topic_partitions").values()), world.node.metric("moldau_partitions"), "the number of partitions")
    equal((len(series(whole, "moldau_log_size_bytes")), len(series(whole, "moldau_group_members"))), (1021, len(groups)), "everything")
