"""A node must refuse to start if its log directories belong to another node or are unusable. It must report the
directory, the config key and the fix, and modify nothing.
"""
import os
import pathlib
import shutil
import socket
import subprocess

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.directories import node_with_directories

# Permissions do not stop root, but read-only mounts do. These mounts disappear when the process exits.
READ_ONLY = 'for path in $READ_ONLY; do mount --bind "$path" "$path" && mount -o remount,bind,ro "$path" || exit 99; done; exec "$@"'


def listing(directory):
    """Returns all files under `directory` with their modes, sizes and mtimes."""
    found = {}
    for path in sorted(pathlib.Path(directory).rglob("*")):
        status = path.lstat()
        found[str(path.relative_to(directory))] = (status.st_mode, status.st_size, status.st_mtime_ns)
    return found


def changes(before, after):
    return sorted(name for name in before.keys() | after.keys() if before.get(name) != after.get(name))


def expect_startup_failure(node, what, message, read_only=(), code=1):
    """Starts the node, which must exit with `code`, print `message` and change no file."""
    disks = node.directories[0].parent
    before = listing(disks)
    command, environment = node.command(), dict(os.environ)
    if read_only:
        command = ["unshare", "--mount", "--propagation", "private", "sh", "-c", READ_ONLY, "sh", *command]
        environment["READ_ONLY"] = " ".join(map(str, read_only))
    result = subprocess.run(command, cwd=node.directory, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT)
    output = result.stdout + result.stderr
    check(result.returncode == code, f"{what}: exited with code {result.returncode}; output:\n{output}")
    check(message in output, f"{what}: expected the message\n  {message}\nbut got\n{output}")
    equal(changes(before, listing(disks)), [], f"{what}: modified files")


def stopped_node(world, name, directories=2, **properties):
    """Returns a node that has used its directories and was then stopped cleanly."""
    node = node_with_directories(world, "moldau", name, directories, **properties)
    # Keep the log directories apart from the files that the harness writes.
    node.directories = [node.directory / "disks" / path.name for path in node.directories]
    node.directories[0].parent.mkdir()
    set_directories(node, node.directories)
    with node:
        node.start()
        admin = AdminClient({"bootstrap.servers": node.bootstrap, "log_level": 0})
        admin.create_topics([NewTopic("t", 4, 1)])["t"].result(TIMEOUT)
        node.stop()
    return node


def set_directories(node, paths):
    node.properties["log.dirs"] = ",".join(map(str, paths))


def cluster_of(directory):
    lines = (directory / "meta.properties").read_text().splitlines()
    return next(line.partition("=")[2] for line in lines if line.startswith("cluster.id="))


def expect_start(node):
    with node:
        node.start()
        node.stop()


def test_node_id_mismatch(world):
    """Startup fails if the log directories belong to another node."""
    node = stopped_node(world, "other-node")
    node.properties["node.id"] = "7"
    expect_startup_failure(node, "all directories", f"{node.directories[0]} belongs to node 1, but node.id is 7: list this node's own directory in log.dirs, "
                           "or set node.id=1")
    new = node.directories[0].parent / "new"
    set_directories(node, [new, node.directories[1]])
    expect_startup_failure(node, "listed after a new directory", f"{node.directories[1]} belongs to node 1, but node.id is 7")
    node.properties["node.id"] = "1"
    set_directories(node, node.directories)
    expect_start(node)


def test_cluster_id_mismatch(world):
    """Startup fails if the log directories belong to two different clusters."""
    node, other = stopped_node(world, "cluster"), stopped_node(world, "other-cluster")
    foreign = shutil.move(other.directories[0], node.directories[0].parent / "foreign")
    cluster_id, foreign_cluster_id = cluster_of(node.directories[0]), cluster_of(foreign)
    set_directories(node, [*node.directories, foreign])
    expect_startup_failure(node, "a directory from another cluster", f"{foreign} belongs to cluster {foreign_cluster_id}, but {node.directories[0]} belongs to {cluster_id}: "
                           "all log.dirs must have the same cluster.id")
    set_directories(node, node.directories)
    expect_start(node)


