import com.github.benmanes.caffeine.cache.AsyncCache;
import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata.CustomMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteResourceNotFoundException;
import org.apache.kafka.server.log.remote.storage.RemoteStorageException;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager;

/** Gives Apache Kafka tiered storage with the objects and config keys of Aiven's plugin. See README.md. */
public class StoragePlugin implements RemoteStorageManager {
    static final List<IndexType> INDEX_ORDER = List.of(
            IndexType.OFFSET, IndexType.TIMESTAMP, IndexType.PRODUCER_SNAPSHOT, IndexType.LEADER_EPOCH, IndexType.TRANSACTION);

    private record Chunk(String key, long position, int size) {}

    private final Cache<String, Manifest> manifests = Caffeine.newBuilder().maximumSize(1000).build();
    private final ExecutorService downloads = Executors.newCachedThreadPool();
    private AsyncCache<Chunk, byte[]> chunks;  // null without fetch.chunk.cache.size
    private Backend backend;
    private String prefix;
    private int chunkSize;
    private long prefetchBytes;

    @Override
    public void configure(Map<String, ?> configs) {
        Map<String, String> config = new HashMap<>();
        configs.forEach((key, value) -> config.put(key, String.valueOf(value)));
        prefix = config.getOrDefault("key.prefix", "");
        chunkSize = Integer.parseInt(config.get("chunk.size"));
        backend = config.containsKey("storage.root") ? new DirectoryBackend(Path.of(config.get("storage.root")))
                : new S3Backend(config.get("storage.s3.endpoint.url"), config.get("storage.s3.bucket.name"),
                        config.get("storage.s3.region"), config.get("storage.aws.access.key.id"),
                        config.get("storage.aws.secret.access.key"));
        prefetchBytes = Long.parseLong(config.getOrDefault("fetch.chunk.cache.prefetch.max.size", "0"));
        if (config.containsKey("fetch.chunk.cache.size"))
            chunks = Caffeine.newBuilder().maximumWeight(Long.parseLong(config.get("fetch.chunk.cache.size")))
                    .<Chunk, byte[]>weigher((chunk, content) -> content.length).executor(downloads).buildAsync();
    }

    private String key(RemoteLogSegmentMetadata segment, String suffix) {
        TopicIdPartition partition = segment.topicIdPartition();
        return String.format("%s%s-%s/%d/%020d-%s.%s", prefix, partition.topic(), partition.topicId(), partition.partition(),
                segment.startOffset(), segment.remoteLogSegmentId().id(), suffix);
    }

