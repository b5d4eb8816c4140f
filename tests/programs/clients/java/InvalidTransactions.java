import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntFunction;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.AddOffsetsToTxnRequestData;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData.AddPartitionsToTxnTopic;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData.AddPartitionsToTxnTopicCollection;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData.AddPartitionsToTxnTransaction;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData.AddPartitionsToTxnTransactionCollection;
import org.apache.kafka.common.message.EndTxnRequestData;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.ProduceRequestData.PartitionProduceData;
import org.apache.kafka.common.message.ProduceRequestData.TopicProduceData;
import org.apache.kafka.common.message.ProduceRequestData.TopicProduceDataCollection;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData.TxnOffsetCommitRequestPartition;
import org.apache.kafka.common.message.TxnOffsetCommitRequestData.TxnOffsetCommitRequestTopic;
import org.apache.kafka.common.message.WriteTxnMarkersRequestData;
import org.apache.kafka.common.message.WriteTxnMarkersRequestData.WritableTxnMarker;
import org.apache.kafka.common.message.WriteTxnMarkersRequestData.WritableTxnMarkerTopic;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.InitProducerIdResponse;
import org.apache.kafka.common.requests.RequestHeader;

/**
 * Sends invalid transactional requests in every version. Prints the errors, and shows that no records were appended.
 * Arguments: --bootstrap-server ADDRESS TOPIC. The topic must be empty and have two partitions.
 */
public final class InvalidTransactions {
    private record Producer(String transactionalId, long id, int epoch) { }

    /** Transient errors: the coordinator is loading, or a marker is being written. */
    private static final Set<Errors> RETRIABLE = EnumSet.of(Errors.COORDINATOR_LOAD_IN_PROGRESS,
        Errors.COORDINATOR_NOT_AVAILABLE, Errors.NOT_COORDINATOR, Errors.CONCURRENT_TRANSACTIONS);

    private static String topic;
    private static Uuid topicId;
    private static DataOutputStream out;
    private static DataInputStream in;

