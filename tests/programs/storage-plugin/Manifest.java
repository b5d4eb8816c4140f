import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager.IndexType;

/** The .rsm-manifest object. parse() refuses what Aiven's plugin would refuse or misread. */
record Manifest(int chunkSize, int logSize, Map<IndexType, Range> indexes) {
    /** A part of the .indexes object. */
    record Range(int position, int size) {}

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Map<IndexType, String> INDEX_NAMES = new EnumMap<>(Map.of(
            IndexType.OFFSET, "offset", IndexType.TIMESTAMP, "timestamp", IndexType.PRODUCER_SNAPSHOT, "producerSnapshot",
            IndexType.LEADER_EPOCH, "leaderEpoch", IndexType.TRANSACTION, "transaction"));

    int finalChunkSize() {
        return (logSize - 1) % chunkSize + 1;
    }

    byte[] toJson(RemoteLogSegmentMetadata segment) throws IOException {
        ObjectNode root = JSON.createObjectNode().put("version", "1");
        root.putObject("chunkIndex").put("type", "fixed").put("originalChunkSize", chunkSize).put("originalFileSize", logSize)
                .put("transformedChunkSize", chunkSize).put("finalTransformedChunkSize", finalChunkSize());
        ObjectNode ranges = root.putObject("segmentIndexes");
        for (IndexType type : StoragePlugin.INDEX_ORDER) ranges.set(INDEX_NAMES.get(type), JSON.valueToTree(indexes.get(type)));
        ObjectNode metadata = root.put("compression", false).putObject("remoteLogSegmentMetadata");
        ObjectNode id = metadata.putObject("remoteLogSegmentId");
        TopicIdPartition partition = segment.topicIdPartition();
        id.putObject("topicIdPartition").put("topicId", partition.topicId().toString())
                .putObject("topicPartition").put("topic", partition.topic()).put("partition", partition.partition());
        id.put("id", segment.remoteLogSegmentId().id().toString());
        metadata.put("startOffset", segment.startOffset()).put("endOffset", segment.endOffset())
                .put("maxTimestampMs", segment.maxTimestampMs()).put("brokerId", segment.brokerId())
                .put("eventTimestampMs", segment.eventTimestampMs())
                .set("segmentLeaderEpochs", JSON.valueToTree(segment.segmentLeaderEpochs()));
        metadata.put("txnIdxEmpty", segment.isTxnIdxEmpty());
        return JSON.writeValueAsBytes(root);
    }

    static Manifest parse(byte[] json) throws IOException {
        ObjectNode root = (ObjectNode) JSON.readTree(json);
        root.remove("remoteLogSegmentMetadata");
        requireFields(root, "version", "chunkIndex", "segmentIndexes", "compression");
        require("1".equals(root.get("version").textValue()), "version is not \"1\"");
        require(root.get("compression").isBoolean() && !root.get("compression").booleanValue(), "compression is not false");

        JsonNode ranges = root.get("segmentIndexes");
        requireFields(ranges, INDEX_NAMES.values().toArray(String[]::new));
        Map<IndexType, Range> indexes = new EnumMap<>(IndexType.class);
        for (IndexType type : INDEX_NAMES.keySet()) {
            JsonNode range = ranges.get(INDEX_NAMES.get(type));
            if (type == IndexType.TRANSACTION && range.isNull()) continue;
            requireFields(range, "position", "size");
            indexes.put(type, new Range(number(range, "position"), number(range, "size")));
        }

        JsonNode chunks = root.get("chunkIndex");
        requireFields(chunks, "type", "originalChunkSize", "originalFileSize", "transformedChunkSize", "finalTransformedChunkSize");
        require("fixed".equals(chunks.get("type").textValue()), "the chunk index is not of type fixed");
        Manifest manifest = new Manifest(number(chunks, "originalChunkSize"), number(chunks, "originalFileSize"), indexes);
        require(manifest.chunkSize > 0 && number(chunks, "transformedChunkSize") == manifest.chunkSize
                && number(chunks, "finalTransformedChunkSize") == manifest.finalChunkSize(), "the chunk sizes do not fit " + chunks);
        return manifest;
    }

    private static int number(JsonNode object, String name) throws IOException {
        require(object.get(name).isInt() && object.get(name).intValue() >= 0, name + " is " + object.get(name));
        return object.get(name).intValue();
    }

    private static void requireFields(JsonNode object, String... expected) throws IOException {
        Set<String> names = new HashSet<>();
        object.fieldNames().forEachRemaining(names::add);
        require(names.equals(Set.of(expected)), "expected the fields " + Set.of(expected) + ", but found " + names);
    }

    private static void require(boolean condition, String problem) throws IOException {
        if (!condition) throw new IOException("invalid manifest: " + problem);
    }
}
