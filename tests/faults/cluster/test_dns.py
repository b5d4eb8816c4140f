"""Nodes that know each other by name keep accepting writes while DNS is silent or slow."""
import contextlib
import time

import pytest

from tests.harness.checks import check, eventually, settle
from tests.harness.cluster import replicas_on
from tests.harness.dns import DnsServer, run_with_names
from tests.harness.history import of_kind
from tests.harness.network import Network, ip
from tests.harness.traffic import Traffic

pytestmark = pytest.mark.moldau_only("Apache Kafka forgets an address after 30 s")


def name_of(node):
    return f"node-{node.number}.test"


def start_cluster(world):
    """Returns three combined-mode nodes and their DNS server. Only clients connect by address."""
    network = world.enter_context(contextlib.closing(Network(world.port, 3)))
    dns = world.enter_context(contextlib.closing(DnsServer(network.address(0))))
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3, network=network)
    for node in cluster.brokers:
        name, port = name_of(node), node.port
        dns.addresses[name] = node.host
        node.properties |= {
            "listeners": f"INTERNAL://:{port + 3},CONTROLLER://:{port + 1},PLAINTEXT://:{port}",
            "advertised.listeners": f"INTERNAL://{name}:{port + 3},CONTROLLER://{name}:{port + 1},PLAINTEXT://{node.bootstrap}",
            "listener.security.protocol.map": "INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "inter.broker.listener.name": "INTERNAL", "min.insync.replicas": "2", "moldau.durable.acks": "true",
            "controller.quorum.voters": ",".join(f"{b.number}@{name_of(b)}:{b.port + 1}" for b in cluster.brokers)}
        run_with_names(node, dns_server=network.address(0))
    cluster.start()
    settle(lambda: {(a.host, name_of(b)) for a in cluster.brokers for b in cluster.brokers if a is not b} - dns.answered)
    return cluster, dns


@contextlib.contextmanager
def writes(cluster, replicas):
    """Runs an acks=all producer. Fails on exit if a delivery has failed or a record is lost."""
    cluster.create_topic("written", replicas)
    with Traffic(cluster, "written", java=()) as traffic:
        yield traffic
        traffic.finish()
        events = of_kind(traffic.events(), "acknowledged")
        times = [[e.time for e in events if e.details[0] == p] for p in range(len(replicas))]
        print(f"    longest pause: {max(b - a for each in times for a, b in zip(each, each[1:])):.0f} ms")


def test_failover_while_dns_is_silent(world):
    cluster, dns = start_cluster(world)
    with writes(cluster, [[1, 2, 3]]) as traffic:  # nodes 2 and 3 have never fetched from each other
        dns.is_silent = True
        cluster.broker(1).kill()
        eventually(lambda: cluster.metadata().topics["written"][0].leader == 2, "node 2 is the leader")
        traffic.await_writes()
        dns.is_silent = False


def test_broker_looks_up_its_peers_before_it_needs_them(world):
    network = world.enter_context(contextlib.closing(Network(world.port, 1)))
    dns = world.enter_context(contextlib.closing(DnsServer(network.address(0))))
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=2)
    first, second = cluster.brokers
    run_with_names(first, dns_server=network.address(0))
    run_with_names(cluster.controller)
    second.properties["advertised.listeners"] = f"PLAINTEXT://{name_of(second)}:{second.port}"
    cluster.start()
    eventually(lambda: (network.address(0), name_of(second)) in dns.answered, "the first broker looks up the second")


@pytest.mark.qualify("takes a minute")
def test_node_returns_with_a_new_address_while_dns_is_slow(world):
    cluster, dns = start_cluster(world)
    network, moved = cluster.network, cluster.broker(3)
    with writes(cluster, replicas_on(cluster.brokers, 3)) as traffic:
        dns.delay_seconds = 4  # longer than any connection timeout
        moved.stop()
        dns.addresses[name_of(moved)] = address = f"{network.subnet}.99"
        ip("-n", network.namespaces[2], "address", "add", f"{address}/32", "dev", "eth0")
        ip("-n", network.router, "route", "add", address, "via", moved.host)
        moved.properties["listeners"] = moved.properties["listeners"].replace("://:", f"://{address}:", 2)
        cluster.ensure_healthy()
        cluster.create_topic("moved", [[3, 1, 2]])
        with Traffic(cluster, "moved", java=()) as led_by_moved:
            led_by_moved.finish()
        traffic.await_writes()


@pytest.mark.qualify("takes a minute")
def test_long_outage_is_logged_and_nodes_stop_cleanly(world):
    cluster, dns = start_cluster(world)
    with writes(cluster, replicas_on(cluster.brokers, 3)):
        dns.is_silent = True
        settle(lambda: [node for node in cluster.brokers if "using its last known address" not in node.output(1000)])
    for node in cluster.brokers:
        started = time.monotonic()
        node.stop()
        print(f"    {node} stopped in {time.monotonic() - started:.1f} s")
        check((node.data / ".kafka_cleanshutdown").exists(), f"{node} did not shut down cleanly")
        for other in cluster.brokers:
            if other is not node:
                cluster.network.block(other.number, node.number)
