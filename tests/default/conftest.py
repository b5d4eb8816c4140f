import pytest

from tests.harness.tools import Tools


class NoTools(Tools):
    def start(self):
        pytest.fail("the default suite must run without a JVM: move this test to tests/clients")


@pytest.fixture
def tools(tools, pytestconfig):
    return tools if pytestconfig.option.target == "kafka" else NoTools()
