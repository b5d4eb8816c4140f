"""What happens to the cluster. Each event starts on a healthy cluster, says which service the manual promises in the
meantime, and ends with the operator's steps from the runbooks. The soak then expects a full recovery.
"""
import concurrent.futures
import contextlib
import functools
import itertools
import os
import shutil
import ssl
import time

from tests.harness.checks import TIMEOUT, check, eventually, settle
from tests.soak import workload
from tests.soak.anomalies import NO_SERVICE

EVENTS = {}
MAX_PARTITIONS = 12
FAILOVER_SECONDS = 15  # docs/clusters.md, "a machine stops responding"
FAULT_SECONDS = 10  # more than the session timeout of a broker, and the interval of its checkpoints


def event(function):
    EVENTS[function.__name__] = function
    return function


def without_outage(function):
    @functools.wraps(function)
    def checked(soak):
        with soak.without_outage():
            function(soak)
    return checked


def cut(soak, machine, others, directions=("in", "out")):
    for other, direction in itertools.product(set(others) - {machine.number}, directions):
        soak.site.network.block(*((other, machine.number) if direction == "in" else (machine.number, other)))


def nodes(soak):
    return [machine.number for machine in soak.site.machines]


def restart(soak, machine):
    """As in docs/clusters.md, "Rolling restarts"."""
    eventually(lambda: machine.get("/safe-to-stop")[0] == 200, f"{machine} is safe to stop")
    machine.stop()
    machine.start()


# ---- processes


@event
@without_outage
def kill(soak):
    machine = soak.choose_node()
    machine.kill()
    soak.expect_failover()
    machine.start()


@event
def kill_all(soak):
    for machine in soak.site.machines:
        machine.kill()
    soak.site.start(soak.site.machines)


@event
def pause(soak):
    machine = soak.choose_node()
    machine.freeze()
    soak.expect_failover()
    machine.thaw()


@event
def kill_job(soak):
    soak.applications.job.kill()
    soak.applications.start_job()


# ---- the network


@event
def unplug(soak):
    cut(soak, soak.choose_node(), [0, *nodes(soak)])
    soak.expect_failover()
    soak.site.network.heal()


@event
def isolate(soak):
    """Clients still reach the node, and may cling to it: docs/runbooks/network-partition.md."""
    machine = soak.choose_node()
    cut(soak, machine, nodes(soak), soak.choose([("in", "out"), ("in",), ("out",)]))
    if not soak.is_served_within(60):
        soak.note("stopped, because clients were stuck")
        machine.stop()
        soak.expect_failover()
    soak.site.network.heal()
    if not machine.process:
        machine.start()


@event
def cut_link(soak):
    first, second = soak.choose(list(itertools.combinations(soak.site.brokers, 2)))
    cut(soak, first, [second.number])
    soak.expect_failover()
    soak.site.network.heal()


@event
@without_outage
def store_down(soak):
    soak.site.store.stop()
    soak.expect_failover()
    soak.site.store.start()


# ---- disks: docs/runbooks/disk.md


@event
def full_disk(soak):
    disk = soak.choose_disk(soak.choose(soak.site.brokers))
    disk.fill()
    soak.expect_failover()
    disk.free_up_space()


@event
def two_full_disks(soak):
    """Replicas grow together, so their disks fill up together. A partition that is on neither must take writes."""
    pair = soak.choose([(a, b) for a, b in itertools.combinations(soak.site.brokers, 2) if a.rack != b.rack])
    affected = {name for machine in pair for name in os.listdir(machine.disks[1].path / "moldau")}
    for machine in pair:
        machine.disks[1].fill()
    time.sleep(FAULT_SECONDS)
    soak.expect_writes(lambda client, partition: f"{client.topic}-{partition}" not in affected)
    for machine in pair:
        machine.disks[1].free_up_space()


@event
def hung_disk(soak):
    machine = soak.choose(soak.site.brokers)
    with soak.choose_disk(machine).frozen():
        soak.expect_failover()


