"""confluent-kafka's schema registry client, for use with Apicurio."""
from confluent_kafka.schema_registry import SchemaRegistryClient

from tests.harness.checks import TIMEOUT


class RegistryClient(SchemaRegistryClient):
    """Skips the optional lookup of associations, which Apicurio 3.3.3 lacks. With it, the client occasionally hung."""

    def __init__(self, url):
        super().__init__({"url": url, "timeout": TIMEOUT})

    def get_associations_by_resource_name(self, *unused, **also_unused):
        return []
