"""The volume that the other tests fill while a node writes to it."""
from tests.harness.checks import check


def test_fill_competes_with_another_writer(world, monkeypatch):
    """Space that fill() has measured may be gone when it allocates or writes."""
    volume = world.new_volume("disk", 32)
    free_bytes, stale = volume.free_bytes, volume.free_bytes()
    (volume.path / "other").write_bytes(bytes(stale - (4 << 20)))
    monkeypatch.setattr(volume, "free_bytes", lambda: stale)
    volume.fill()
    check(free_bytes() < 1 << 20, f"{free_bytes()} bytes are free")
