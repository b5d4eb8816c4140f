import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** A file for each object. Like Aiven's FileSystemStorage, it writes in place and does not sync. */
record DirectoryBackend(Path root) implements Backend {
    private Path prepared(String key) throws IOException {
        Files.createDirectories(root.resolve(key).getParent());
        return root.resolve(key);
    }

    @Override
    public void put(String key, Path file) throws IOException {
        Files.copy(file, prepared(key));
    }

    @Override
    public void put(String key, byte[] content) throws IOException {
        Files.write(prepared(key), content);
    }

    @Override
    public byte[] get(String key) throws IOException {
        return Files.readAllBytes(root.resolve(key));
    }

    @Override
    public InputStream open(String key, long position, int size) throws IOException {
        try (InputStream file = Files.newInputStream(root.resolve(key))) {
            file.skipNBytes(position);
            return new ByteArrayInputStream(file.readNBytes(size));
        }
    }

    @Override
    public void delete(String key) throws IOException {
        Files.deleteIfExists(root.resolve(key));
    }
}