def test_duplicate_directory(world):
    """Startup fails if one directory is listed twice, even under different paths."""
    node = stopped_node(world, "twice")
    first, second = node.directories
    link, new = first.parent / "link", first.parent / "new"
    link.symlink_to(first.name)
    # A literal duplicate is a configuration error (exit code 2). The others are only detected by resolving the paths.
    for paths, names, code in (([new, first, second, first], f"log.dirs lists {first} twice", 2),
                               ([new, first, f"{first}/"], f"log.dirs lists {first} twice", 1),
                               ([new, first, second, link], f"log.dirs lists the same directory twice, as {first} and as {link}", 1),
                               ([link / "new", first / "new"], f"log.dirs lists the same directory twice, as {link}/new and as {first}/new", 1)):
        set_directories(node, paths)
        expect_startup_failure(node, names, f"{names}: remove the duplicate", code=code)
    set_directories(node, [new, first, second])
    node.properties["metadata.log.dir"] = str(link)
    expect_startup_failure(node, "the metadata directory", f"metadata.log.dir: {link} is the directory that log.dirs lists as {first}: set metadata.log.dir={first}")
    del node.properties["metadata.log.dir"]
    set_directories(node, node.directories)
    expect_start(node)


def test_read_only(world):
    """Startup fails if the metadata directory is on a read-only file system."""
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
        pytest.skip("mounting needs root")
    node = stopped_node(world, "read-only")
    first, second = node.directories
    new = first.parent / "new"
    remedy = "Read-only file system: remount that disk read-write, add it to ReadWritePaths= of the systemd service, or remove the directory from the configuration"
    expect_startup_failure(node, "all directories", f"log.dirs: cannot lock {first}/.lock: {remedy}", node.directories)
    # The first directory contains the metadata.
    expect_startup_failure(node, "the first directory", f"log.dirs: cannot lock {first}/.lock: {remedy}", [first])
    node.properties["metadata.log.dir"] = str(first)
    set_directories(node, [second, new])
    expect_startup_failure(node, "the metadata directory, with a missing log directory", f"metadata.log.dir: cannot lock {first}/.lock: {remedy}", [first])
    new.mkdir()
    expect_startup_failure(node, "the metadata directory, with an empty log directory", f"metadata.log.dir: cannot lock {first}/.lock: {remedy}", [first])
    set_directories(node, [new, first])
    expect_startup_failure(node, "the metadata directory, listed after an empty one", f"log.dirs: cannot lock {first}/.lock: {remedy}", [first])
    del node.properties["metadata.log.dir"]
    set_directories(node, [new])
    expect_startup_failure(node, "a new directory", f"log.dirs: cannot lock {new}/.lock: {remedy}", [new])
    set_directories(node, node.directories)
    expect_start(node)


def check_port_conflicts(world):
    """Checks that the first and later startups fail while a port is in use. Returns the node."""
    node = node_with_directories(world, "moldau", "port", 1)
    node.directories = [node.directory / "disks" / "disk0"]
    node.directories[0].parent.mkdir()
    set_directories(node, node.directories)
    message = "Another process is using this port"
    with socket.create_server(("127.0.0.1", node.port)):
        expect_startup_failure(node, "first startup", message)
    check(not node.directories[0].exists(), "the failed startup created the directory")
    expect_start(node)
    for port in (node.port, node.port + 1):
        with socket.create_server(("127.0.0.1", port)):
            set_directories(node, [*node.directories, node.directories[0].parent / "new" / "disk1"])
            expect_startup_failure(node, "later startup with an added directory", message)
    set_directories(node, node.directories)
    return node


def test_port_in_use(world):
    """Startup fails without modifying any files if a listener port is in use."""
    expect_start(check_port_conflicts(world))


def obey_permissions(node):
    command = node.command()
    if os.geteuid() == 0:
        node.command = lambda: ["setpriv", "--bounding-set=-dac_override,-dac_read_search", *command]


def test_new_disk_of_another_user(world):
    """A directory that cannot be created is offline. Nothing was written there, so a reboot would not help."""
    node = stopped_node(world, "forbidden")
    disk = node.directories[0].parent / "new"
    disk.mkdir(mode=0o555)
    set_directories(node, [*node.directories, disk / "moldau"])
    obey_permissions(node)
    with node:
        node.start()
        node.stop()
    check(f"{disk}/moldau is offline" in node.output(200) and "reboot" not in node.output(200), node.output(200))


def test_inaccessible_log(world):
    """A file that the node may not open takes only its own partition offline."""
    node = stopped_node(world, "inaccessible", **{"moldau.partition.sleep.ms": "-1"})
    segment = next(node.directories[0].glob("t-*/*.log"))
    segment.chmod(0)
    obey_permissions(node)
    with node:
        node.start()
        health = eventually(lambda: "cannot be opened" in (text := node.http("/health")) and text, "the health check names the log")
        check(segment.parent.name in health and "has failed" not in health, health)
        check("Give this user permission" in node.output(200), node.output(200))
        equal(node.metric("moldau_damaged_replicas"), 1, "offline replicas")
        node.stop()
