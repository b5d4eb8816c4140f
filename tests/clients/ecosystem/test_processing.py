"""Stream processors."""
import pathlib
import sys

from tests.clients.ecosystem.catalog import not_tried, program
from tests.clients.ecosystem.install import python_packages
from tests.clients.exactly_once import flink_copy, shop
from tests.clients.exactly_once.kills import kill_under_load
from tests.harness import maven
from tests.harness.application import INSTALLED, Application
from tests.harness.checks import check
from tests.harness.records import Input, committed, create_topics, write

APPLICATIONS = pathlib.Path(__file__).resolve().parent / "applications"


@program("Kafka Streams", shop.VERSION, "processing",
         "counts words and joins two topics exactly once despite application and node crashes")
def test_streams(world):
    with world.start_node() as node:
        shop.run_shop(world.directory / "shop", node, lambda restart: kill_under_load(node, "counts", 2, restart))


@program("Flink", flink_copy.VERSION, "processing",
         "copies a topic exactly once despite application and node crashes")
def test_flink(world):
    with world.start_node() as node:
        flink_copy.run_copy(world.directory / "copy", node, kills=2)


def python_application(world, name, *requirements):
    return Application(world.directory / name, name, [sys.executable, APPLICATIONS / f"{name}.py"],
                       {"PYTHONPATH": str(python_packages(*requirements))})


def count_words(node, application, end, *args):
    """Runs a word count until the totals are correct, stops the application, and restarts it with more input."""
    create_topics(node, "lines", "counts")
    for total in (200, 400):
        write(node, "lines", [next(shop.records_of(number))[2] for number in range(total - 200, total)])
        expected = {word: counts[-1] for word, counts in shop.expected_counts(total).items()}
        application.start(*args)
        application.expect(lambda: dict(committed(node, "counts")) == expected, f"{total} lines are counted", 180)
        end()


SPARK = "4.3.0"


def spark_jars():
    """Installs Spark's Kafka connector, and returns its jars, separated by commas."""
    connector = INSTALLED / f"spark-sql-kafka-{SPARK}"
    maven.download(connector, f"org.apache.spark:spark-sql-kafka-0-10_2.13:{SPARK}")
    return ",".join(map(str, (connector / "lib").glob("*.jar")))


@program("Spark Structured Streaming", SPARK, "processing",
         "counts the words of a topic, is killed, and resumes from its checkpoint")
def test_spark(world):
    jars = spark_jars()
    with world.start_node() as node, python_application(world, "spark_words", f"pyspark=={SPARK}") as application:
        count_words(node, application, application.kill, node.bootstrap, jars, world.directory / "checkpoints")


FAUST = "0.15.6"
FAUST_PACKAGES = (f"faust-streaming=={FAUST}", "aiokafka==0.15.0")


@program("Faust", FAUST, "processing", "counts the words of a topic, is restarted, and resumes from its changelog")
def test_faust(world):
    with world.start_node() as node, python_application(world, "faust_words", *FAUST_PACKAGES) as application:
        count_words(node, application, application.stop, node.bootstrap)


QUIX = "3.28.2"


@program("Quix Streams", QUIX, "processing",
         "counts the words of a topic exactly once despite application and node crashes")
def test_quix(world):
    with world.start_node() as node, python_application(world, "quix_words", f"quixstreams=={QUIX}") as application:
        create_topics(node, "lines", "counts")

        def restart():
            application.kill()
            application.start(node.bootstrap, world.directory / "state")

        application.start(node.bootstrap, world.directory / "state")
        with Input(node, lambda number: [next(shop.records_of(number))]) as lines:
            kill_under_load(node, "counts", 2, restart)
            total = lines.finish()
        application.expect(lambda: len(committed(node, "counts")) >= 3 * total, f"{total} lines are counted")
        actual, expected = shop.counts(node), shop.expected_counts(total)
        check(actual == expected, f"the counts differ: {shop.first_difference(actual, expected)}")


for name in ("ksqlDB", "Logstash"):
    not_tried(name, "comes from the vendor's package repository, which the tests do not use")
