"""Resource usage of running processes."""
import contextlib
import os
import pathlib
import sys
import time

TICKS = os.sysconf("SC_CLK_TCK")
MAX_JIT_SHARE = 0.05  # a JVM is warm once JIT compilation uses less than this share of its CPU time
WARMUP_SECONDS = 10  # duration of each warm-up run
QUIET_STEPS = 3  # in a row, because compilation comes in waves
JIT_TIMEOUT_SECONDS = 3


def cpu_seconds(pid):
    """Returns the user and system time of the process so far."""
    return time.clock_gettime(~pid << 3 | 2)  # the clock id that clock_getcpuclockid(3) returns; /proc has only tick resolution


def resident_mb(pid):
    return int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6


def compiler_seconds(pids):
    """Returns {thread: CPU time so far} for the JIT compiler threads of any JVMs among the processes."""
    seconds = {}
    for pid in pids:
        for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(OSError):  # the thread has exited
                if (thread / "comm").read_text().startswith(("C1 Compiler", "C2 Compiler")):
                    seconds[thread] = int((thread / "schedstat").read_text().split()[0]) / 1e9
    return seconds


def idle_seconds():
    """Returns the machine's idle time, averaged over its cores."""
    idle, iowait = pathlib.Path("/proc/stat").read_text().split()[4:6]
    return (int(idle) + int(iowait)) / TICKS / os.cpu_count()


def device_counters(paths):
    """Returns the writes and the megabytes that the block devices under the paths have completed so far."""
    devices = {os.stat(path).st_dev for path in paths}
    stats = [pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split() for device in devices]
    return sum(int(fields[4]) for fields in stats), sum(int(fields[6]) for fields in stats) * 512 / 1e6


class Window:
    """Measures the resource usage of a set of processes, and of the disks under some paths, starting at construction."""

    def __init__(self, pids, disks=()):
        self.pids, self.disks, self.compilers = pids, disks, compiler_seconds(pids)
        self.start_clocks = self.clocks()

    def clocks(self):
        return time.monotonic(), sum(map(cpu_seconds, self.pids)), idle_seconds(), *device_counters(self.disks)

    def cost(self):
        """Returns CPU usage excluding JIT compilation, the JIT's share, and overall machine utilization."""
        seconds, used, idle, writes, megabytes = (now - then for now, then in zip(self.clocks(), self.start_clocks))
        jit_seconds = sum(now - self.compilers.get(thread, 0) for thread, now in compiler_seconds(self.pids).items())
        return {"cpu_seconds": used - jit_seconds, "cores": (used - jit_seconds) / seconds,
                "compiling_share": jit_seconds and jit_seconds / used, "busy_share": 1 - idle / seconds,
                "device_writes": writes / seconds, "device_mb": megabytes / seconds}


def warm_up(step, max_seconds):
    """Calls step(seconds) to put load on Apache Kafka until JIT compilation subsides or time runs out."""
    deadline, quiet_steps = time.monotonic() + max_seconds, 0
    while (remaining := deadline - time.monotonic()) >= 1:
        stats = step(min(WARMUP_SECONDS, int(remaining)))
        print(f"warming Apache Kafka: {stats['compiling_share']:.0%} of its CPU time is JIT compilation", file=sys.stderr)
        quiet_steps = quiet_steps + 1 if stats["compiling_share"] < MAX_JIT_SHARE else 0
        if quiet_steps == QUIET_STEPS:
            return


def wait_for_compilers(pids):
    """Waits for JIT compilation to finish. It continues after the load stops, and would take CPU away from the next
    server being measured.
    """
    deadline = time.monotonic() + JIT_TIMEOUT_SECONDS
    while (before := sum(compiler_seconds(pids).values())) and time.monotonic() < deadline:
        time.sleep(0.2)
        if sum(compiler_seconds(pids).values()) - before < 0.02:
            return
