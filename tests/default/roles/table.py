"""The text form of a table of responses.

A cell is (row, layout, state, role, version). In the text, each row's name is followed by lines `  WORDS: RESPONSE`. The words
select cells: of each dimension those that are named, or all if none is.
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
    """Returns {cell: response}. It may have more cells than were written: those of roles to which a row is not sent."""
    cells, row = {}, None
    for line in path.read_text().splitlines():
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        if not line.startswith(" "):
            row = line
            continue
        selector, response = line.split(": ", 1)
        words = set(selector.split()) - {"all"}
        assert words <= set(itertools.chain(*DIMENSIONS)), f"{path}: unknown word in {selector}"
        chosen = [[word for word in dimension if word in words] or dimension for dimension in DIMENSIONS]
        cells.update({(row, *place): response for place in itertools.product(*chosen)})
    return cells


def blocks_of(places):
    """Returns few tuples of sets, one set for each dimension, whose products are exactly these places."""
    blocks = [tuple(frozenset([word]) for word in place) for place in places]
    for index in range(len(DIMENSIONS)):
        merged = collections.defaultdict(frozenset)
        for block in blocks:
            merged[block[:index], block[index + 1:]] |= block[index]
        blocks = [(*before, words, *after) for (before, after), words in merged.items()]
    return blocks


def table_text(cells, is_excerpt=False):
    """Unless it is an excerpt, a line leaves out the words that the whole row has in common."""
    rows = collections.defaultdict(lambda: collections.defaultdict(list))
    for (row, *place), response in cells.items():
        rows[row][response].append(place)
    lines = []
    for row, responses in rows.items():
        lines.append(row)
        used = [set(words) for words in (DIMENSIONS if is_excerpt else zip(*itertools.chain(*responses.values())))]
        for response, places in responses.items():
            for block in blocks_of(places):
                words = [word for dimension, chosen, every in zip(DIMENSIONS, block, used) if chosen != every
                         for word in dimension if word in chosen]
                lines.append(f"  {' '.join(words) or 'all'}: {response}")
    return "".join(line + "\n" for line in lines)
