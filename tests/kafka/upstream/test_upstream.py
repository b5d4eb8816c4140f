"""Apache Kafka's own integration tests, with Moldau as their nodes. Each must end as manifest.txt says."""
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
def folder(request):
    """For the logs. It is where tests/report looks for them."""
    kept = pathlib.Path(dict(request.node.user_properties)["folder"])
    shutil.rmtree(kept, ignore_errors=True)
    kept.mkdir(parents=True)
    return kept


def pytest_generate_tests(metafunc):
    """Leaves out the tests that need internals, unless --campaign is given. As skips they would fill the report."""
    if "name" in metafunc.fixturenames:
        metafunc.parametrize("name", [pytest.param(name, id=f"{verdict.kind.replace(' ', '_')}-{name}")
                                      for name, verdict in sorted(VERDICTS.items())
                                      if verdict.kind != verdicts.NEEDS_INTERNALS or metafunc.config.option.campaign])


def test_every_test_has_a_verdict(runner, folder):
    tests = set(runner.tests(folder))
    assert (sorted(tests - VERDICTS.keys()), sorted(VERDICTS.keys() - tests)) == ([], []), "without a verdict; without a test"
    shutil.rmtree(folder)


def test_verdict(runner, folder, name):
    outcome, verdict = ": ".join(runner.run(name, folder)), VERDICTS[name]
    assert re.match(verdict.outcome, outcome), f"{outcome}\nbut {verdicts.MANIFEST.name} says: {verdict}"
    shutil.rmtree(folder)
