"""Disasters that take acknowledged records, so they come after the clients' history has been judged. Each strikes while
the job counts orders and money moves between two topics, and ends with the restore of the whole cluster. Counts and
sums must then be exact.
"""
import concurrent.futures
import contextlib
import functools
import itertools
import json
import re
import shutil
import threading
import time

from confluent_kafka import KafkaException, Producer

from tests.harness.checks import equal, eventually, settle
from tests.harness.history import Anomaly, Violation
from tests.soak import anomalies, workload
from tests.soak.cluster import PASSWORD

DISASTERS = {}
ACCOUNTS = ("debits", "credits")
TOPICS = ("orders", "totals", *ACCOUNTS)
DAMAGE = 4  # an exit code


class Bank:
    """Writes each amount to both accounts in one transaction, and an order for the job."""

    def __init__(self, soak, accounts=ACCOUNTS, cluster=None):
        self.accounts = accounts
        self.settings = {"bootstrap.servers": (cluster or soak.site).bootstrap, "log_level": 0, "linger.ms": 0, "enable.idempotence": True,
                         **soak.site.security("admin").for_librdkafka()}
        self.name, self.transfers, self.stopping = f"bank-{len(soak.steps)}-{len(soak.steps[-1].notes)}", 0, threading.Event()
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        while not self.stopping.is_set():
            with contextlib.suppress(KafkaException):
                self.transfer()

    def transfer(self):
        money, orders = Producer(self.settings | {"transactional.id": "bank"}), Producer(self.settings)
        try:
            money.init_transactions(2)
            for amount in itertools.takewhile(lambda _: not self.stopping.is_set(), itertools.count(self.transfers * 1000)):
                money.begin_transaction()
                for shift, topic in enumerate(self.accounts):
                    money.produce(topic, f"{self.name}:{amount}:", partition=(amount + shift) % workload.PARTITIONS)
                orders.produce("orders", f"{self.name}:{amount}:", partition=amount % workload.PARTITIONS)
                money.commit_transaction(2)
                self.transfers += 1
                time.sleep(0.02)
        finally:
            for producer in (money, orders):
                producer.purge()


def read_all(soak):
    with concurrent.futures.ThreadPoolExecutor() as readers:
        return dict(zip(TOPICS, readers.map(functools.partial(soak.applications.read, is_busy=True), TOPICS)))


def size_of(soak, topic):
    return sum(map(len, soak.applications.read(topic, is_busy=True).values()))


@contextlib.contextmanager
def in_business(soak):
    """Yields once both applications have made progress, and ends them."""
    counted = size_of(soak, "totals")
    soak.applications.start_job({"group.instance.id": "job", "commit.interval.ms": 100})
    bank = Bank(soak)
    try:
        eventually(lambda: bank.transfers > 20 and size_of(soak, "totals") > counted, "the applications work")
        yield
    finally:
        bank.stopping.set()
        soak.applications.job.kill()


def back_up(soak):
    """Returns the time of a new point, and records that it must have."""
    logs = read_all(soak)
    point = eventually(lambda: (made := soak.site.query("backup now")) and made["complete"] and made, "there is a complete point")
    time.sleep(soak.random.random())
    return point["time"], logs


def check_kept(soak, logs):
    """Returns the logs as they are now."""
    found = read_all(soak)
    for topic, log in logs.items():
        soak.report_all(Violation(Anomaly.LOST_WRITE, f"{topic}: partition {partition} lacks records that the backup has")
                        for partition, records in log.items() if found[topic][partition][:len(records)] != records)
    return found


def kill_all(site):
    for machine in site.machines:
        machine.kill()


def restore_cluster(soak, time_of_point):
    """As in docs/backup-and-restore.md. Erases every disk first."""
    site = soak.site
    users = sorted({"admin", "mirror", "totals", *(client.user for client in soak.applications.clients.values())})
    options = [f"--at {time_of_point}" if time_of_point else "", "--quiet-time 1s --accept-differences",
               *(f"--add-scram SCRAM-SHA-512=[name={user},password={PASSWORD}]" for user in users)]

    def restore(machine):
        for disk in machine.disks:
            shutil.rmtree(disk.path / "moldau", ignore_errors=True)
        return json.loads(site.run(f"moldau --json restore -c {machine.properties_file} {' '.join(options)}", **machine.environment))

    with concurrent.futures.ThreadPoolExecutor(len(site.machines)) as terminals:
        for report in terminals.map(restore, site.machines):
            equal([text for text in report["differences"] if not text.startswith(f"Broker {site.spare.number} ")], [], "the differences")
    site.start(site.machines)
    soak.expect_replicas()


