"""The options of all suites, and the fixture `world`, which gives each case a folder, ports and nodes of its own."""
import gc
import os
import pathlib
import random
import subprocess
import tempfile
import urllib.request

import pytest

from tests.harness import apache_kafka, processes
from tests.harness.node import ROOT
from tests.harness.results import command_of, folder_of
from tests.harness.tools import Tools
from tests.harness.world import World

HAS_FAILED = pytest.StashKey[bool]()

OPTIONS = {
    "--seed": {"type": int, "default": 1, "help": "of the random choices of each case"},
    "--shards": {"type": int, "default": 4, "help": "of each node, unless the case chooses"},
    "--target": {"choices": ("moldau", "kafka"), "default": "moldau",
                 "help": "the nodes under test; kafka checks a case itself"},
    "--kafka": {"default": apache_kafka.VERSION, "metavar": "VERSION", "help": "of Apache Kafka in clusters"},
    "--record": {"action": "store_true", "help": "write what the cases saw: tests/data/golden, docs/compatibility.md"},
    "--campaign": {"action": "store_true", "help": "also run the cases that are marked `campaign`"},
    "--scale": {"type": int, "default": 1, "help": "multiplies the number of kills, moves and faults"},
    "--earlier": {"metavar": "PROGRAM", "help": "an earlier build of moldau, to upgrade a cluster from"},
}


def pytest_addoption(parser):
    for option, arguments in OPTIONS.items():
        parser.getgroup("moldau").addoption(option, **arguments)


def pytest_configure():
    # Installers may need the environment's proxy, but requests to nodes must not take it.
    urllib.request.install_opener(urllib.request.build_opener(urllib.request.ProxyHandler({})))
    os.environ["no_proxy"] = ",".join(filter(None, ["127.0.0.1", "localhost", os.environ.get("no_proxy")]))


def changed_options(config):
    """Yields the words of those OPTIONS that differ from their defaults."""
    for option, arguments in OPTIONS.items():
        value = config.getoption(option)
        if value and value != arguments.get("default"):
            yield option if value is True else f"{option}={value}"


def pytest_collection_modifyitems(config, items):
    """Tells tests/report which skips are expected, how to repeat each case, and where its files stay if it fails."""
    results = pathlib.Path(config.option.xmlpath).parent if config.option.xmlpath else ROOT / "build" / "test-results"
    for item in items:
        for marker, applies in (("campaign", not config.option.campaign), ("moldau_only", config.option.target == "kafka")):
            if applies and (mark := item.get_closest_marker(marker)):
                item.add_marker(pytest.mark.skip(reason=f"{marker}: {mark.args[0]}"))
                item.user_properties.append(("expected_skip", marker))
        command, folder = command_of(item.nodeid, changed_options(config)), folder_of(results, item.nodeid)
        item.user_properties += [("command", command), ("folder", str(folder)), ("seed", config.option.seed)]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    item.stash[HAS_FAILED] = item.stash.get(HAS_FAILED, False) or report.failed
    return report


@pytest.fixture(scope="session")
def tools(pytestconfig):
    """Kafka's tools and Java client. The cases of a process share their JVM, which starts with the first call."""
    shared = Tools(pytestconfig.option.kafka, environment=dict(os.environ))  # before any case has marked it
    yield shared
    shared.close()


@pytest.fixture
def shards(pytestconfig):
    return pytestconfig.option.shards


@pytest.fixture
def program():
    """The build of the node; None is build/release/moldau."""


@pytest.fixture
def world_class():
    """Cases that need more than a World override this fixture with a subclass."""
    return World


@pytest.fixture
def world(request, world_class, tools, shards, program):
    """A World. Afterwards all processes of the case are gone, and so is its folder, unless the case has failed."""
    item, options = request.node, request.config.option
    kept = pathlib.Path(dict(item.user_properties)["folder"])
    subprocess.run(["rm", "-rf", kept], check=True)
    # Not below build/, which servers that run as another user may be unable to reach.
    folder = pathlib.Path(tempfile.mkdtemp(prefix="moldau-test-"))
    kept.parent.mkdir(parents=True, exist_ok=True)
    kept.symlink_to(folder)  # for tests/report, should this process crash
    random.seed(options.seed)
    has_failed = True
    try:
        with processes.killed_afterwards(), world_class(folder, options, tools, shards, program) as here:
            yield here
        has_failed = item.stash[HAS_FAILED]
    finally:
        gc.collect()  # clients that the case has not closed would keep connecting to its ports
        if has_failed:
            tools.close()  # a tool may still be running
        subprocess.run(["rm", "-rf", kept], check=True)  # the link, or what a second run of this case has left
        subprocess.run(["mv", folder, kept] if has_failed else ["rm", "-rf", folder], check=True)
