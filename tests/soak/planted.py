"""Sabotage that must turn the soak red. Each acts on the real cluster, behind the applications' backs, and runs only if
--events names it. test_planted.py says what the soak must report.
"""
import itertools
import signal
import socket
import ssl
import time

from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient

from tests.harness.history import of_kind
from tests.soak import events, workload

PLANTED = {}


def planted(function):
    PLANTED[function.__name__] = function
    return function


def repeat_first_record(soak, topic):
    soak.site.run(f"moldau consume {topic}:0 --from-beginning -n 1 | moldau produce {topic} -p 0")


@planted
def plant_lost_write(soak):
    soak.site.run("moldau topic trim clicks:0 --offset 1 --yes")


@planted
def plant_duplicate(soak):
    repeat_first_record(soak, "archive")


@planted
def plant_inconsistent_offset(soak):
    repeat_first_record(soak, "jobs")
    soak.site.run("moldau topic trim jobs:0 --offset 1 --yes")


@planted
def plant_torn_abort(soak):
    """Makes one record of an aborted transaction visible."""
    event = of_kind(soak.applications.events["payments"], "aborted")[0]
    soak.site.run(f"echo {event.client}:{event.details[1]}: | moldau produce payments -p {event.details[0]}")


@planted
def plant_skip(soak):
    """A foreign member commits past some records."""
    soak.site.run("moldau consume clicks -g classic -n 30")


@planted
def plant_wrong_state(soak):
    soak.site.run("echo nobody/0:1: | moldau produce totals -p 0")


@planted
def plant_early_delivery(soak):
    soak.site.run("moldau topic alter reminders.scheduled --set moldau.schedule.delay.ms=0")


@planted
def plant_late_delivery(soak):
    soak.site.run("moldau topic alter reminders.scheduled --set moldau.schedule.delay.ms=12000")


@planted
def plant_invented_record(soak):
    soak.site.run("echo nobody:0: | moldau produce payments -p 0")


@planted
def plant_open_access(soak):
    soak.site.run("moldau acl add '*' read --topic payments")


@planted
def plant_stale_standby(soak):
    soak.standby.run("moldau mirror pause from-site")


@planted
def plant_incomplete_backup(soak):
    soak.site.run("moldau topic alter orders --set moldau.backup.enable=false")


@planted
@events.without_outage
def plant_outage(soak):
    for machine in soak.site.machines:
        machine.kill()
    time.sleep(25)
    soak.site.start(soak.site.machines)


@planted
def plant_crash(soak):
    process = soak.site.brokers[-1].process
    process.send_signal(signal.SIGSEGV)
    process.wait()


@planted
def plant_memory_growth(soak):
    """100 MB of offset metadata on one coordinator: "Aa" and "BB" have the same hash."""
    admin = AdminClient({"bootstrap.servers": soak.site.bootstrap, "log_level": 0, **soak.site.security("admin").for_librdkafka()})
    offsets = [TopicPartition(topic, partition, 10**9, "x" * 4000) for topic in workload.TOPICS for partition in range(workload.PARTITIONS)]
    for group in map("".join, itertools.product(("Aa", "BB"), repeat=9)):
        admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(group, offsets)])[group].result()


@planted
def plant_descriptor_growth(soak):
    broker, context = soak.site.brokers[0], ssl.create_default_context(cafile=soak.site.authority.certificate)
    context.load_cert_chain(soak.site.authority.issue("intruder").both)
    for _ in range(800):
        soak.site.world.enter_context(context.wrap_socket(socket.create_connection((broker.host, 9094)), server_hostname=broker.host))


@planted
def plant_stray_file(soak):
    (soak.site.brokers[0].disks[1].path / "moldau" / "forgotten.tmp").touch()


@planted
def plant_lasting_alarm(soak):
    soak.site.run("moldau topic alter jobs --set min.insync.replicas=1")


@planted
def plant_silent_stall(soak):
    soak.site.run("moldau quota set --user archive-reader consumer_byte_rate=1")


@planted
def plant_no_recovery(soak):
    soak.site.brokers[-1].kill()
