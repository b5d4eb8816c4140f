import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * Runs Kafka's command-line tools and our own Java clients one after another in one JVM, because starting a JVM costs a second of CPU time.
 * Reads one JSON line for each run: {"main": class, "args": [...], "stdin": text}. Prints {"exit": code, "out": text, "err": text}.
 */
public final class ToolServer {
    /** Thrown instead of calling System.exit. Some tools catch it and continue; their later output is ignored. */
    private static final class ExitException extends RuntimeException { }

    /** The exit code of the current tool; -1 while it runs. */
    private static volatile int exitCode = -1;

    private static ExitException exit(int code) {
        System.out.flush();
        System.err.flush();
        if (exitCode < 0) exitCode = code;
        throw new ExitException();
    }

    /** Replaces System.out or System.err, and collects the output of each run separately. */
    private static final class OutputCapture extends OutputStream {
        private ByteArrayOutputStream target = new ByteArrayOutputStream();

        @Override
        public synchronized void write(int b) {
            if (exitCode < 0) target.write(b);
        }

        @Override
        public synchronized void write(byte[] bytes, int at, int length) {
            if (exitCode < 0) target.write(bytes, at, length);
        }

        synchronized String drain() {
            String text = target.toString(StandardCharsets.UTF_8);
            target = new ByteArrayOutputStream();
            return text;
        }
    }

    private static final class Input extends InputStream {
        private InputStream source = InputStream.nullInputStream();

        @Override
        public int read() throws IOException {
            return source.read();
        }

        @Override
        public int read(byte[] to, int at, int length) throws IOException {
            return source.read(to, at, length);
        }
    }

    /** Kafka 4.4 moved the Exit class to another package. */
    private static Class<?> exitClass(String name) throws ClassNotFoundException {
        try {
            return Class.forName("org.apache.kafka.common.utils.internals." + name);
        } catch (ClassNotFoundException e) {
            return Class.forName("org.apache.kafka.common.utils." + name);
        }
    }

    /** Calls a setter of Kafka's Exit class with an implementation of one of its interfaces. */
    private static void replace(String setter, String type, InvocationHandler replacement) throws ReflectiveOperationException {
        Class<?> iface = exitClass("Exit$" + type);
        Object proxy = Proxy.newProxyInstance(ToolServer.class.getClassLoader(), new Class<?>[] {iface}, replacement);
        exitClass("Exit").getMethod(setter, iface).invoke(null, proxy);
    }

    public static void main(String[] unused) throws Exception {
        ObjectMapper mapper = new ObjectMapper();
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        PrintStream responses = System.out;
        OutputCapture out = new OutputCapture();
        OutputCapture err = new OutputCapture();
        Input in = new Input();
        System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(err, true, StandardCharsets.UTF_8));
        System.setIn(in);
        replace("setExitProcedure", "Procedure", (proxy, method, args) -> exit((Integer) args[0]));
        replace("setHaltProcedure", "Procedure", (proxy, method, args) -> exit((Integer) args[0]));
        List<Runnable> hooks = new ArrayList<>();
        replace("setShutdownHookAdder", "ShutdownHookAdder", (proxy, method, args) -> {
            hooks.add((Runnable) args[1]);
            return null;
        });
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            JsonNode request = mapper.readTree(line);
            in.source = new ByteArrayInputStream(request.path("stdin").asText().getBytes(StandardCharsets.UTF_8));
            exitCode = -1;
            int status = run(request);
            // Run the tool's shutdown hooks. The console producer flushes its last records in its hook.
            hooks.forEach(Runnable::run);
            hooks.clear();
            int code = exitCode < 0 ? status : exitCode;
            ObjectNode response = mapper.createObjectNode().put("exit", code).put("out", out.drain()).put("err", err.drain());
            responses.println(mapper.writeValueAsString(response));
            responses.flush();
        }
    }

    private static int run(JsonNode request) {
        List<String> args = new ArrayList<>();
        request.get("args").forEach(a -> args.add(a.asText()));
        try {
            Class.forName(request.get("main").asText()).getMethod("main", String[].class).invoke(null, (Object) args.toArray(new String[0]));
            return 0;
        } catch (InvocationTargetException e) {
            if (exitCode < 0) e.getCause().printStackTrace();
            return 1;
        } catch (ReflectiveOperationException e) {
            e.printStackTrace();
            return 127;
        }
    }
}
