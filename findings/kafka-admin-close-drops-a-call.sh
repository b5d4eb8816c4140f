#!/usr/bin/env bash
# Expected: Admin.close() waits for all earlier calls, as documented. So
# `try (Admin admin = ...) { admin.createTopics(topics); }` always attempts to create the topics.
#
# Observed with kafka-clients 4.4.0: occasionally the call is never attempted, and its future fails with "The
# AdminClient thread has exited". The client thread drains new calls and then checks for shutdown, so it misses a call
# that arrives between those two steps. A caller that ignores the future, such as Kafka's own GetOffsetShellTest, sees
# no error.
#
# No broker is needed: a call that is attempted fails with "Timed out waiting" instead. Requires a JDK, Maven and two cores.
# Fails if no call is dropped within five minutes.
set -euo pipefail
version=4.4.0
folder=$(mktemp -d)
cd "$folder"
trap 'rm -rf "$folder"' EXIT

cat >pom.xml <<XML
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>finding</groupId><artifactId>finding</artifactId><version>1</version><dependencies>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>$version</version></dependency>
</dependencies></project>
XML
mvn -q dependency:copy-dependencies -DoutputDirectory=lib

cat >Closing.java <<'JAVA'
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.*;

class Closing {
    public static void main(String[] args) {
        for (int i = 0; i < 4; i++) new Thread(Closing::repeat).start();
    }

    static void repeat() {
        long deadline = System.currentTimeMillis() + 300_000;
        for (int round = 1; System.currentTimeMillis() < deadline; round++) {
            CreateTopicsResult result;
            try (Admin admin = Admin.create(Map.of("bootstrap.servers", "127.0.0.1:19092", "retry.backoff.ms", 0, "metric.reporters", ""))) {
                for (long until = System.nanoTime() + round % 200 * 1000; System.nanoTime() < until;) Thread.onSpinWait();
                result = admin.createTopics(List.of(new NewTopic("t", 1, (short) 1)), new CreateTopicsOptions().timeoutMs(5));
            }
            String outcome = result.all().toCompletionStage().handle((unused, error) -> "" + error).toCompletableFuture().join();
            if (outcome.contains("Timed out waiting")) continue;
            System.out.println("round " + round + ": " + outcome);
            if (outcome.contains("The AdminClient thread has exited")) System.exit(0);
        }
        System.exit(1);
    }
}
JAVA
javac -cp "lib/*" Closing.java
java -XX:TieredStopAtLevel=1 -cp "lib/*:." Closing 2>/dev/null || { echo "expected a call that close() drops" >&2; exit 1; }
