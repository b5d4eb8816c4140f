"""The text format of a response table.

A cell is (row, layout, state, role, version). Each row name is followed by lines of the form `  LABELS:
RESPONSE`. The labels select the cells that have this response. If a line lists no label of some dimension, it
applies to all values of that dimension.
"""
import collections
import itertools

LAYOUTS = ("equal", "dedicated")
STATES = ("up", "cordoned", "stopped", "killed")
BROKER_ROLES = ("leader", "follower", "other")
CONTROLLER_ROLES = ("active", "standby")
VERSIONS = ("oldest", "newest")
DIMENSIONS = (LAYOUTS, STATES, BROKER_ROLES + CONTROLLER_ROLES, VERSIONS)


def read_table(path):
    """Returns {cell: response}. May include cells that were never recorded, for roles that a row is not sent to."""
    cells, row = {}, None
    for line in path.read_text().splitlines():
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        if not line.startswith(" "):
            row = line
            continue
        selector, response = line.split(": ", 1)
        labels = set(selector.split()) - {"all"}
        assert labels <= set(itertools.chain(*DIMENSIONS)), f"{path}: unknown label in {selector}"
        chosen = [[label for label in dimension if label in labels] or dimension for dimension in DIMENSIONS]
        cells.update({(row, *coordinate): response for coordinate in itertools.product(*chosen)})
    return cells


def blocks_of(coordinates):
    """Compresses coordinates into a few tuples of sets (one set per dimension) whose Cartesian products cover them
    exactly.
    """
    blocks = [tuple(frozenset([label]) for label in coordinate) for coordinate in coordinates]
    for index in range(len(DIMENSIONS)):
        merged = collections.defaultdict(frozenset)
        for block in blocks:
            merged[block[:index], block[index + 1:]] |= block[index]
        blocks = [(*before, labels, *after) for (before, after), labels in merged.items()]
    return blocks


def table_text(cells, is_excerpt=False):
    """Formats cells as text. Unless `is_excerpt`, omits the labels that are common to the whole row."""
    rows = collections.defaultdict(lambda: collections.defaultdict(list))
    for (row, *coordinate), response in cells.items():
        rows[row][response].append(coordinate)
    lines = []
    for row, responses in rows.items():
        lines.append(row)
        used = [set(labels) for labels in (DIMENSIONS if is_excerpt else zip(*itertools.chain(*responses.values())))]
        for response, coordinates in responses.items():
            for block in blocks_of(coordinates):
                labels = [label for dimension, chosen, all_labels in zip(DIMENSIONS, block, used) if chosen != all_labels
                          for label in dimension if label in chosen]
                lines.append(f"  {' '.join(labels) or 'all'}: {response}")
    return "".join(line + "\n" for line in lines)