    public static void main(String[] args) throws Exception {
        topic = args[2];
        String[] address = args[1].split(":");
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[1]));
             Socket socket = new Socket(address[0], Integer.parseInt(address[1]))) {
            socket.setSoTimeout(120_000);
            socket.setTcpNoDelay(true);
            out = new DataOutputStream(socket.getOutputStream());
            in = new DataInputStream(socket.getInputStream());
            topicId = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).topicId();
            // These calls create __consumer_offsets and __transaction_state.
            admin.listConsumerGroupOffsets("g").partitionsToOffsetAndMetadata().get();
            admin.describeTransactions(List.of(topic)).all().toCompletionStage().exceptionally(e -> null)
                .toCompletableFuture().get();

            newProducers();
            Producer fenced = initProducer(topic + "-fenced");
            Producer current = initProducer(topic + "-fenced");
            for (Producer wrong : List.of(
                    new Producer(topic + "-unknown", current.id, current.epoch),
                    new Producer(current.transactionalId, current.id + 1000, current.epoch),
                    fenced,
                    new Producer(current.transactionalId, current.id, current.epoch + 3))) {
                String label = wrong == fenced ? "a stale producer epoch" : wrong.epoch > current.epoch ? "a future producer epoch"
                    : wrong.id == current.id ? "an unknown transactional id" : "a mismatched producer id";
                everyRequest(label, wrong);
            }
            invalidTransitions();
            outsideTheTransaction();
            System.out.println("end offsets (only three transaction markers): " + endOffsets(admin) + ", offsets: "
                + admin.listConsumerGroupOffsets("g").partitionsToOffsetAndMetadata().get());
            markers();
            System.out.println("end offsets (one more marker): " + endOffsets(admin));
        }
    }

    private static List<Long> endOffsets(Admin admin) throws Exception {
        List<Long> ends = new ArrayList<>();
        for (int p = 0; p < 2; ++p) {
            TopicPartition partition = new TopicPartition(topic, p);
            ends.add(admin.listOffsets(Map.of(partition, OffsetSpec.latest())).partitionResult(partition).get().offset());
        }
        return ends;
    }

    // ---- cases

    private static void newProducers() throws Exception {
        sweep("InitProducerId with a zero timeout", ApiKeys.INIT_PRODUCER_ID, v -> init(topic + "-new", 0, -1, -1));
        sweep("InitProducerId with a timeout above the limit", ApiKeys.INIT_PRODUCER_ID,
            v -> init(topic + "-new", 900_001, -1, -1));
        sweep("InitProducerId with an empty transactional id", ApiKeys.INIT_PRODUCER_ID, v -> init("", 60_000, -1, -1));
        sweep("InitProducerId with an epoch but no producer id", ApiKeys.INIT_PRODUCER_ID,
            v -> v < 3 ? null : init(topic + "-new", 60_000, -1, 3));
    }

    private static void everyRequest(String label, Producer p) throws Exception {
        sweep("InitProducerId with " + label, ApiKeys.INIT_PRODUCER_ID,
            v -> v < 3 || p.transactionalId.endsWith("unknown") ? null : init(p.transactionalId, 60_000, p.id, p.epoch));
        sweep("AddPartitionsToTxn with " + label, ApiKeys.ADD_PARTITIONS_TO_TXN, v -> addPartitions(v, p, false, 0));
        sweep("AddOffsetsToTxn with " + label, ApiKeys.ADD_OFFSETS_TO_TXN, v -> new AddOffsetsToTxnRequestData()
            .setTransactionalId(p.transactionalId).setProducerId(p.id).setProducerEpoch((short) p.epoch).setGroupId("g"));
        sweep("Produce with " + label, ApiKeys.PRODUCE, v -> produce(v, p, 0));
        sweep("TxnOffsetCommit with " + label, ApiKeys.TXN_OFFSET_COMMIT, v -> commitOffset(p, -1, ""));
        sweep("EndTxn with " + label, ApiKeys.END_TXN, v -> end(p, true));
    }

    private static void invalidTransitions() throws Exception {
        Producer empty = initProducer(topic + "-empty");
        sweep("commit without a transaction", ApiKeys.END_TXN, v -> end(empty, true));
        for (boolean commit : new boolean[] {true, false}) {
            Producer ended = initProducer(topic + "-ended-" + commit);
            send(ApiKeys.ADD_PARTITIONS_TO_TXN, 3, addPartitions(3, ended, false, 0));
            send(ApiKeys.END_TXN, 4, end(ended, commit));
            sweep(commit ? "abort after the commit" : "commit after the abort", ApiKeys.END_TXN,
                v -> v > 4 ? null : end(ended, !commit));
        }
    }

    private static void outsideTheTransaction() throws Exception {
        Producer open = initProducer(topic + "-open");
        send(ApiKeys.ADD_PARTITIONS_TO_TXN, 3, addPartitions(3, open, false, 0));
        sweep("Produce to a partition outside the transaction", ApiKeys.PRODUCE, v -> v > 11 ? null : produce(v, open, 1));
        sweep("verification of a partition outside the transaction", ApiKeys.ADD_PARTITIONS_TO_TXN,
            v -> v < 4 ? null : addPartitions(v, open, true, 1));
        sweep("AddPartitionsToTxn for an unknown partition", ApiKeys.ADD_PARTITIONS_TO_TXN,
            v -> addPartitions(v, open, false, 0, 7));
        sweep("TxnOffsetCommit for a group outside the transaction", ApiKeys.TXN_OFFSET_COMMIT,
            v -> v > 4 ? null : commitOffset(open, -1, ""));
        for (String group : List.of("g", "unknown"))
            send(ApiKeys.ADD_OFFSETS_TO_TXN, 3, new AddOffsetsToTxnRequestData().setTransactionalId(open.transactionalId)
                .setProducerId(open.id).setProducerEpoch((short) open.epoch).setGroupId(group));
        sweep("TxnOffsetCommit from an unknown member", ApiKeys.TXN_OFFSET_COMMIT,
            v -> v < 3 ? null : commitOffset(open, 5, "nobody"));
        sweep("TxnOffsetCommit from a member of an unknown group", ApiKeys.TXN_OFFSET_COMMIT, v -> v < 3 ? null
            : ((TxnOffsetCommitRequestData) commitOffset(open, 5, "nobody")).setGroupId("unknown"));
        sweep("TxnOffsetCommit for an unknown topic", ApiKeys.TXN_OFFSET_COMMIT, v -> {
            TxnOffsetCommitRequestData request = (TxnOffsetCommitRequestData) commitOffset(open, -1, "");
            request.topics().get(0).setName("missing").setTopicId(Uuid.ONE_UUID);
            return request;
        });
        send(ApiKeys.END_TXN, 4, end(open, false));
        initProducer(open.transactionalId);  // this waits until the markers are written
    }

    /** Sends markers from fenced coordinators and producers. Only the first marker may be written. */
    private static void markers() throws Exception {
        Producer p = new Producer(null, 4_000_000, 5);
        sweep("a valid marker", ApiKeys.WRITE_TXN_MARKERS, v -> v > 1 ? null : marker(p, 0, 0));
        sweep("a marker with a stale coordinator epoch", ApiKeys.WRITE_TXN_MARKERS, v -> marker(p, -1, 0));
        sweep("a marker with a stale producer epoch", ApiKeys.WRITE_TXN_MARKERS,
            v -> marker(new Producer(null, p.id, p.epoch - 1), 0, 0));
        sweep("a marker for an unknown partition", ApiKeys.WRITE_TXN_MARKERS, v -> marker(p, 0, 7));
    }

    // ---- requests

    private static ApiMessage init(String transactionalId, int timeoutMs, long producerId, int epoch) {
        return new InitProducerIdRequestData().setTransactionalId(transactionalId).setTransactionTimeoutMs(timeoutMs)
            .setProducerId(producerId).setProducerEpoch((short) epoch);
    }

    private static ApiMessage addPartitions(int version, Producer p, boolean verifyOnly, Integer... partitions) {
        var topics = new AddPartitionsToTxnTopicCollection();
        topics.add(new AddPartitionsToTxnTopic().setName(topic).setPartitions(List.of(partitions)));
        if (version < 4) {
            return new AddPartitionsToTxnRequestData().setV3AndBelowTransactionalId(p.transactionalId)
                .setV3AndBelowProducerId(p.id).setV3AndBelowProducerEpoch((short) p.epoch).setV3AndBelowTopics(topics);
        }
        var transactions = new AddPartitionsToTxnTransactionCollection();
        transactions.add(new AddPartitionsToTxnTransaction().setTransactionalId(p.transactionalId).setProducerId(p.id)
            .setProducerEpoch((short) p.epoch).setVerifyOnly(verifyOnly).setTopics(topics));
        return new AddPartitionsToTxnRequestData().setTransactions(transactions);
    }

    private static ApiMessage produce(int version, Producer p, int partition) {
        var records = MemoryRecords.withTransactionalRecords(Compression.NONE, p.id, (short) p.epoch, 0,
            new SimpleRecord("wrong".getBytes()));
        var data = new TopicProduceData()
            .setPartitionData(List.of(new PartitionProduceData().setIndex(partition).setRecords(records)));
        if (version < 13) data.setName(topic);
        else data.setTopicId(topicId);
        var topics = new TopicProduceDataCollection();
        topics.add(data);
        return new ProduceRequestData().setTransactionalId(p.transactionalId).setAcks((short) -1).setTimeoutMs(10_000)
            .setTopicData(topics);
    }

    private static ApiMessage commitOffset(Producer p, int generation, String member) {
        return new TxnOffsetCommitRequestData().setTransactionalId(p.transactionalId).setGroupId("g").setProducerId(p.id)
            .setProducerEpoch((short) p.epoch).setGenerationIdOrMemberEpoch(generation).setMemberId(member)
            .setTopics(List.of(new TxnOffsetCommitRequestTopic().setName(topic).setTopicId(topicId)
                .setPartitions(List.of(new TxnOffsetCommitRequestPartition().setCommittedOffset(3)))));
    }

    private static ApiMessage end(Producer p, boolean commit) {
        return new EndTxnRequestData().setTransactionalId(p.transactionalId).setProducerId(p.id)
            .setProducerEpoch((short) p.epoch).setCommitted(commit);
    }

    private static ApiMessage marker(Producer p, int coordinatorEpoch, int partition) {
        return new WriteTxnMarkersRequestData().setMarkers(List.of(new WritableTxnMarker().setProducerId(p.id)
            .setProducerEpoch((short) p.epoch).setCoordinatorEpoch(coordinatorEpoch).setTransactionResult(true)
            .setTopics(List.of(new WritableTxnMarkerTopic().setName(topic).setPartitionIndexes(List.of(partition))))));
    }

    // ---- sending

    /** Sends a request in every version, unless `request` returns null for it. Prints the errors, grouped by version range. */
    private static void sweep(String label, ApiKeys api, IntFunction<ApiMessage> request) throws Exception {
        StringBuilder line = new StringBuilder(label).append(':');
        String last = "";
        int first = 0;
        int latest = api.latestVersion(false);
        for (int version = api.oldestVersion(); version <= latest + 1; ++version) {
            ApiMessage data = version > latest ? null : request.apply(version);
            String errors = data == null ? "" : String.join(" ", errorsOf(send(api, version, data)));
            if (errors.equals(last)) continue;
            if (!last.isEmpty()) line.append(" v").append(first).append('-').append(version - 1).append(' ').append(last);
            last = errors;
            first = version;
        }
        System.out.println(line);
    }

    private static Set<String> errorsOf(AbstractResponse response) {
        Set<String> names = new TreeSet<>();
        response.errorCounts().keySet().forEach(e ->
            names.add(e == Errors.NONE ? "none" : e.exception().getClass().getSimpleName().replace("Exception", "")));
        return names;
    }

    private static Producer initProducer(String transactionalId) throws Exception {
        var response = (InitProducerIdResponse) send(ApiKeys.INIT_PRODUCER_ID, 4, init(transactionalId, 60_000, -1, -1));
        if (response.error() != Errors.NONE) throw new IllegalStateException(transactionalId + ": " + response.error());
        return new Producer(transactionalId, response.data().producerId(), response.data().producerEpoch());
    }

    /** Retries the request on transient errors, for up to two minutes. */
    private static AbstractResponse send(ApiKeys api, int version, ApiMessage data) throws Exception {
        long deadline = System.nanoTime() + 120_000_000_000L;
        while (true) {
            AbstractResponse response = sendOnce(api, (short) version, data);
            if (response.errorCounts().keySet().stream().noneMatch(RETRIABLE::contains) || System.nanoTime() > deadline) {
                return response;
            }
            Thread.sleep(20);
        }
    }

    private static AbstractResponse sendOnce(ApiKeys api, short version, ApiMessage data) throws Exception {
        RequestHeader header = new RequestHeader(api, version, "wrong", 1);
        ByteBuffer request = AbstractRequest.parseRequest(api, version, MessageUtil.toByteBufferAccessor(data, version))
            .request.serializeWithHeader(header);
        out.writeInt(request.remaining());
        out.write(request.array(), request.arrayOffset() + request.position(), request.remaining());
        out.flush();
        byte[] response = new byte[in.readInt()];
        in.readFully(response);
        return AbstractResponse.parseResponse(ByteBuffer.wrap(response), header);
    }
}
