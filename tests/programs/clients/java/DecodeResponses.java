import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;

/** Decodes responses with Kafka's own classes: reads lines "apiKey version hex" (starting at the response header), and prints each as JSON. */
public final class DecodeResponses {
    public static void main(String[] unused) throws Exception {
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            String[] fields = line.split(" ");
            System.out.println(decode(Short.parseShort(fields[0]), Short.parseShort(fields[1]), HexFormat.of().parseHex(fields[2])));
        }
    }

    private static String decode(short api, short version, byte[] response) {
        try {
            ApiMessageType type = ApiMessageType.fromApiKey(api);
            ByteBuffer bytes = ByteBuffer.wrap(response);
            bytes.position(type.responseHeaderVersion(version) == 1 ? 5 : 4);
            ApiMessage message = type.newResponse();
            message.read(new ByteBufferAccessor(bytes), version);
            if (bytes.hasRemaining()) return "\"" + bytes.remaining() + " trailing bytes after the response\"";
            Class<?> converter = Class.forName(message.getClass().getName() + "JsonConverter");
            for (var method : converter.getMethods()) {
                if (method.getName().equals("write") && method.getParameterCount() == 2) return ((JsonNode) method.invoke(null, message, version)).toString();
            }
            return "\"no converter\"";
        } catch (ReflectiveOperationException | RuntimeException e) {
            return "\"cannot decode: " + e.toString().replace("\\", "/").replace("\"", "'").replace("\n", " ") + "\"";
        }
    }
}
