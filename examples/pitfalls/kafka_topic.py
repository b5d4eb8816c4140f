"""Topic creation helper for the pitfall programs."""
from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient, NewTopic


def create_topic(bootstrap, name, partitions, **settings):
    """Creates the topic unless it exists. In `settings`, underscores stand for dots."""
    config = {setting.replace("_", "."): str(value) for setting, value in settings.items()}
    admin = AdminClient({"bootstrap.servers": bootstrap})
    futures = admin.create_topics([NewTopic(name, partitions, config=config)])
    try:
        futures[name].result()
    except KafkaException as error:
        if error.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
            raise
