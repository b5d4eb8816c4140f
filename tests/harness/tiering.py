"""Configures tiered storage for Moldau and Apache Kafka alike, and inspects a store that is a directory.

A `store` is a dict of Moldau's settings: moldau.remote.store, and for S3 its .endpoint, .region, .access.key.id and
.secret.access.key.
"""
import json
import os
import pathlib

from tests.harness.tools import CLASSES

AIVEN = "io.aiven.kafka.tieredstorage"

# For both kinds of node: upload and delete without delay.
PROMPT = {"remote.log.manager.task.interval.ms": "200", "log.retention.check.interval.ms": "200", "log.initial.task.delay.ms": "0"}

# For a test that waits until Moldau deletes objects: a restore point keeps them until it expires.
SHORT_BACKUP = {"moldau.remote.backup.interval.ms": "200", "moldau.remote.backup.retention.ms": "1000"}


def kafka_settings(store, cache_bytes=0, prefetch_bytes=0, listener="PLAINTEXT"):
    """Returns the settings that make Apache Kafka use `store`, with tests/programs/storage-plugin or with the jars of
    Aiven's plugin in the directory AIVEN_PLUGIN. `cache_bytes` enables the plugin's chunk cache.
    """
    location = str(store["moldau.remote.store"])
    plugin = {"chunk.size": 4 << 20}
    if location.startswith("s3://"):
        bucket, _, prefix = location.removeprefix("s3://").rstrip("/").partition("/")
        plugin |= {"storage.backend.class": f"{AIVEN}.storage.s3.S3Storage", "storage.s3.bucket.name": bucket,
                   "key.prefix": prefix and prefix + "/", "storage.s3.path.style.access.enabled": "true",
                   "storage.s3.endpoint.url": store["moldau.remote.store.endpoint"].rstrip("/"),
                   "storage.s3.region": store.get("moldau.remote.store.region", "us-east-1"),
                   "storage.aws.access.key.id": store["moldau.remote.store.access.key.id"],
                   "storage.aws.secret.access.key": store["moldau.remote.store.secret.access.key"]}
    else:
        plugin |= {"storage.backend.class": f"{AIVEN}.storage.filesystem.FileSystemStorage", "storage.root": location}
    if cache_bytes:
        plugin |= {"fetch.chunk.cache.class": f"{AIVEN}.fetch.cache.MemoryChunkCache", "fetch.chunk.cache.size": cache_bytes,
                   "fetch.chunk.cache.prefetch.max.size": prefetch_bytes}
    jars = os.environ.get("AIVEN_PLUGIN")
    return {"remote.log.storage.system.enable": "true", "remote.log.metadata.manager.listener.name": listener,
            "remote.log.storage.manager.class.name": f"{AIVEN}.RemoteStorageManager" if jars else "StoragePlugin",
            "remote.log.storage.manager.class.path": f"{jars}/*" if jars else str(CLASSES),
            **{f"rsm.config.{key}": str(value) for key, value in plugin.items()}}


def settings(target, store, metadata_replicas=1, metadata_partitions=4):
    """Returns all tiered storage settings for a test's node. `target` is "moldau" or "kafka"."""
    topic = {"num.partitions": metadata_partitions, "replication.factor": metadata_replicas, "min.isr": 1}
    return {**(kafka_settings(store) if target == "kafka" else store), **PROMPT,
            **{f"rlmm.config.remote.log.metadata.topic.{key}": str(value) for key, value in topic.items()}}


def directory_store(directory):
    """Creates a store in `directory`."""
    directory.mkdir()
    return {"moldau.remote.store": str(directory)}


def objects(store, topic, suffix=""):
    """Returns the paths of the segment objects of a topic's partition 0, in offset order."""
    return sorted(pathlib.Path(store["moldau.remote.store"]).glob(f"{topic}-{'?' * 22}/0/*{suffix}"))


def remote_segments(store, topic):
    """Returns the remoteLogSegmentMetadata in each complete manifest of a topic's partition 0."""
    found = []
    for path in objects(store, topic, ".rsm-manifest"):
        try:
            found.append(json.loads(path.read_bytes())["remoteLogSegmentMetadata"])
        except (FileNotFoundError, json.JSONDecodeError):
            pass  # it is being written or deleted
    return found


def local_segments(node, topic):
    """Returns the base offsets of the segments of a topic's partition 0 on a node's disk."""
    return sorted(int(path.stem) for path in (node.data / f"{topic}-0").glob("*.log"))
