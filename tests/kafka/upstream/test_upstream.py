"""Runs Apache Kafka's own integration tests against Moldau nodes. Each outcome must match manifest.txt."""
import pathlib
import re
import shutil

import pytest

from tests.harness.upstream import Runner
from tests.kafka.upstream import verdicts

VERDICTS = verdicts.read()


@pytest.fixture(scope="session")
def runner():
    shared = Runner()
    yield shared
    shared.close()


@pytest.fixture
def directory(request):
    """The directory for node logs, where tests/report expects them."""
    path = pathlib.Path(dict(request.node.user_properties)["folder"])
    shutil.rmtree(path, ignore_errors=True)
    path.mkdir(parents=True)
    return path


def pytest_generate_tests(metafunc):
    """Omits the tests that need Kafka internals unless --qualify is given; as skips, they would clutter the report."""
    if "name" in metafunc.fixturenames:
        metafunc.parametrize("name", [pytest.param(name, id=f"{verdict.kind.replace(' ', '_')}-{name}")
                                      for name, verdict in sorted(VERDICTS.items())
                                      if verdict.kind != verdicts.NEEDS_INTERNALS or metafunc.config.option.qualify])


def test_every_test_has_a_verdict(runner, directory):
    tests = set(runner.tests(directory))
    assert (sorted(tests - VERDICTS.keys()), sorted(VERDICTS.keys() - tests)) == ([], []), "(tests without a verdict, verdicts without a test)"
    shutil.rmtree(directory)


def test_verdict(runner, directory, name):
    outcome, verdict = ": ".join(runner.run(name, directory)), VERDICTS[name]
    assert re.match(verdict.outcome, outcome), f"{outcome}\nbut {verdicts.MANIFEST.name} expects: {verdict}"
    shutil.rmtree(directory)
