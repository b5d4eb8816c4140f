"""A disk in memory whose flushes take a fixed time: ext4 on a loop device, on a file that this program serves by FUSE.

Like a disk with one queue, it does nothing else during a flush. Needs root.
"""
import contextlib
import ctypes
import errno
import mmap
import os
import pathlib
import struct
import subprocess
import sys
import time

SIZE_BYTES = 4 << 30
MAX_WRITE_BYTES = 128 << 10
FORGET, GETATTR, OPEN, READ, WRITE, RELEASE, FSYNC, FLUSH, INIT, BATCH_FORGET = 2, 3, 14, 15, 16, 18, 20, 25, 26, 42  # <linux/fuse.h>
DIRECT_IO, BIG_WRITES = 1, 32


def serve(image, flush_seconds):
    device = os.open("/dev/fuse", os.O_RDWR)
    if ctypes.CDLL(None).mount(b"slow-disk", image.encode(), b"fuse", 0, f"fd={device},rootmode=100000,user_id=0,group_id=0".encode()):
        raise SystemExit(f"cannot mount {image}")
    print(flush=True)
    contents = mmap.mmap(-1, SIZE_BYTES, mmap.MAP_PRIVATE)
    request = memoryview(bytearray(2 * MAX_WRITE_BYTES))
    with contextlib.suppress(OSError):  # unmounted
        while os.readv(device, [request]):
            opcode, unique = struct.unpack_from("=4xIQ", request)
            position, size = struct.unpack_from("=8xQI", request, 40)
            error, response = 0, b""
            if opcode == WRITE:
                contents[position:position + size] = request[80:80 + size]
                response = struct.pack("=I4x", size)
            elif opcode == READ:
                response = contents[position:position + size]
            elif opcode == FSYNC:
                time.sleep(flush_seconds)
            elif opcode == INIT:
                response = struct.pack("=4I4xI40x", 7, 23, 0, BIG_WRITES, MAX_WRITE_BYTES)
            elif opcode == GETATTR:
                response = struct.pack("=Q8x2Q44x2I20x", 3600, 1, SIZE_BYTES, 0o100600, 1)
            elif opcode == OPEN:
                response = struct.pack("=8xI4x", DIRECT_IO)
            elif opcode in (FORGET, BATCH_FORGET):
                continue
            elif opcode not in (RELEASE, FLUSH):
                error = -errno.ENOSYS
            os.write(device, struct.pack("=IiQ", 16 + len(response), error, unique) + response)


@contextlib.contextmanager
def slow_disk(path, flush_ms):
    """Mounts such a disk at `path`."""
    image = pathlib.Path(f"{path}.img")
    image.touch()
    path.mkdir()
    with subprocess.Popen([sys.executable, __file__, image, str(flush_ms / 1000)], stdout=subprocess.PIPE, start_new_session=True) as server:
        try:
            server.stdout.readline()
            subprocess.run(["mkfs.ext4", "-q", "-E", "nodiscard,assume_storage_prezeroed=1", image], check=True)
            subprocess.run(["mount", "-o", "loop", image, path], check=True)
            yield path
        finally:
            subprocess.run(["umount", path])
            subprocess.run(["umount", "--lazy", image])
            server.kill()


if __name__ == "__main__":
    serve(sys.argv[1], float(sys.argv[2]))
