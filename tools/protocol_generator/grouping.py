"""Assigns messages to generated source files. A request and its response share a file."""

import zlib

JSON_GROUP_COUNT = 3

# Messages on the hot paths for records, offset commits and transactions. All others are cold (cmake/cold.cmake).
HOT = {
    "request_header", "response_header", "produce", "fetch", "list_offsets", "metadata", "share_fetch", "share_acknowledge",
    "offset_commit", "offset_commit_key", "offset_commit_value", "offset_fetch", "heartbeat", "consumer_group_heartbeat",
    "add_offsets_to_txn", "add_partitions_to_txn", "end_txn", "txn_offset_commit", "write_txn_markers", "end_txn_marker",
    "transaction_log_key", "transaction_log_value", "aborted_txn", "producer_snapshot", "write_share_group_state",
    "share_snapshot_key", "share_snapshot_value", "share_update_key", "share_update_value",
}


def api_of(file_stem: str) -> str:
    return file_stem.removesuffix("_request").removesuffix("_response")


def is_hot(file_stem: str) -> bool:
    return api_of(file_stem) in HOT


def json_group_of(file_stem: str) -> int:
    """Hashing keeps existing assignments stable when a message is added."""
    return zlib.crc32(api_of(file_stem).encode()) % JSON_GROUP_COUNT
