import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.common.utils.internals.Exit;

/** Runs Kafka's tools in one JVM. Each request and each response is a line of JSON. */
public class ToolRunner {
    static final String TOOLS = "org.apache.kafka.tools.";
    static final Map<String, String> CLASSES = Map.ofEntries(
        Map.entry("kafka-topics", TOOLS + "TopicCommand"),
        Map.entry("kafka-console-producer", TOOLS + "ConsoleProducer"),
        Map.entry("kafka-console-consumer", TOOLS + "consumer.ConsoleConsumer"),
        Map.entry("kafka-consumer-groups", TOOLS + "consumer.group.ConsumerGroupCommand"),
        Map.entry("kafka-configs", TOOLS + "ConfigCommand"),
        Map.entry("kafka-acls", TOOLS + "AclCommand"),
        Map.entry("kafka-reassign-partitions", TOOLS + "reassign.ReassignPartitionsCommand"),
        Map.entry("kafka-get-offsets", TOOLS + "GetOffsetShell"),
        Map.entry("kafka-delete-records", TOOLS + "DeleteRecordsCommand"),
        Map.entry("kafka-metadata-quorum", TOOLS + "MetadataQuorumCommand"),
        Map.entry("kafka-leader-election", TOOLS + "LeaderElectionCommand"),
        Map.entry("kafka-features", TOOLS + "FeatureCommand"),
        Map.entry("kafka-cluster", TOOLS + "ClusterTool"),
        Map.entry("kafka-broker-api-versions", TOOLS + "BrokerApiVersionsCommand"),
        Map.entry("kafka-log-dirs", TOOLS + "LogDirsCommand"),
        Map.entry("kafka-transactions", TOOLS + "TransactionsCommand"),
        Map.entry("kafka-streams-groups", TOOLS + "streams.StreamsGroupCommand"),
        Map.entry("kafka-share-groups", TOOLS + "consumer.group.ShareGroupCommand"),
        Map.entry("kafka-groups", TOOLS + "GroupsCommand"),
        Map.entry("kafka-console-share-consumer", TOOLS + "consumer.ConsoleShareConsumer"),
        Map.entry("kafka-delegation-tokens", TOOLS + "DelegationTokenCommand"),
        Map.entry("kafka-dump-log", TOOLS + "DumpLogSegments"),
        Map.entry("kafka-storage", "kafka.tools.StorageTool"),
        Map.entry("kafka-producer-perf-test", TOOLS + "ProducerPerformance"),
        Map.entry("kafka-consumer-perf-test", TOOLS + "ConsumerPerformance"));

    public record Request(String tool, String[] arguments, String input) {}

    public static void main(String[] args) throws Exception {
        // Kafka's scripts send logs to standard error, whereas Log4j defaults to standard output.
        System.setProperty("log4j2.level", "OFF");
        var json = new ObjectMapper();
        var requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var responses = utf8(System.out);
        for (String line; (line = requests.readLine()) != null; ) {
            responses.println(json.writeValueAsString(run(json.readValue(line, Request.class))));
        }
        Runtime.getRuntime().halt(0);
    }

    /** Returns the exit code, standard output and standard error. */
    static List<Object> run(Request request) throws Exception {
        var out = new ByteArrayOutputStream();
        var err = new ByteArrayOutputStream();
        var codes = new ArrayList<Integer>();
        var hooks = new ArrayList<Runnable>();
        System.setIn(new ByteArrayInputStream(request.input().getBytes(StandardCharsets.UTF_8)));
        System.setOut(utf8(out));
        System.setErr(utf8(err));
        Exit.setShutdownHookAdder((name, hook) -> hooks.add(hook));
        Exit.setExitProcedure((code, message) -> {
            codes.add(code);
            // Tools catch and print this error, which a real exit would not let them do.
            System.setOut(utf8(OutputStream.nullOutputStream()));
            System.setErr(System.out);
            throw new Error("exit");
        });
        try {
            var main = Class.forName(CLASSES.get(request.tool())).getMethod("main", String[].class);
            main.invoke(null, (Object) request.arguments());
            codes.add(0);
        } catch (InvocationTargetException uncaught) {
            System.err.println(uncaught.getCause());
            codes.add(1);
        }
        hooks.forEach(Runnable::run);
        return List.of(codes.get(0), out.toString("UTF-8"), err.toString("UTF-8"));
    }

    static PrintStream utf8(OutputStream stream) {
        return new PrintStream(stream, true, StandardCharsets.UTF_8);
    }
}
