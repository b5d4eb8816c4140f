"""The stages of `./dev qualify`, in order. A stage is a list of shell commands; $SEED is new for each run.

Each stage builds what it needs. The first ones only build, so that no later stage spends its 40 minutes on that.
"""
import collections

Stage = collections.namedtuple("Stage", "summary commands limit_minutes", defaults=[40])

EARLIER_COMMIT = "88a57f7c"  # the oldest that a cluster can be rolled back to; it writes the files of older builds
OLDEST_COMMIT = "57de07b4"  # the oldest that docs/stability.md promises an upgrade from
# What only that commit needs. Installing it would bring in Qt, and make every precompiled header stale.
OLDEST_LIBRARIES = "libspdlog-dev libspdlog1.10 libcli11-dev libavro-dev libavro23 libjansson-dev libjansson4 libvalijson-dev"


def build(kind, targets):
    return f"./dev install build unit && ./dev compile {kind} {targets}"


def packaged(*tests):
    """Runs pytest tests against the packaged program, including those that CI skips."""
    return [build("package", "moldau"), *(f"MOLDAU_BINARY=$PWD/build/package/moldau ./dev test {each} --qualify --seed $SEED" for each in tests)]


def simulate(options, seeds):
    return f"build/package/sim/simulate {options} --all-checks --jobs $(nproc) --seeds $SEED..$((SEED + {seeds - 1}))"


def seeds(_):
    return [build("package", "simulate"), *(simulate(options, count) for options, count in SEEDS.items()),
            "MOLDAU_LOG_MODEL=$SEED..$((SEED + 2999)) ./dev test -R '^storage\\.LogModel\\.'"]


def sweeps(part):
    """Runs two slices side by side. The slices of all parts are all cases."""
    index, count = map(int, part.split("/"))
    return [build("package", "sweep"), *(f"seq {2 * index - 2} {2 * index - 1} | xargs -P 2 -n 1 build/package/sim/sweep {variant} --every {2 * count} --part"
                                         for variant in ("", "--tiered", "--asleep", "--durable"))]


def parts(name, count, summary, commands):
    return {f"{name}-{part}": Stage(f"{summary}, part {part} of {count}", commands(f"{part}/{count}")) for part in range(1, count + 1)}


def soak(layout, options=""):
    return [f"./dev soak --seed $((SEED / 8 * 8 + {layout})) {options}"]


def describe_layout(layout):
    return ", ".join(choices[layout >> bit & 1] for bit, choices in enumerate((
        ("current features", "the features of Kafka 3.9"), ("combined nodes", "dedicated controllers"), ("page cache", "durable acknowledgments"))))


SEEDS = {"": 500, "--cluster": 500, "--balancer": 100, "--tiered": 200, "--tiered --cluster": 200}  # of one part, by the simulator's options
SLOW_CLIENTS = "ecosystem", "packages", "exactly_once"

