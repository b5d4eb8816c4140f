"""All tests of a run share one registry, so each uses its own topic names, and with them its own subjects."""
import re
import subprocess

import pytest

from tests.clients.schemas.samples import FILES, SCHEMAS
from tests.clients.schemas.serializers import Program, Python
from tests.harness.schema_registry import INSTALLED, JVM, SharedRegistry


@pytest.fixture(scope="session")
def shared_registry(tmp_path_factory, worker_id):
    directory = tmp_path_factory.getbasetemp()
    with SharedRegistry(directory if worker_id == "master" else directory.parent) as shared:
        yield shared


@pytest.fixture(autouse=True)  # so that it precedes `world`, which would kill the registry with the test's processes
def registry(shared_registry, request):
    failures = request.session.testsfailed
    with shared_registry.use() as instance:
        yield instance
        if request.session.testsfailed > failures:
            print(shared_registry.diagnose())


@pytest.fixture(scope="session")
def languages(tmp_path_factory):
    descriptors = tmp_path_factory.mktemp("protoc") / "order.descriptors"
    subprocess.run(["protoc", "--include_imports", "-I", SCHEMAS, "-o", descriptors, FILES["protobuf"]], check=True)
    go = Program(descriptors, [INSTALLED / "serializers"])
    java = Program(descriptors, ["java", *JVM, "-cp", f"{INSTALLED}:{INSTALLED}/lib/*", "Serializers"])
    yield {"python": Python(descriptors), "go": go, "java": java}
    go.close()
    java.close()


@pytest.fixture
def topic(request):
    return re.sub(r"\W+", "-", request.node.name).strip("-")


@pytest.fixture
def shards():
    return 1
