import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.InputStreamReader;
import java.net.Socket;
import java.nio.ByteBuffer;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.MessageUtil;

/**
 * Sends requests encoded by Kafka's own classes. Argument: HOST:PORT. Reads lines "apiKey version JSON", with all fields
 * of the request, and prints each response as JSON.
 */
public final class SendRequests {
    public static void main(String[] args) throws Exception {
        String[] address = args[0].split(":");
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        try (Socket socket = new Socket(address[0], Integer.parseInt(address[1]))) {
            DataOutputStream out = new DataOutputStream(socket.getOutputStream());
            DataInputStream in = new DataInputStream(socket.getInputStream());
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                String[] fields = line.split(" ", 3);
                short version = Short.parseShort(fields[1]);
                ApiMessageType type = ApiMessageType.fromApiKey(Short.parseShort(fields[0]));
                ApiMessage request = (ApiMessage) convert(type.newRequest(), "read",
                    new ObjectMapper().readTree(fields[2]), version);
                RequestHeaderData header = new RequestHeaderData().setRequestApiKey(type.apiKey())
                    .setRequestApiVersion(version).setClientId("by-hand");
                out.write(encode(header, type.requestHeaderVersion(version), request, version));
                byte[] frame = new byte[in.readInt()];
                in.readFully(frame);
                ByteBuffer bytes = ByteBuffer.wrap(frame);
                bytes.position(type.responseHeaderVersion(version) == 1 ? 5 : 4);
                ApiMessage response = type.newResponse();
                response.read(new ByteBufferAccessor(bytes), version);
                System.out.println(convert(response, "write", response, version));
                System.out.flush();
            }
        }
    }

    /** Calls a method of the message's JSON converter. */
    private static Object convert(ApiMessage message, String method, Object from, short version)
        throws ReflectiveOperationException {
        for (var m : Class.forName(message.getClass().getName() + "JsonConverter").getMethods())
            if (m.getName().equals(method) && m.getParameterCount() == 2) return m.invoke(null, from, version);
        throw new NoSuchMethodException(method);
    }

    private static byte[] encode(RequestHeaderData header, short headerVersion, ApiMessage request, short version) {
        ByteBuffer first = MessageUtil.toByteBufferAccessor(header, headerVersion).buffer();
        ByteBuffer second = MessageUtil.toByteBufferAccessor(request, version).buffer();
        int size = first.remaining() + second.remaining();
        return ByteBuffer.allocate(4 + size).putInt(size).put(first).put(second).array();
    }
}