@event
def restart_with_hung_disk(soak):
    """While a data disk hangs, a topic is deleted and created again, and the node restarts: docs/operations.md."""
    machine = soak.choose(soak.site.brokers)
    create, delete = "moldau topic create passing --partitions 6", "moldau topic delete passing -y"
    soak.site.run(create)
    soak.expect_replicas()
    with machine.disks[1].frozen():
        for command in (delete, create):
            soak.site.run(command)
        soak.expect_failover()
        old, machine.process = machine.process, None
        old.terminate()
        eventually(lambda: machine.get("/health")[0] == 0, f"{machine} gives up its ports")
        machine.start()
        soak.expect_service()
    old.wait(TIMEOUT)
    machine.end_service()
    machine.start()
    soak.site.run(delete)
    for stray in machine.disks[1].path.glob("moldau/passing-*-stray"):  # of the first topic; the node's log says so
        shutil.rmtree(stray)


def move_replicas(soak, machine, names, disk):
    for name in names:
        soak.site.run(f"moldau directory move {' '.join(name.rsplit('-', 1))} {disk.path}/moldau -b {machine.bootstrap}")
    settle(lambda: set(names) - set(os.listdir(disk.path / "moldau")))


def hang_dedicated_disk(soak):
    led = {number: sorted(name for name in names if name.startswith(("orders-", "clicks-", "jobs-")))
           for number, names in soak.site.replicas(only_leaders=True).items()}
    machine = soak.choose([broker for broker in soak.site.brokers if led.get(broker.number)])
    others = soak.site.replicas()[machine.number] & set(os.listdir(machine.disks[1].path / "moldau"))
    chosen = soak.choose(led[machine.number])
    move_replicas(soak, machine, others - {chosen}, machine.disks[0])
    move_replicas(soak, machine, [chosen], machine.disks[1])
    witness = next(broker for broker in soak.site.brokers if broker is not machine)
    with machine.disks[1].frozen():
        if soak.expect(NO_SERVICE, lambda: witness.leader_of(chosen) in (None, machine.number) and f"{machine} still leads {chosen}", FAILOVER_SECONDS):
            soak.expect_service()
    soak.expect_replicas()
    move_replicas(soak, machine, others & soak.site.replicas()[machine.number], machine.disks[1])


@event
def hung_dedicated_disk(soak):
    """The operator has given one partition a disk of its own, so most of the node goes on when that disk hangs. What goes
    on depends on the partition's shard, so this tries several.
    """
    for _ in range(3):
        hang_dedicated_disk(soak)


def fail_disk(soak, machine, disk):
    disk.inject_failure()
    soak.expect_failover()
    check(disk is machine.disks[0] or machine.running(), f"{machine} has exited, although its metadata log is on another disk")
    machine.end_service()


@event
def failed_disk(soak):
    machine = soak.choose(soak.site.brokers)
    disk = soak.choose_disk(machine)
    fail_disk(soak, machine, disk)
    disk.repair()
    machine.boot()
    machine.start()


def replace_disk(soak, index):
    machine = soak.choose(soak.site.brokers)
    fail_disk(soak, machine, machine.disks[index])
    machine.disks[index].replace()
    machine.start()


@event
def replaced_data_disk(soak):
    replace_disk(soak, 1)


@event
def replaced_metadata_disk(soak):
    replace_disk(soak, 0)


# ---- power: docs/runbooks/node-down.md


@contextlib.contextmanager
def without_power(soak, machines):
    for machine in machines:
        machine.freeze()
    for machine in machines:
        for disk in machine.disks:
            disk.lose_power()
    for machine in machines:
        cut(soak, machine, [0] if len(machines) > 1 else [0, *nodes(soak)])  # or its peers would see the connections close
        machine.kill()
    yield
    for machine in machines:
        for disk in machine.disks:
            disk.repair()
        machine.boot()
    soak.site.network.heal()
    soak.site.start(machines)


@event
def power_loss(soak):
    with without_power(soak, [soak.choose_node()]):
        soak.expect_failover()


