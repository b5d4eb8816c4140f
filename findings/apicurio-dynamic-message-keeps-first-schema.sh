#!/usr/bin/env bash
# Expected: with auto-register, a serializer that gets a message of a new schema version registers that version, and
# writes its id into the record.
#
# Observed with Apicurio's Protobuf serializer 3.1.7 and registry 3.3.3: for a DynamicMessage, it writes the id of the
# first version that it saw for the topic, without an error. It caches the schema by Java class, which all dynamic
# messages share. A reader then lacks the new field. A new serializer writes the right id.
#
# Requires micromamba, Maven and curl. Uses ports 19180 and 19181 on 127.0.0.1. Fails if Apicurio behaves differently.
set -euo pipefail
folder=$(mktemp -d)
cd "$folder"
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$folder"' EXIT

micromamba create -q -y -p "$folder/jdk" -c conda-forge openjdk=21.0.10 >/dev/null
cat >pom.xml <<'XML'
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>finding</groupId><artifactId>finding</artifactId><version>1</version><dependencies>
<dependency><groupId>io.apicurio</groupId><artifactId>apicurio-registry-protobuf-serde-kafka</artifactId><version>3.1.7</version></dependency>
<dependency><groupId>org.jetbrains.kotlin</groupId><artifactId>kotlin-stdlib</artifactId><version>2.2.21</version></dependency>
</dependencies></project>
XML
mvn -q -B dependency:copy-dependencies dependency:copy -Dartifact=io.apicurio:apicurio-registry-app:3.3.3:tar.gz:all -DoutputDirectory=jars
tar -xzf jars/*.tar.gz
QUARKUS_HTTP_HOST=127.0.0.1 QUARKUS_HTTP_PORT=19180 QUARKUS_MANAGEMENT_HOST=127.0.0.1 QUARKUS_MANAGEMENT_PORT=19181 \
  jdk/bin/java -XX:TieredStopAtLevel=1 -jar quarkus-run.jar >log 2>&1 &
url=http://127.0.0.1:19180/apis/registry/v3
for _ in {1..180}; do curl -sf --noproxy '*' "$url/groups" >/dev/null && break; sleep 1; done

cat >Versions.java <<'JAVA'
import com.google.protobuf.*;
import io.apicurio.registry.serde.protobuf.*;
import java.nio.ByteBuffer;
import java.util.Map;

class Versions {
    static Message fruit(String... fields) throws Exception {
        var file = DescriptorProtos.FileDescriptorProto.newBuilder().setName("fruit.proto").setSyntax("proto3");
        var type = file.addMessageTypeBuilder().setName("Fruit");
        for (int i = 0; i < fields.length; i++)
            type.addFieldBuilder().setName(fields[i]).setNumber(i + 1).setType(DescriptorProtos.FieldDescriptorProto.Type.TYPE_STRING);
        var descriptor = Descriptors.FileDescriptor.buildFrom(file.build(), new Descriptors.FileDescriptor[0]).getMessageTypes().get(0);
        var message = DynamicMessage.newBuilder(descriptor);
        descriptor.getFields().forEach(field -> message.setField(field, "x"));
        return message.build();
    }

    public static void main(String[] args) throws Exception {
        Map<String, ?> settings = Map.of("apicurio.registry.url", args[0], "apicurio.registry.auto-register", true);
        ProtobufKafkaSerializer<Message> used = new ProtobufKafkaSerializer<>(), fresh = new ProtobufKafkaSerializer<>();
        var deserializer = new ProtobufKafkaDeserializer<Message>();
        used.configure(settings, false);
        fresh.configure(settings, false);
        deserializer.configure(settings, false);
        for (byte[] bytes : new byte[][] {used.serialize("fruit", fruit("name")), used.serialize("fruit", fruit("name", "colour")),
                                          fresh.serialize("fruit", fruit("name", "colour"))})
            System.out.println("id " + ByteBuffer.wrap(bytes).getInt(1) + ": " + deserializer.deserialize("fruit", bytes).getAllFields().keySet());
        System.exit(0);
    }
}
JAVA
jdk/bin/java -XX:TieredStopAtLevel=1 -cp "jars/*" Versions.java "$url" 2>errors | tee seen || { cat errors >&2; exit 1; }
diff - seen <<'TEXT'
id 1: [Fruit.name]
id 1: [Fruit.name]
id 2: [Fruit.name, Fruit.colour]
TEXT