STAGES = {
    "build-dev": Stage("the tests' helper programs", [build("dev", "all")]),
    "build-instrumented": Stage("the program that records the profile for the package build", [build("instrumented", "moldau")]),
    "build-package": Stage("the packages, and the optimized simulator and benchmarks", ["./dev package", build("package", "simulate sweep fuzz_node benchmarks")]),
    "build-sanitizers": Stage("the programs of the stage `sanitizers`", [build("fuzz", "unit_tests fuzz_node check_vectors moldau_node")]),
    "build-debug-1": Stage("the lower layers, for the stage `debug`", [build("debug", "moldau_coordinators")]),
    "build-debug-2": Stage("the server, for the stage `debug`", [build("debug", "moldau_server")]),

    "default": Stage("the default suite, and the interop tests with one shard", packaged("default", "tests/clients/interop --shards 1")),
    "faults": Stage("the faults suite, with more kills", packaged("faults --scale 3")),
    "clients": Stage("the clients suite, with three S3 servers and the traps of eight libraries",
                     packaged("clients " + " ".join(f"--ignore tests/clients/{name}" for name in SLOW_CLIENTS), "tests/clients/exactly_once --scale 3")),
    "ecosystem": Stage("third-party programs", packaged("tests/clients/ecosystem")),
    "packages": Stage("the packages in clean roots, containers and a virtual machine",
                      ["./dev package", "./dev install machine", *packaged("tests/clients/packages --ignore tests/clients/packages/kubernetes -n 2")]),
    "kubernetes": Stage("the Helm chart under a real control plane", ["./dev package", *packaged("tests/clients/packages/kubernetes -n 0")]),
    "upgrade": Stage(f"an upgrade from {EARLIER_COMMIT} and a rollback, and a secured one from {OLDEST_COMMIT}, under load", [
        f"mkdir -p build/earlier && git archive {EARLIER_COMMIT} | tar -x -C build/earlier && build/earlier/dev build",
        f"mkdir -p build/earlier-{OLDEST_COMMIT}/libraries && git archive {OLDEST_COMMIT} | tar -x -C build/earlier-{OLDEST_COMMIT}",
        f"./dev install build unit && cd build/earlier-{OLDEST_COMMIT}/libraries && apt-get -qq download {OLDEST_LIBRARIES} && "
        "for each in *.deb; do dpkg -x $each .; done && CMAKE_PREFIX_PATH=$PWD/usr ../dev compile release moldau",
        *packaged("tests/faults/cluster/test_fault_tolerance.py::test_upgrade --earlier=$PWD/build/earlier/build/dev/moldau",
                  f"tests/faults/cluster/test_secured_upgrade.py --earlier=$PWD/build/earlier-{OLDEST_COMMIT}/build/release/moldau")]),

    "kafka": Stage("clusters and directories shared with Apache Kafka", packaged("kafka --ignore tests/kafka/upstream")),
    "kafka-reference": Stage("clusters with Kafka 4.3, and the interop tests against Kafka itself",
                             packaged("tests/kafka/cluster --kafka 4.3.1", "tests/clients/interop --target kafka")),
    **parts("upstream", 3, "Apache Kafka's own tests", lambda part: packaged(f"tests/kafka/upstream --part {part} -k 'not needs_internals'")),

    "sanitizers": Stage("unit tests and the console under AddressSanitizer and UndefinedBehaviorSanitizer", ["./dev test sanitizers"]),
    "threads": Stage("nodes with real clients under ThreadSanitizer", ["./dev test threads --seed $SEED"]),
    "fuzz": Stage("every fuzzer with new inputs",
                  ["./dev test fuzzers --scale 30 --seed $SEED", build("package", "fuzz_node"), "build/package/sim/fuzz_node --seed $SEED"]),
    "mutants": Stage("each mutant is caught by its test", ["./dev test mutants"]),
    "fixed-seeds": Stage("all fixed seeds and samples of the faults suite", ["./dev test faults -R ."]),
    **parts("seeds", 7, "new seeds: 500 nodes, 500 clusters, 100 with the balancer, 200 and 200 tiered; 3,000 log models", seeds),
    **parts("sweeps", 3, "each corruption of each file: plain, tiered, asleep and with a journal", sweeps),

    "lint": Stage("ruff, ShellCheck, Prettier and clang-tidy", ["./dev lint"]),
    "debug": Stage("each source compiles alone, and the simulator's traces do not depend on the build",
                   [build("debug", "moldau"), "tests/programs/compare_simulations 20", "tests/programs/compare_simulations 20 --cluster"]),
    "quick-start": Stage("./dev run on a new machine", ["./dev portability debian"]),
    "clang": Stage("plain CMake, and an installation", ["./dev portability clang"]),
    "gcc": Stage("GCC with current libraries, and an installation", ["./dev portability gcc"]),
    "gcc-tests": Stage("all unit tests with GCC", ["./dev portability gcc-tests"]),
    "arm64": Stage("a cross build, and unit tests under emulation", ["./dev portability arm64"]),

    **{f"soak-{layout + 1}": Stage(f"every event once: {describe_layout(layout)}", soak(layout), 50) for layout in range(8)},
    "soak-long": Stage(f"two hours, with 105 minutes of rounds of events: {describe_layout(4)}", soak(4, "--minutes 105"), 150),
    "planted-faults": Stage("a planted fault of each class turns the soak red", packaged("tests/soak -n 0")),
}