def check_exact(soak, logs, is_job_finished=False):
    debits, credits = (sorted(record for records in logs[topic].values() for _, record in records) for topic in ACCOUNTS)
    if debits != credits:
        soak.report(Anomaly.TORN_TRANSACTION, f"only one account has {sorted(set(debits) ^ set(credits))[:3]}")
    soak.report_all(violation for violation in anomalies.count_violations(logs["orders"], logs["totals"])
                    if is_job_finished or violation.anomaly != Anomaly.UNSEEN_WRITE)
    soak.note(f"{len(debits)} transfers with a sum of {sum(amount for _, amount in debits)}, {sum(map(len, logs['totals'].values()))} counts")


def disaster(function):
    """The function returns the time of the point to restore, or None for the newest, and records that it must have."""
    @functools.wraps(function)
    def with_restore(soak):
        time_of_point, logs = function(soak)
        kill_all(soak.site)
        restore_cluster(soak, time_of_point)
        check_exact(soak, check_kept(soak, logs))
        finish_counting(soak)  # or the doctor rightly warns of the job's lag
    DISASTERS[function.__name__] = with_restore
    return with_restore


def open_accounts(soak):
    for topic, options in zip(ACCOUNTS, (workload.TIERED, "")):
        soak.site.run(f"moldau topic create {topic} -p {workload.PARTITIONS} {options}")
        soak.applications.partitions[topic] = workload.PARTITIONS
    soak.applications.running = []


def finish_counting(soak):
    soak.applications.start_job({"group.instance.id": "job"})
    settle(lambda: size_of(soak, "totals") < size_of(soak, "orders"))
    soak.applications.job.kill()
    check_exact(soak, read_all(soak), is_job_finished=True)


def fail_over_and_back(soak):
    """As in docs/disaster-recovery.md. A failover may tear transactions, so the money moves between other topics than in the
    disasters that follow, and nothing is restored.
    """
    site, standby, accounts = soak.site, soak.standby, ("payments", "devices")
    login = f"--source-config {site.admin_file}"

    def do_business(cluster, then=lambda: None):
        soak.note(f"business at {cluster.bootstrap}")
        bank = Bank(soak, accounts, cluster)
        try:
            eventually(lambda: bank.transfers > 50, "the bank works")
            then()
        finally:
            bank.stopping.set()

    def read(cluster):
        return {topic: soak.applications.read(topic, cluster=cluster) for topic in (*accounts, "orders", "totals")}

    def lose_site():
        for machine in site.machines:
            site.network.block(machine.number, standby.number)
        time.sleep(1)  # these transfers never reach the standby
        kill_all(site)

    do_business(site, then=lose_site)
    site.network.heal()
    standby.run("moldau mirror stop from-site --force --yes")
    if any(step.name == "added_partitions" for step in soak.steps):
        standby.run("moldau group delete stopped -y")  # the mirror has kept it, and the failback would bring it back
    do_business(standby)
    site.start(site.machines)
    soak.expect_replicas()
    site.run("moldau backup now")  # so that a restore point has the records that will be discarded
    site.run(f"moldau mirror create from-standby --from {standby.bootstrap} {login} && moldau mirror start from-standby --yes")
    eventually(lambda: site.query("mirror describe from-standby")["state"] == "FAILED", "the site has records that the standby lacks")
    saved = site.directory / "never-copied"
    eventually(lambda: site.attempt(f"moldau mirror recover from-standby --yes --save-to {saved}-{time.monotonic_ns()}")
               and site.attempt("moldau mirror describe from-standby --wait").returncode == 0, "the site has caught up")
    site.run(f"moldau mirror verify from-standby {login}")
    logs = read(standby)
    site.run("moldau mirror stop from-standby")
    if read(site) != logs or any(logs[topic][partition][:len(records)] != records for topic in logs for partition, records in soak.logs[topic].items()):
        soak.report(Anomaly.LOST_WRITE, "after the failback, the site lacks records that the standby had")
    standby.run("moldau mirror start from-site --yes")
    do_business(site)
    standby.run(f"moldau mirror describe from-site --wait && moldau mirror verify from-site {login}")
    site.run("moldau mirror delete from-standby")
    standby.stop()
    site.run("moldau backup now")
    soak.monitor.accepted += eventually(lambda: {finding["summary"] for finding in site.query("doctor")["findings"] if "this cluster has lost" in finding["summary"]},
                                        "the doctor names the restore point that has the discarded records")
    finish_counting(soak)


