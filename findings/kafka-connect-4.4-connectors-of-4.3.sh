#!/usr/bin/env bash
# Expected: a source connector that was built for Kafka Connect 4.3 runs on 4.4.
#
# Observed with Apache Kafka 4.4.0: Kafka's own 4.3.1 file connector does not run. Kafka 4.4 moved AppInfoParser, which
# many connectors use to report their version, to an internal package. The worker starts and logs "Failed to get plugin
# version", and requests for the connector fail with NoClassDefFoundError. As a workaround, put a kafka-clients 4.3 jar
# in the connector's plugin directory.
#
# Requires a JDK and Maven. Fails if Kafka behaves differently.
set -euo pipefail
folder=$(mktemp -d)
cd "$folder"
trap 'rm -rf "$folder"' EXIT

cat >pom.xml <<XML
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>finding</groupId><artifactId>finding</artifactId><version>1</version><dependencies>
<dependency><groupId>org.apache.kafka</groupId><artifactId>connect-api</artifactId><version>4.4.0</version></dependency>
<dependency><groupId>org.apache.kafka</groupId><artifactId>connect-file</artifactId><version>4.3.1</version></dependency>
</dependencies></project>
XML
mvn -q dependency:copy-dependencies -DoutputDirectory=lib
cat >Version.java <<'JAVA'
class Version {
    public static void main(String[] args) {
        System.out.println(new org.apache.kafka.connect.file.FileStreamSourceConnector().version());
    }
}
JAVA
seen=$(java -cp "lib/*" Version.java 2>&1 || true)
echo "$seen"
[[ $seen == *"NoClassDefFoundError: org/apache/kafka/common/utils/AppInfoParser"* ]]
