import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;

/** Where StoragePlugin keeps its objects. Reading an object that does not exist throws NoSuchFileException. */
interface Backend {
    void put(String key, Path file) throws IOException;

    void put(String key, byte[] content) throws IOException;

    byte[] get(String key) throws IOException;

    /** Opens `size` bytes from `position` on, or fewer if the object ends before. */
    InputStream open(String key, long position, int size) throws IOException;

    void delete(String key) throws IOException;
}
