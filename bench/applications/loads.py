"""Application workload definitions."""
import dataclasses
import math

MAX_TOPIC_PARTITIONS = 5000  # a controller creates fewer than 10,000 partitions per request


@dataclasses.dataclass(frozen=True)
class Load:
    """Options for the application in go/. None selects the client's default."""
    rate: float  # records per second
    description: str  # printed after the rate
    topics: dict  # {name: partitions}
    idle_topics: dict = dataclasses.field(default_factory=dict)  # topics that exist but get no traffic
    value_bytes: int = 300
    keys: bool = False
    compression: str | None = None
    linger_ms: int | None = None
    producers: int = 1
    consumers: int = 1


def loads(partitions=3000, rate_factor=1):
    """Returns {name: Load}. The "crowded" and "wide" workloads share their topics and run last, so that their many
    partitions never have to be deleted.
    """
    count = math.ceil(partitions / MAX_TOPIC_PARTITIONS)
    wide_topics = {f"many-{n}": (partitions + n) // count for n in range(count)}
    unscaled_loads = {
        "events": Load(5000, "with keys, lz4, 48 partitions", {"events": 48}, keys=True, compression="lz4", linger_ms=5, producers=4),
        "bulk": Load(20000, "of 1 kB, zstd", {"bulk": 6}, value_bytes=1000, compression="zstd", linger_ms=50),
        "fan-out": Load(500, "to 40 consumers, no linger", {"fan-out": 12}, linger_ms=0, consumers=40),
        "lonely": Load(500, "to one partition, no linger", {"lonely": 1}, linger_ms=0),
        "crowded": Load(500, f"to one partition among {partitions:,} idle ones", {"lonely": 1}, idle_topics=wide_topics, linger_ms=0),
        "wide": Load(3000, f"with keys over {partitions:,} partitions", wide_topics, keys=True, compression="lz4", producers=2),
    }
    return {name: dataclasses.replace(load, rate=load.rate * rate_factor) for name, load in unscaled_loads.items()}
