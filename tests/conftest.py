"""Options common to all suites, and the `world` fixture, which gives each test its own directory, ports and nodes."""
import gc
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import urllib.request

import pytest

from tests.harness import apache_kafka, processes
from tests.harness.node import ROOT
from tests.harness.results import command_of, artifact_directory_of
from tests.harness.tools import Tools
from tests.harness.world import World

HAS_FAILED = pytest.StashKey[bool]()

OPTIONS = {
    "--seed": {"type": int, "default": 1, "help": "random seed for each test"},
    "--shards": {"type": int, "default": 4, "help": "shards per node, unless the test overrides it"},
    "--target": {"choices": ("moldau", "kafka"), "default": "moldau",
                 "help": "the implementation under test; use kafka to validate the test itself"},
    "--kafka": {"default": apache_kafka.VERSION, "metavar": "VERSION", "help": "Apache Kafka version to use in clusters"},
    "--record": {"action": "store_true", "help": "record the observed results in tests/data/golden and docs/compatibility.md"},
    "--qualify": {"action": "store_true", "help": "also run the tests marked `qualify`"},
    "--scale": {"type": int, "default": 1, "help": "multiplier for the number of process kills, leader moves and faults"},
    "--part": {"metavar": "K/N", "help": "run only every Nth test, starting with the Kth"},
    "--earlier": {"metavar": "PROGRAM", "help": "an older moldau binary to upgrade a cluster from"},
}


def pytest_addoption(parser):
    for option, arguments in OPTIONS.items():
        parser.getgroup("moldau").addoption(option, **arguments)


def pytest_configure():
    # Installers may need the environment's proxy, but requests to nodes must bypass it.
    urllib.request.install_opener(urllib.request.build_opener(urllib.request.ProxyHandler({})))
    os.environ["no_proxy"] = ",".join(filter(None, ["127.0.0.1", "localhost", os.environ.get("no_proxy")]))
    os.environ["MOLDAU_PROFILE"] = ""  # never connect to the cluster of a developer's profile


def changed_options(config):
    """Yields the command-line arguments for the OPTIONS that differ from their defaults."""
    for option, arguments in OPTIONS.items():
        value = config.getoption(option)
        if value and value != arguments.get("default") and option != "--part":
            yield option if value is True else f"{option}={value}"


def pytest_collection_modifyitems(config, items):
    """Records the properties that tests/report needs: expected skips, and each test's rerun command and artifact
    directory.
    """
    if config.option.part:
        part, parts = map(int, config.option.part.split("/"))
        items[:] = items[part - 1::parts]
    results = pathlib.Path(config.option.xmlpath).parent if config.option.xmlpath else ROOT / "build" / "test-results"
    for item in items:
        lacks_program = any(not shutil.which(mark.args[0]) for mark in item.iter_markers("on_path"))
        for marker, applies in (("qualify", not config.option.qualify), ("earlier", not config.option.earlier),
                                ("moldau_only", config.option.target == "kafka"), ("on_path", lacks_program)):
            if applies and (mark := item.get_closest_marker(marker)):
                item.add_marker(pytest.mark.skip(reason=f"{marker}: {mark.args[0]}"))
                item.user_properties.append(("expected_skip", marker))
        command, directory = command_of(item.nodeid, changed_options(config)), artifact_directory_of(results, item.nodeid)
        item.user_properties += [("command", command), ("folder", str(directory)), ("seed", config.option.seed)]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    item.stash[HAS_FAILED] = item.stash.get(HAS_FAILED, False) or report.failed
    return report


@pytest.fixture(scope="session")
def tools(pytestconfig):
    """Kafka's tools and Java client. All tests in a process share one JVM, which starts on first use."""
    shared = Tools(pytestconfig.option.kafka, environment=dict(os.environ))  # copied before kill_on_exit() tags the environment
    yield shared
    shared.close()


@pytest.fixture
def shards(pytestconfig):
    return pytestconfig.option.shards


@pytest.fixture
def program():
    """The node binary; None means build/dev/moldau."""


@pytest.fixture
def world_class():
    """Tests that need more than a World override this fixture with a subclass."""
    return World


@pytest.fixture
def world(request, world_class, tools, shards, program):
    """Yields a World. Teardown kills all of the test's processes and, unless the test failed, deletes its directory."""
    item, options = request.node, request.config.option
    artifacts = pathlib.Path(dict(item.user_properties)["folder"])
    subprocess.run(["rm", "-rf", artifacts], check=True)
    # Not under build/, which may be inaccessible to servers that run as another user.
    directory = pathlib.Path(tempfile.mkdtemp(prefix="moldau-test-"))
    artifacts.parent.mkdir(parents=True, exist_ok=True)
    artifacts.symlink_to(directory)  # lets tests/report find the files if this process crashes
    random.seed(options.seed)
    has_failed = True
    try:
        with processes.kill_on_exit(), world_class(directory, options, tools, shards, program) as instance:
            yield instance
        has_failed = item.stash[HAS_FAILED]
    finally:
        gc.collect()  # clients that the test did not close would keep connecting to its ports
        if has_failed:
            tools.close()  # a tool may still be running
        subprocess.run(["rm", "-rf", artifacts], check=True)  # the symlink, or leftovers from another run of this test
        subprocess.run(["mv", directory, artifacts] if has_failed else ["rm", "-rf", directory], check=True)
