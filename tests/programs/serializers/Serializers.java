import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import io.apicurio.registry.serde.avro.AvroKafkaDeserializer;
import io.apicurio.registry.serde.avro.AvroKafkaSerializer;
import io.apicurio.registry.serde.jsonschema.JsonSchemaKafkaDeserializer;
import io.apicurio.registry.serde.jsonschema.JsonSchemaKafkaSerializer;
import io.apicurio.registry.serde.protobuf.ProtobufKafkaDeserializer;
import io.apicurio.registry.serde.protobuf.ProtobufKafkaSerializer;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.avro.Conversions;
import org.apache.avro.Schema;
import org.apache.avro.data.TimeConversions;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericRecord;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.connect.data.Decimal;
import org.apache.kafka.connect.data.SchemaBuilder;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.data.Timestamp;
import org.apache.kafka.connect.json.JsonConverter;

/** Handles one request with Apicurio's serializers or Kafka Connect's JsonConverter. README.md describes the requests. */
public final class Serializers {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final ExecutorService HANDLERS = Executors.newCachedThreadPool();
    private static final Instant PLACED = Instant.parse("2026-12-26T12:30:00.123Z");

    private final JsonNode request;
    private final Map<String, Object> settings = new HashMap<>();

    private Serializers(JsonNode request) {
        this.request = request;
        settings.put("apicurio.registry.url", text("registry").replace("/ccompat/v7", "/registry/v3"));
        request.get("settings").properties().forEach(each -> settings.put(each.getKey(), each.getValue().asText()));
    }

    private String text(String field) {
        return request.get(field).asText();
    }

    private static GenericRecord recordOf(Schema schema, Object... values) {
        GenericRecord record = new GenericData.Record(schema);
        for (int i = 0; i < values.length; i++) record.put(i, values[i]);
        return record;
    }

    private Map<String, Object> avroSamples() throws Exception {
        Schema.Parser parser = new Schema.Parser();
        Schema address = parser.parse(Path.of(text("directory"), "Address.avsc").toFile());
        Schema order = parser.parse(Path.of(text("directory"), "order.avsc").toFile());
        Schema item = order.getField("items").schema().getElementType();
        return Map.of("key", "order-1", "order", recordOf(order,
            9007199254740993L, "Zo\u00eb \"Z\"", new GenericData.EnumSymbol(order.getField("status").schema(), "PAID"),
            new BigDecimal("-12.34"), LocalDate.of(2026, 12, 26), LocalTime.parse("12:30:00.123"), PLACED, PLACED.plusNanos(456_000),
            UUID.fromString("123e4567-e89b-12d3-a456-426614174000"), new GenericData.Fixed(order.getField("digest").schema(), new byte[] {-1, 0}),
            ByteBuffer.wrap(new byte[] {0, 27, -2}), 0.1f, true, null, "zoe@example.org", recordOf(address, "Praha"),
            List.of(recordOf(item, "fig", 3), recordOf(item, "pear", -1)), Map.of("discount", 0.25)));
    }

    private String messageClass() {
        return "shop.OrderOuterClass" + text("type").substring("shop".length()).replace('.', '$');
    }

    private Message protobufMessage() throws Exception {
        var builder = (Message.Builder) Class.forName(messageClass()).getMethod("newBuilder").invoke(null);
        JsonFormat.parser().merge(request.get("data").toString(), builder);
        return builder.build();
    }

    private <T> Map<String, Object> serialize(Serializer<T> serializer, T value) {
        serializer.configure(settings, request.get("is_key").asBoolean());
        RecordHeaders headers = new RecordHeaders();
        byte[] bytes = serializer.serialize(text("topic"), headers, value);
        Map<String, byte[]> byName = new HashMap<>();
        headers.forEach(header -> byName.put(header.key(), header.value()));
        return Map.of("bytes", bytes, "headers", byName);
    }

    private Map<String, Object> convert() {
        Struct order = new Struct(SchemaBuilder.struct().field("id", SchemaBuilder.int64()).field("total", Decimal.schema(2))
            .field("day", org.apache.kafka.connect.data.Date.SCHEMA).field("placed", Timestamp.SCHEMA).build());
        order.put("id", 9007199254740993L).put("total", new BigDecimal("-12.34"))
            .put("day", Date.from(Instant.parse("2026-12-26T00:00:00Z"))).put("placed", Date.from(PLACED));
        JsonConverter converter = new JsonConverter();
        converter.configure(settings, false);
        return Map.of("bytes", converter.fromConnectData(text("topic"), order.schema(), order), "headers", Map.of());
    }

    private Map<String, Object> serialize() throws Exception {
        return switch (text("format")) {
            case "avro" -> serialize(new AvroKafkaSerializer<>(), avroSamples().get(text("data")));
            case "protobuf" -> serialize(new ProtobufKafkaSerializer<>(), protobufMessage());
            case "json" -> serialize(new JsonSchemaKafkaSerializer<>(), request.get("data"));
            default -> convert();
        };
    }

    private <T> T deserialize(Deserializer<T> deserializer) throws Exception {
        deserializer.configure(settings, request.get("is_key").asBoolean());
        return deserializer.deserialize(text("topic"), new RecordHeaders(), request.get("bytes").binaryValue());
    }

    private Object deserialize() throws Exception {
        if (text("format").equals("json")) return deserialize(new JsonSchemaKafkaDeserializer<>());
        if (text("format").equals("protobuf")) {
            // Without a generated class, the deserializer cannot read Confluent's framing.
            settings.put("apicurio.registry.deserializer.value.return-class", messageClass());
            var printer = JsonFormat.printer().preservingProtoFieldNames().alwaysPrintFieldsWithNoPresence();
            return JSON.readTree(printer.print(deserialize(new ProtobufKafkaDeserializer<Message>())));
        }
        String value = deserialize(new AvroKafkaDeserializer<>()).toString();
        return avroSamples().entrySet().stream().filter(sample -> sample.getValue().toString().equals(value))
            .map(Map.Entry::getKey).findAny().orElse(value);
    }

    /** Always returns, although the registry client has no timeout, and its threads would outlive an Error in main. */
    private Map<String, Object> respond() throws InterruptedException {
        try {
            return HANDLERS.submit(() -> request.has("data") ? serialize() : Map.of("data", deserialize()))
                .get(request.get("timeout").asLong(), TimeUnit.SECONDS);
        } catch (ExecutionException e) {
            StringWriter trace = new StringWriter();
            e.getCause().printStackTrace(new PrintWriter(trace));
            return Map.of("error", trace.toString());
        } catch (TimeoutException e) {
            StringBuilder stacks = new StringBuilder("timed out");
            Thread.getAllStackTraces().forEach((thread, frames) -> stacks.append("\n" + thread.getName() + ": " + List.of(frames)));
            return Map.of("error", stacks.toString());
        }
    }

    public static void main(String[] unused) throws Exception {
        List.of(new Conversions.DecimalConversion(), new Conversions.UUIDConversion(), new TimeConversions.DateConversion(),
                new TimeConversions.TimeMillisConversion(), new TimeConversions.TimestampMillisConversion(),
                new TimeConversions.TimestampMicrosConversion()).forEach(GenericData.get()::addLogicalTypeConversion);
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        PrintStream responses = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        System.setOut(System.err);
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            responses.println(JSON.writeValueAsString(new Serializers(JSON.readTree(line)).respond()));
        }
        System.exit(0);  // the registry clients have threads
    }
}