@event
def blackout(soak):
    """Without durable acknowledgments, this may lose the unflushed records, and the soak keeps it for last. New
    producers must then be served, and the records from before the event must be intact.
    """
    may_lose_records = not soak.site.layout.has_durable_acks
    if may_lose_records:
        soak.monitor.accepted.append("has no members")  # the consumers have ended with the verdict
        soak.site.run(f"sync -f {' '.join(str(disk.path) for machine in soak.site.machines for disk in machine.disks)}")
        soak.applications.start(kinds=("producer", "transactions"))
        soak.expect_writes()
        time.sleep(FAULT_SECONDS)
    with without_power(soak, soak.site.machines):
        if may_lose_records:
            soak.applications.kill()
    if may_lose_records:
        soak.expect_replicas()
        soak.applications.start(kinds=("producer", "transactions"))
        soak.expect_service()
        time.sleep(FAULT_SECONDS)
        for hanging in soak.site.query(f"transaction find-hanging --older-than {FAULT_SECONDS}s") or []:  # as the doctor advises
            soak.note(soak.site.run("moldau transaction abort {topic} {partition} {start_offset} -y".format(**hanging)).strip())


# ---- maintenance


@event
@without_outage
def rolling_restart(soak):
    for machine in soak.site.machines:
        restart(soak, machine)


@event
@without_outage
def new_certificates(soak):
    for machine in soak.site.machines:
        machine.renew_certificate()
    for broker in soak.site.brokers:
        expected = broker.certificate.certificate.read_text()
        eventually(lambda: ssl.get_server_certificate((broker.host, broker.port), timeout=TIMEOUT) == expected, f"{broker} has its new certificate")


@event
@without_outage
def added_partitions(soak):
    for topic in workload.GROWING_TOPICS:
        added = soak.applications.partitions[topic]
        if added < MAX_PARTITIONS:
            soak.site.run(f"moldau consume {topic} --group stopped -n 1")
            soak.site.run(f"moldau topic add-partitions {topic} -n 1 -y")
            soak.applications.partitions[topic] += 1
            eventually(lambda: (added, 0) in {(each["partition"], each["committed"]) for each in soak.site.query("group describe stopped")["partitions"]},
                       f"a stopped group begins {topic}-{added} at offset 0")
            eventually(lambda: soak.site.attempt("moldau group describe stopped", MOLDAU_BOOTSTRAP_SERVER=soak.standby.bootstrap).returncode == 0,
                       "the standby has that group")
            soak.site.run("moldau group delete stopped -y")


@event
@without_outage
def added_and_drained_broker(soak):
    """As in docs/balancing.md."""
    site, machine = soak.site, soak.site.spare
    machine.start()
    site.machines.append(machine)
    if not site.layout.has_old_features:
        site.run(f"moldau cluster config --broker {machine.number} --unset cordoned.log.dirs")  # from its last visit
    eventually(lambda: len(site.replicas()[machine.number]) >= 20, f"the balancer fills {machine}")
    soak.expect_service()
    scope, key, value = ("", "moldau.balancer.enable", "false") if site.layout.has_old_features else (f"--broker {machine.number}", "cordoned.log.dirs", "*")
    site.run(f"moldau cluster config {scope} --set '{key}={value}'")
    with concurrent.futures.ThreadPoolExecutor() as terminal:
        drain = terminal.submit(site.run, f"moldau cluster drain {machine.number} --unregister -y", seconds=2 * TIMEOUT)
        eventually(lambda: (drain.done() and drain.result()) or not site.replicas()[machine.number], f"{machine} is drained")
        site.machines.remove(machine)
        machine.stop()
        drain.result()
    if site.layout.has_old_features:
        site.run(f"moldau cluster config --unset {key}")
    for disk in machine.disks:
        disk.replace()


# ---- the standby


@event
@without_outage
def standby_away(soak):
    """It must catch up by itself, from the store if the brokers have deleted their segments meanwhile."""
    standby, fault = soak.standby, soak.choose(["killed", "cut off"])
    if fault == "killed":
        standby.kill()
    else:
        cut(soak, standby, nodes(soak))
    time.sleep(4 * FAULT_SECONDS)
    if fault == "killed":
        standby.start()
    soak.site.network.heal()
