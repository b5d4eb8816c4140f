"""Runs java/Shop.java, a Kafka Streams application, and compares its output with the expected output."""
import collections
import contextlib
import pathlib

from tests.harness.application import JavaApplication
from tests.harness.checks import check, eventually
from tests.harness.records import Input, committed, create_topics

SHOP = pathlib.Path(__file__).resolve().parent / "java" / "Shop.java"
VERSION = "4.4.0"


def records_of(number):
    """A line of three words, an order and its payment."""
    yield "lines", None, " ".join(f"word-{number * factor % 23}" for factor in (1, 5, 7))
    yield "orders", f"{number}", f"order-{number}"
    yield "payments", f"{number}", f"payment-{number}"


def expected_counts(numbers):
    """Each word with the counts 1, 2, 3, ..."""
    words = collections.Counter(word for n in range(numbers) for word in next(records_of(n))[2].split(" "))
    return {word: [str(count) for count in range(1, times + 1)] for word, times in words.items()}


def counts(node):
    by_word = collections.defaultdict(list)
    for word, count in committed(node, "counts"):
        by_word[word].append(count)
    return dict(by_word)


def first_difference(actual, expected):
    return next((f"{key}: {actual.get(key)} instead of {value}"[:1500] for key, value in expected.items() if actual.get(key) != value),
                f"unexpected keys: {actual.keys() - expected.keys()}")


def has_output(node, numbers):
    return len(committed(node, "counts")) >= 3 * numbers and len(committed(node, "paid")) >= numbers


def check_output(node, numbers):
    actual, expected = counts(node), expected_counts(numbers)
    check(actual == expected, f"the counts differ: {first_difference(actual, expected)}")
    paid = collections.Counter(committed(node, "paid"))
    expected = collections.Counter((f"{n}", f"order-{n} payment-{n}") for n in range(numbers))
    check(paid == expected, f"the join differs: {(paid - expected).total()} extra, {(expected - paid).total()} missing")


def run_shop(directory, node, disturb, guarantee="exactly_once_v2", protocol="classic", replicas=1, create=create_topics):
    """Fails if the output differs from that of a fault-free run. `disturb` receives a function that kills and
    restarts an instance. With the "streams" protocol (KIP-1071), two instances share the work. `create` receives
    the node and the names of the topics to create.
    """
    directory.mkdir()
    with contextlib.ExitStack() as stack:
        shops = [stack.enter_context(JavaApplication(directory / name, SHOP, f"org.apache.kafka:kafka-streams:{VERSION}"))
                 for name in ("one", "two")[:1 if protocol == "classic" else 2]]
        create(node, "lines", "orders", "payments", "counts", "paid")

        def start(shop):
            shop.start(node.bootstrap, shop.directory / "state", guarantee, protocol, str(replicas))

        def restart():
            shops[0].kill()
            start(shops[0])

        for shop in shops:
            start(shop)
        with Input(node, records_of) as lines:
            disturb(restart)
            numbers = lines.finish()
        eventually(lambda: has_output(node, numbers), f"{numbers} lines are counted and {numbers} orders are paid")
        for shop in shops:
            shop.stop()
        check_output(node, numbers)
        print(f"    {numbers} lines, orders and payments; {sum(shop.output().count('a thread is replaced') for shop in shops)} threads were replaced")