    @Override
    public Optional<CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata segment, LogSegmentData data)
            throws RemoteStorageException {
        try {
            ByteArrayOutputStream indexes = new ByteArrayOutputStream();
            Map<IndexType, Manifest.Range> ranges = new EnumMap<>(IndexType.class);
            for (IndexType type : INDEX_ORDER) {
                byte[] content = switch (type) {
                    case OFFSET -> Files.readAllBytes(data.offsetIndex());
                    case TIMESTAMP -> Files.readAllBytes(data.timeIndex());
                    case PRODUCER_SNAPSHOT -> Files.readAllBytes(data.producerSnapshotIndex());
                    case LEADER_EPOCH -> Utils.toArray(data.leaderEpochIndex());
                    case TRANSACTION -> data.transactionIndex().isEmpty() ? null : Files.readAllBytes(data.transactionIndex().get());
                };
                if (content == null) continue;
                ranges.put(type, new Manifest.Range(indexes.size(), content.length));
                indexes.write(content);
            }
            backend.put(key(segment, "log"), data.logSegment());
            backend.put(key(segment, "indexes"), indexes.toByteArray());
            backend.put(key(segment, "rsm-manifest"), new Manifest(chunkSize, segment.segmentSizeInBytes(), ranges).toJson(segment));
            return Optional.empty();
        } catch (IOException e) {
            throw failure(e);
        }
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start) throws RemoteStorageException {
        return fetchLogSegment(segment, start, segment.segmentSizeInBytes() - 1);
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start, int last) throws RemoteStorageException {
        Manifest manifest = manifest(segment);
        return new LogStream(key(segment, "log"), manifest, start, Math.min(last + 1L, manifest.logSize()));
    }

    @Override
    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) throws RemoteStorageException {
        Manifest.Range range = manifest(segment).indexes().get(type);
        if (range == null) throw new RemoteResourceNotFoundException("no " + type + " index in " + key(segment, "indexes"));
        if (range.size() == 0) return InputStream.nullInputStream();
        try {
            return new ByteArrayInputStream(download(new Chunk(key(segment, "indexes"), range.position(), range.size())));
        } catch (UncheckedIOException e) {
            throw failure(e.getCause());
        }
    }

    @Override
    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) throws RemoteStorageException {
        try {
            for (String suffix : List.of("log", "indexes", "rsm-manifest")) backend.delete(key(segment, suffix));
        } catch (IOException e) {
            throw failure(e);
        }
    }

    @Override
    public void close() {
        downloads.shutdownNow();
    }

    private static RemoteStorageException failure(IOException cause) {
        return cause instanceof NoSuchFileException ? new RemoteResourceNotFoundException(cause) : new RemoteStorageException(cause);
    }

    private Manifest manifest(RemoteLogSegmentMetadata segment) throws RemoteStorageException {
        String key = key(segment, "rsm-manifest");
        Manifest manifest = manifests.getIfPresent(key);
        if (manifest != null) return manifest;
        try {
            manifest = Manifest.parse(backend.get(key));
        } catch (IOException e) {
            throw failure(e);
        }
        if (manifest.logSize() != segment.segmentSizeInBytes())
            throw new RemoteStorageException(key + " has the size " + manifest.logSize() + ", unlike " + segment);
        manifests.put(key, manifest);
        return manifest;
    }

    private byte[] download(Chunk chunk) {
        try (InputStream body = backend.open(chunk.key(), chunk.position(), chunk.size())) {
            byte[] content = body.readAllBytes();
            if (content.length != chunk.size()) throw new EOFException(chunk + " has " + content.length + " bytes");
            return content;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A part of a segment. It requests each chunk, from its beginning, when the reader reaches it. */
    private class LogStream extends InputStream {
        private final String key;
        private final Manifest manifest;
        private final long end;
        private long position;
        private long chunkEnd;
        private InputStream current = InputStream.nullInputStream();

        LogStream(String key, Manifest manifest, long position, long end) {
            this.key = key;
            this.manifest = manifest;
            this.position = position;
            this.end = end;
        }

        private Chunk chunkAt(long byteOfLog) {
            long start = byteOfLog - byteOfLog % manifest.chunkSize();
            return new Chunk(key, start, (int) Math.min(manifest.chunkSize(), manifest.logSize() - start));
        }

        private InputStream open(Chunk chunk) throws IOException {
            if (chunks == null) return backend.open(key, chunk.position(), chunk.size());
            CompletableFuture<byte[]> content = chunks.get(chunk, StoragePlugin.this::download);
            long prefetchEnd = Math.min(chunkEnd + prefetchBytes, manifest.logSize());
            for (long next = chunkEnd; next < prefetchEnd; next += manifest.chunkSize())
                chunks.get(chunkAt(next), StoragePlugin.this::download);
            return new ByteArrayInputStream(content.join());
        }

        @Override
        public int read(byte[] buffer, int offset, int length) throws IOException {
            if (position >= end) return -1;
            if (position >= chunkEnd) {
                Chunk chunk = chunkAt(position);
                chunkEnd = chunk.position() + chunk.size();
                current.close();
                current = open(chunk);
                current.skipNBytes(position - chunk.position());
            }
            int count = current.read(buffer, offset, (int) Math.min(length, Math.min(end, chunkEnd) - position));
            if (count < 0) throw new EOFException(key + " ends at " + position);
            position += count;
            return count;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public void close() throws IOException {
            current.close();
        }
    }
}
