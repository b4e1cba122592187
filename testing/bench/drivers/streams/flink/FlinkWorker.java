import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.ConfigurationUtils;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.jobmaster.JobResult;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.util.ExceptionUtils;

/**
 * Runs Flink SQL jobs one after the other in one cluster, so that the JVM stays warm. `FlinkWorker PORT` serves:
 *
 * <pre>
 * POST /start    Flink's options, and bench.sql: a file of declarations that ends with an INSERT
 * GET /status    "state", which is RUNNING or FINISHED; an error if the job has failed
 * GET /wait      the same, when the job ends or after a second
 * </pre>
 */
public final class FlinkWorker {
    private static MiniCluster cluster;
    private static CompletableFuture<JobResult> result = CompletableFuture.completedFuture(null);

    public static void main(String[] arguments) throws Exception {
        Configuration options = Configuration.fromMap(Map.of("rest.bind-address", "127.0.0.1"));
        cluster = new MiniCluster(new MiniClusterConfiguration.Builder().setConfiguration(options).withRandomPorts().build());
        cluster.start();
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[0])), 0);
        server.createContext("/", FlinkWorker::respond);
        server.start();
    }

    private static void respond(HttpExchange exchange) throws IOException {
        int status = 200;
        String text;
        try {
            String path = exchange.getRequestURI().getPath();
            if (path.equals("/start")) {
                start(exchange);
            }
            text = "{\"state\":\"" + state(path.equals("/wait") ? 1 : 0) + "\"}";
        } catch (Exception e) {
            e.printStackTrace();
            status = 500;
            text = ExceptionUtils.stringifyException(e);
        }
        byte[] body = text.getBytes(StandardCharsets.UTF_8);
        exchange.sendResponseHeaders(status, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    private static void start(HttpExchange exchange) throws Exception {
        Properties settings = new Properties();
        settings.load(exchange.getRequestBody());
        String[] statements = Files.readString(Path.of((String) settings.remove("bench.sql"))).split(";\n");
        Configuration options = ConfigurationUtils.createConfiguration(settings);
        StreamExecutionEnvironment environment = new StreamExecutionEnvironment(options);
        StreamTableEnvironment tables =
            StreamTableEnvironment.create(environment, EnvironmentSettings.newInstance().withConfiguration(options).build());
        for (int index = 0; index < statements.length - 1; index++) {
            tables.executeSql(statements[index]);
        }
        tables.createStatementSet().addInsertSql(statements[statements.length - 1]).attachAsDataStream();
        JobGraph job = environment.getStreamGraph().getJobGraph();
        cluster.submitJob(job).get();
        result = cluster.requestJobResult(job.getJobID());
    }

    private static String state(int timeoutSeconds) throws Exception {
        try {
            JobResult ended = result.get(timeoutSeconds, TimeUnit.SECONDS);
            if (ended != null) {
                // Throws if the job has failed.
                ended.toJobExecutionResult(ClassLoader.getSystemClassLoader());
            }
            return "FINISHED";
        } catch (TimeoutException e) {
            return "RUNNING";
        }
    }
}
