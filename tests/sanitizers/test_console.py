"""Runs the console backend and the in-node doctor under AddressSanitizer and UndefinedBehaviorSanitizer. Any report
aborts the node.
"""
import pytest

from tests.default.test_console_api import test_groups  # noqa: F401
from tests.default.test_console_limits import test_hostile_requests, test_large_responses_are_paginated  # noqa: F401
from tests.harness.node import ROOT


@pytest.fixture
def program(monkeypatch):
    for variable in ("ASAN_OPTIONS", "UBSAN_OPTIONS"):
        monkeypatch.setenv(variable, "abort_on_error=1")
    return ROOT / "build" / "fuzz" / "moldau_node"
