"""The contract of ObjectStore (src/objects/contract_for_test.h), on a real directory and three S3 servers. One test
holds all checks of a server, because starting it takes longer than they do.
"""
import subprocess
import time

import pytest

from tests.harness.certificates import Authority
from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.node import BUILD
from tests.harness.object_stores import DirectoryStore, Garage, Minio, SeaweedFs
from tests.harness.store_proxy import StoreProxy

pytestmark = pytest.mark.moldau_only("tests a library of Moldau")
OTHER_SERVER = pytest.mark.qualify("CI uses one S3 server")
S3_SERVERS = (Garage, pytest.param(Minio, marks=OTHER_SERVER), pytest.param(SeaweedFs, marks=OTHER_SERVER))


def run_case(case, store, **changes):
    """Runs a case of tests/programs/object_store.cc."""
    arguments = {name.removeprefix("moldau.remote.store.").replace(".", "_"): value for name, value in store.settings().items()}
    location = arguments.pop("moldau_remote_store")
    if location.startswith("s3://"):
        arguments["bucket"], _, arguments["prefix"] = location.removeprefix("s3://").partition("/")
    else:
        arguments["directory"] = location
    done = subprocess.run([BUILD / "tests" / "object_store", f"--gtest_filter=Store.{case}",
                           *(f"{name}={value}" for name, value in {**arguments, **changes}.items())],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", timeout=TIMEOUT)
    check(done.returncode == 0, f"{case} with {changes}:\n{done.stdout}")


def check_working_store(store):
    run_case("contract", store)
    run_case("many_keys", store)
    equal(len(store.list("many/")), 1010, "the number of keys")
    equal(store.get("ranges/digits"), b"0123456789", "the object")
    store.delete("ranges/digits")
    equal(store.get("ranges/digits"), None, "the deleted object")
    store.put("from/python", b"text")
    run_case("reads", store, key="from/python", text="text")


def test_directory(world):
    store = DirectoryStore(world).start()
    check_working_store(store)
    store.stop()
    run_case("is_misconfigured", store, text="mount or create it")
    store.start()
    run_case("reads", store, key="from/python", text="text")


@pytest.mark.parametrize("server", S3_SERVERS)
def test_s3(world, server):
    store = server(world).start()
    check_working_store(store)
    run_case("is_misconfigured", store, secret_access_key="f" * 64, text="moldau.remote.store.secret.access.key")
    run_case("is_misconfigured", store, access_key_id="GK" + "f" * 24, text="moldau.remote.store.access.key.id")
    if server is not SeaweedFs:  # which accepts any region, and creates a bucket on its first PUT
        run_case("is_misconfigured", store, bucket="absent", text="create the bucket")
        run_case("is_misconfigured", store, region="us-west-2", text=f"moldau.remote.store.region={store.region}")
    if server is Garage:
        store.admin("bucket", "set-quotas", "--max-size", "1MiB", store.bucket)
        run_case("is_full", store)
        store.admin("bucket", "set-quotas", "--max-size", "none", store.bucket)
    store.stop()
    run_case("is_unavailable", store, text=str(store.port))
    if server is not SeaweedFs:  # which would take 20 seconds
        store.start()
        run_case("reads", store, key="from/python", text="text")


@OTHER_SERVER
def test_tls(world):
    authority = Authority(world.directory / "authority")
    store = Minio(world, authority=authority).start()
    run_case("contract", store, trusted_certificates_path=authority.certificate)
    run_case("is_misconfigured", store, text="certificate is trusted")


def test_proxy(world):
    proxy = StoreProxy(world, Garage(world).start())
    run_case("contract", proxy)
    check(proxy.bytes["PUT"] > 2_400_000 and proxy.requests["LIST"] > 0, f"counted {proxy.requests} and {proxy.bytes}")
    proxy.reset_counts()
    proxy.delay_seconds, started = 0.2, time.monotonic()
    run_case("reads", proxy, key="ranges/digits", text="0123456789")
    check(time.monotonic() - started >= 0.2, "the request was not delayed")
    equal((+proxy.requests, +proxy.bytes), ({"GET": 1}, {"GET": 10}), "the counts")
    proxy.delay_seconds, proxy.is_full = 0, True
    run_case("is_full", proxy)
    proxy.is_down = True
    run_case("is_unavailable", proxy)
