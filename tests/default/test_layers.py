"""tools/layers/check reports each kind of violation in a small tree."""
import shutil
import subprocess

import pytest

from tests.harness.node import ROOT

EDGES = "runtime:\ndriver: runtime driver/pure\ndriver/pure:\ndriver/part: driver\n"
TABLE = "| `src/runtime/` | x |\n| `src/driver/` | x |\n| `src/driver/pure/` | Pure |\n| `src/driver/part/` | x |\n"
TREE = {
    "tools/layers/edges": EDGES,
    "docs/ARCHITECTURE.md": TABLE,
    "src/runtime/a.h": "",
    "src/driver/a.h": '#include "runtime/a.h"\n#include "driver/pure/a.h"',
    "src/driver/pure/a.h": "",
    "src/driver/part/a.cc": '#include "driver/a.h"\n#include "runtime/a.h"',
}
CASES = {
    "layers: 0 violations": {},
    "driver/pure may not include driver/a.h": {"src/driver/pure/b.cc": '#include "driver/a.h"'},
    "driver/part may not include driver/pure/a.h": {"src/driver/part/b.cc": '#include "driver/pure/a.h"'},
    "<thread> belongs in src/runtime/real": {"src/driver/b.cc": "#include <thread>"},
    "src/driver/new is missing from tools/layers/edges": {"src/driver/new/a.cc": ""},
    "driver/part does not use driver": {"src/driver/part/a.cc": ""},
    "not a lower layer": {"tools/layers/edges": EDGES.replace("runtime:", "runtime: driver")},
    "is not pure": {"tools/layers/edges": EDGES.replace("pure:", "pure: runtime")},
    "src/driver/part/ is missing from the table": {"docs/ARCHITECTURE.md": TABLE.replace("part", "old")},
    "driver depends on the feature tiers": {"src/driver/b.cc": '#include "tiers/a.h"', "src/tiers/a.h": "",
                                            "tools/layers/edges": "tiers:\n" + EDGES.replace("driver: runtime", "driver: tiers runtime")},
    "src/driver/old does not exist": {"docs/ARCHITECTURE.md": TABLE + "See `driver/old`."},
}


@pytest.mark.parametrize("message", CASES, ids=range(len(CASES)))
def test_reports_layering_violation(tmp_path, message):
    for name, text in (TREE | CASES[message]).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    program = shutil.copy(ROOT / "tools/layers/check", tmp_path / "tools/layers")
    result = subprocess.run([program], capture_output=True, text=True)
    assert message in result.stdout
    assert result.returncode == (1 if CASES[message] else 0)