DISASTERS[fail_over_and_back.__name__] = fail_over_and_back


@disaster
def all_disks_lost(soak):
    with in_business(soak):
        _, logs = back_up(soak)
        kill_all(soak.site)
    return None, logs


@disaster
def stopped_and_lost(soak):
    with in_business(soak):
        logs = read_all(soak)
        for machine in reversed(soak.site.machines):
            machine.stop()
    first = soak.site.brokers[0]
    points = json.loads(soak.site.run(f"moldau --json backup list -c {first.properties_file}", **first.environment))
    return [point["time"] for point in points if point["complete"]][-1], logs


def lose_replicas(soak, brokers, point):
    """The metadata survives. The logs that continue have the backup's records, also after further writes and points."""
    kill_all(soak.site)
    for machine, topic in itertools.product(brokers, TOPICS):
        for directory in machine.directory.glob(f"disks/*/moldau/{topic}-[0-9]"):
            shutil.rmtree(directory)
    soak.site.start(soak.site.machines)
    settle(lambda: soak.site.attempt("moldau cluster elect --unclean --yes") and soak.site.status_problem())
    soak.site.run("echo later:0: | moldau produce debits -p 0 && moldau backup now")
    check_kept(soak, point[1])
    return point


@disaster
def all_replicas_lost(soak):
    with in_business(soak):
        point = back_up(soak)
        kill_all(soak.site)
    return lose_replicas(soak, soak.site.brokers, point)


@disaster
def only_stale_replicas_left(soak):
    stale = soak.choose(soak.site.brokers)
    with in_business(soak):
        stale.stop()
        point = back_up(soak)
        kill_all(soak.site)
    return lose_replicas(soak, [broker for broker in soak.site.brokers if broker is not stale], point)


@disaster
def topic_deleted(soak):
    topic = soak.choose(ACCOUNTS)
    with in_business(soak):
        time_of_point, logs = back_up(soak)
        soak.site.run(f"moldau topic delete {topic} -y && moldau backup now")
    soak.site.run(f"moldau restore --topic {topic} -c {soak.site.brokers[0].properties_file}", **soak.site.brokers[0].environment)
    check_kept(soak, logs)
    return time_of_point, logs


@disaster
def backup_deleted(soak):
    site = soak.site
    with in_business(soak):
        back_up(soak)
        for key in site.store.list("moldau/objects/"):
            site.store.delete(key)
        done = site.attempt(f"moldau tiers verify -c {site.brokers[0].properties_file}", **site.brokers[0].environment)
        equal(done.returncode, DAMAGE, "the exit code of tiers verify")
        _, logs = back_up(soak)
        kill_all(site)
    return None, logs


@disaster
def failback(soak):
    """The cluster is restored elsewhere, and then the first site returns and takes the store back."""
    site, disks = soak.site, [disk.path for machine in soak.site.machines for disk in machine.disks]
    with in_business(soak):
        back_up(soak)
        kill_all(site)
    for disk in disks:
        (disk / "moldau").rename(disk / "first-site")
    restore_cluster(soak, None)
    site.run("echo elsewhere:0: | moldau produce debits -p 0 && moldau backup now")
    kill_all(site)
    for disk in disks:
        shutil.rmtree(disk / "moldau")
        (disk / "first-site").rename(disk / "moldau")
    site.start(site.machines)
    advice = eventually(lambda: re.search(r"create the empty object (\S+)", site.brokers[0].http("/health")), "/health gives advice")
    site.store.put(advice[1], b"")
    with in_business(soak):
        _, logs = back_up(soak)
        kill_all(site)
    return None, logs
