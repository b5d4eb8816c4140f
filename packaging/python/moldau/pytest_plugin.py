"""The fixture `moldau`, and the marker that configures it."""
import pytest

from moldau import Cluster


def pytest_configure(config):
    config.addinivalue_line("markers", "moldau(nodes=1, topics=(), settings=None, console=False): the cluster of the fixture moldau")


@pytest.fixture
def moldau(request):
    """A fresh moldau.Cluster for this test."""
    marker = request.node.get_closest_marker("moldau")
    with Cluster(*marker.args, **marker.kwargs) if marker else Cluster() as cluster:
        yield cluster
