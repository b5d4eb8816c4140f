"""Volume: a small file system that a test can fill, empty and break. It is ext4 on a loop device, or tmpfs.

The test has its own mount namespace, so its mounts never outlive it.
"""
import contextlib
import ctypes
import fcntl
import functools
import os
import pathlib
import shutil
import struct
import subprocess

import pytest

from tests.harness.checks import eventually

CLONE_NEWNS = 0x20000
EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH = 0x8004587D, 2


@functools.cache
def enter_mount_namespace():
    """Moves this thread, and any processes it starts later, into a private mount namespace."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS):
        pytest.skip(f"mounting needs root: {os.strerror(ctypes.get_errno())}")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    # `ip netns exec` copies the mounts. Unless an unmount reaches these copies, the file system stays in use.
    subprocess.run(["mount", "--make-rshared", "/"], check=True)


class Volume:
    def __init__(self, directory, name, size_mb):
        enter_mount_namespace()
        self.path = pathlib.Path(directory) / name
        self.path.mkdir(parents=True)
        self.kind = None
        self.image = image = pathlib.Path(directory) / f"{name}.img"
        with open(image, "wb") as file:
            file.truncate(size_mb << 20)
        # Reserve no blocks for root (-m 0), because the test runs as root.
        if shutil.which("mkfs.ext4") and not subprocess.run(["mkfs.ext4", "-q", "-m", "0", image], capture_output=True).returncode \
                and not subprocess.run(["mount", "-o", "loop", image, self.path], capture_output=True).returncode:
            self.kind = "ext4"
        elif not subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size_mb}m", "moldau-test", self.path], capture_output=True).returncode:
            self.kind = "tmpfs"
        else:
            pytest.skip("neither a loop device nor a tmpfs can be mounted")

    @property
    def ballast(self):
        return self.path / "ballast"

    def free_bytes(self):
        space = os.statvfs(self.path)
        return space.f_bavail * space.f_frsize

    def fill(self, leave_bytes=0):
        """Fills the file system except for `leave_bytes`. Any step may fail, because a node takes space meanwhile."""
        with open(self.ballast, "ab", buffering=0) as file:  # with a buffer, close() would repeat a failed write
            with contextlib.suppress(OSError):
                if (bulk := self.free_bytes() - leave_bytes - (8 << 20)) > 0:
                    os.posix_fallocate(file.fileno(), file.tell(), bulk)
            for block in (1 << 20, 4096):
                with contextlib.suppress(OSError):
                    while self.free_bytes() >= leave_bytes + block:
                        file.write(b"x" * block)

    def take_node_ballast(self):
        """On a full file system, also fills the space that the running node releases."""
        lock, = self.path.rglob(".lock")
        eventually(lambda: lock.stat().st_blocks == 0, "the node releases its ballast")
        self.fill()

    def free_up_space(self):
        self.ballast.unlink(missing_ok=True)

    def inject_failure(self):
        """Makes all writes fail, as after an error in ext4's journal. A tmpfs becomes read-only."""
        option = "remount,abort" if self.kind == "ext4" else "remount,ro"
        return subprocess.run(["mount", "-o", option, self.path], capture_output=True).returncode == 0

    @contextlib.contextmanager
    def frozen(self):
        """Makes all writes hang. Only for ext4, like lose_power() and replace().

        Nothing can kill a process that waits for such a write. So a process that our cleanups spare does the thawing,
        also if this one is killed.
        """
        assert self.path.is_mount(), "this would freeze the machine's own file system"
        script = 'trap "" PIPE; fsfreeze --freeze "$0" || exit; echo; read -r line; fsfreeze --unfreeze "$0"'
        with subprocess.Popen(["sh", "-c", script, self.path], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              env={"PATH": os.environ["PATH"]}, start_new_session=True) as guard:
            assert guard.stdout.readline(), f"cannot freeze {self.path}"
            yield

    def lose_power(self):
        """Stops all I/O at once. After repair(), whatever was only in the page cache is gone."""
        root = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(root, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        finally:
            os.close(root)

    def replace(self):
        """Mounts an empty file system in place of this one, which must not be in use."""
        for command in (["umount", self.path], ["mkfs.ext4", "-qF", "-m", "0", self.image], ["mount", "-o", "loop", self.image, self.path]):
            subprocess.run(command, check=True, capture_output=True)

    def repair(self):
        """Repairs and remounts the file system, which must not be in use."""
        if self.kind == "ext4":
            subprocess.run(["umount", self.path], check=True)
            subprocess.run(["e2fsck", "-fy", self.image], capture_output=True)
            subprocess.run(["mount", "-o", "loop", self.image, self.path], check=True)
        else:
            subprocess.run(["mount", "-o", "remount,rw", self.path], check=True)

    def close(self):
        subprocess.run(["umount", "--lazy", self.path], capture_output=True)
