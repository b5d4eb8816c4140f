"""Extracts the terminal sessions from our Markdown pages so that tests can run them."""
import re
import textwrap

SESSION = re.compile(r"^( *)```console\n(.*?)^\1```$", re.M | re.S)
HEADING = re.compile(r"^#+ (.*)\n", re.M)


def commands(page):
    """Yields (command, output shown) for each command in the console blocks of a page, given as text."""
    for _, session in SESSION.findall(page):
        for step in re.split(r"^\$ ", textwrap.dedent(session), flags=re.M)[1:]:
            command, _, output = step.partition("\n")
            yield command, output


def sections(page):
    """Yields (heading, text) for each section of a page."""
    _, *parts = HEADING.split(re.sub(r"^```properties\n.*?^```$", "", page, flags=re.M | re.S))
    yield from zip(parts[::2], parts[1::2])


def anchors(page):
    """Returns the anchors that a Git hosting site generates for a page's headings."""
    headings = re.findall(r"^#+ (.+)$", re.sub(r"^```.*?^```$", "", page, flags=re.M | re.S), re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}
