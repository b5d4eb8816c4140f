// Runs Kafka's tests on request, one at a time. A test's name is CLASS.METHOD, or CLASS.METHOD[N] for the Nth
// invocation of a template. Commands and responses are lines of tab-separated fields:
//   list DIR JAR...   the names of all tests in these jars that start a cluster, followed by an empty line
//   run DIR NAME      OUTCOME DETAIL; the outcome is passed, failed, skipped, internals or crashed
// All test and node output goes to DIR. If a test leaked threads, DETAIL is followed by "restart".
package moldau;

import static org.junit.platform.engine.discovery.DiscoverySelectors.*;

import java.io.*;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.util.*;
import java.util.jar.*;
import org.apache.kafka.common.utils.internals.Exit;
import org.junit.jupiter.api.extension.*;
import org.junit.platform.commons.support.*;
import org.junit.platform.engine.*;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.*;
import org.junit.platform.launcher.core.*;

public final class Runner {
    private static final String LISTED = "only listed";
    private static final Launcher LAUNCHER = LauncherFactory.create();
    private static volatile boolean isListing;

    /** JUnit discovers a template's invocations only by running it, so listing runs everything but skips each test. */
    public static final class Listing implements ExecutionCondition {
        @Override
        public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
            boolean isTest = context.getUniqueId().matches(".*/\\[(method|test-template-invocation):[^/]*");
            boolean isDisabled = AnnotationSupport.isAnnotated(context.getElement(), org.junit.jupiter.api.Disabled.class);
            return isListing && isTest && !isDisabled ? ConditionEvaluationResult.disabled(LISTED) : ConditionEvaluationResult.enabled(null);
        }
    }

    public static void main(String[] arguments) throws Exception {
        PrintStream responses = System.out, errors = System.err;
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        System.setIn(InputStream.nullInputStream());
        for (String line; (line = commands.readLine()) != null;) {
            List<String> fields = List.of(line.split("\t"));
            Node.outputDir = Path.of(fields.get(1));
            try (PrintStream output = new PrintStream(Node.outputDir.resolve("test.log").toFile())) {
                System.setOut(output);
                System.setErr(output);
                isListing = fields.get(0).equals("list");
                responses.println(isListing ? list(fields.subList(2, fields.size())) : run(fields.get(2), output));
            } catch (Throwable error) {
                error.printStackTrace(errors);
                break;
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private static void execute(List<? extends DiscoverySelector> selectors, TestExecutionListener listener) throws InterruptedException {
        LAUNCHER.execute(LauncherDiscoveryRequestBuilder.request().selectors(selectors)
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
            // Kafka's build sets this, and its tests read their parameters from their display names.
            .configurationParameter("junit.jupiter.params.displayname.default", "{displayName}.{argumentsWithNames}")
            .configurationParameter("junit.jupiter.execution.timeout.default", "10m").build(), listener);
        Node.killAll();
    }

    private static List<Method> testsOf(Class<?> type) {
        return ReflectionSupport.findMethods(type, method -> AnnotationSupport.isAnnotated(method, org.junit.platform.commons.annotation.Testable.class),
                                             HierarchyTraversalMode.TOP_DOWN);
    }

    private static String list(List<String> jars) throws Exception {
        List<DiscoverySelector> selectors = new ArrayList<>();
        for (String path : jars) {
            try (JarFile jar = new JarFile(path)) {
                for (JarEntry entry : Collections.list(jar.entries())) {
                    if (!entry.getName().matches("[^$]*\\.class")) continue;
                    Class<?> type = Class.forName(entry.getName().replace(".class", "").replace('/', '.'), false, Runner.class.getClassLoader());
                    if (java.lang.reflect.Modifier.isAbstract(type.getModifiers())) continue;
                    String code = new String(jar.getInputStream(entry).readAllBytes(), StandardCharsets.ISO_8859_1);
                    boolean startsClusters = kafka.server.QuorumTestHarness.class.isAssignableFrom(type) || code.contains("KafkaClusterTestKit$Builder");
                    // Some other classes cannot be linked, because they depend on Kafka Connect's test classes.
                    if (!startsClusters && !code.contains("org/apache/kafka/common/test/") && type.getSuperclass() == Object.class) continue;
                    for (Method method : testsOf(type))
                        if (startsClusters || Arrays.stream(method.getAnnotations()).anyMatch(each -> each.annotationType().getSimpleName().startsWith("ClusterTe")))
                            selectors.add(selectMethod(type, method));
                }
            }
        }
        StringBuilder names = new StringBuilder();
        execute(selectors, new TestExecutionListener() {
            @Override
            public void executionSkipped(TestIdentifier test, String reason) {
                if (!reason.equals(LISTED)) return;  // Kafka does not run it either
                MethodSource source = (MethodSource) test.getSource().orElseThrow();
                String last = test.getUniqueIdObject().getLastSegment().getValue();
                names.append(source.getClassName() + "." + source.getMethodName() + (last.startsWith("#") ? "[" + last.substring(1) + "]\n" : "\n"));
            }

            @Override
            public void executionFinished(TestIdentifier test, TestExecutionResult result) {
                result.getThrowable().ifPresent(error -> names.append("cannot list " + test.getUniqueId() + ": " + summary(error) + "\n"));
            }
        });
        return names.toString();
    }

    private static String run(String name, PrintStream output) throws Exception {
        String[] parts = name.split("[\\[\\]]");
        int dot = parts[0].lastIndexOf('.');
        Class<?> type = Class.forName(parts[0].substring(0, dot), false, Runner.class.getClassLoader());
        Method method = testsOf(type).stream().filter(each -> each.getName().equals(parts[0].substring(dot + 1))).findFirst().orElseThrow();
        DiscoverySelector selector = selectMethod(type, method);

        Agent.beginTest();
        // Some tests let a tool exit, relying on an exit procedure installed by an earlier test.
        Exit.setExitProcedure((code, message) -> { throw new IllegalStateException("exit with code " + code); });
        Node.shards = type.getSimpleName().equals("FetchRequestTest") ? 1 : 2;  // see README.md
        Node.wasStarted = false;
        Node.crash = StandIn.NeedsInternals.first = null;
        List<String> outcomes = new ArrayList<>();
        execute(List.of(parts.length == 1 ? selector : selectIteration(selector, Integer.parseInt(parts[1]) - 1)), new TestExecutionListener() {
            @Override
            public void executionFinished(TestIdentifier test, TestExecutionResult result) {
                result.getThrowable().ifPresentOrElse(error -> {
                    error.printStackTrace(output);
                    outcomes.add(0, (result.getStatus() == TestExecutionResult.Status.ABORTED ? "skipped\t" : "failed\t") + summary(error));
                }, () -> { if (test.isTest()) outcomes.add(Node.wasStarted ? "passed\t" : "internals\tit starts no node"); });
            }
        });
        String outcome = Node.crash != null ? "crashed\t" + Node.crash
            : StandIn.NeedsInternals.first != null ? "internals\t" + StandIn.NeedsInternals.first
            : outcomes.isEmpty() ? "skipped\tit did not run" : outcomes.get(0);
        boolean leakedThreads = Thread.getAllStackTraces().keySet().stream()
            .anyMatch(thread -> thread.getName().matches(".*(kafka-|consumer_|StreamThread|event-handler|executor-|-reaper).*"));
        return outcome + (leakedThreads ? "\trestart" : "");
    }

    private static String summary(Throwable error) {
        String text = error.getClass().getSimpleName() + ": " + error.getMessage();
        if (error.getCause() != null) text += " <- " + summary(error.getCause());
        return text.replaceAll("\\s+", " ");
    }
}
