import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.processor.FailOnInvalidTimestamp;

/**
 * Runs apps of Kafka Streams one after the other, so that the JVM stays warm. `Worker PORT` serves:
 *
 * <pre>
 * POST /start    Kafka Streams' properties, and bench.app, bench.input and bench.output
 * GET /status    "state" and "processed", as a Vltava worker has them
 * POST /stop
 * </pre>
 */
public final class Worker {
    private static final AtomicLong PROCESSED = new AtomicLong();
    private static KafkaStreams streams;

    /** The default extractor, which sees every record. One thread calls it. */
    public static final class Counting extends FailOnInvalidTimestamp {
        @Override
        public long extract(ConsumerRecord<Object, Object> record, long partitionTime) {
            PROCESSED.setOpaque(PROCESSED.getPlain() + 1);
            return super.extract(record, partitionTime);
        }
    }

    public static void main(String[] arguments) throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[0])), 0);
        server.createContext("/", Worker::answer);
        server.start();
    }

    private static void answer(HttpExchange exchange) throws IOException {
        int status = 200;
        String text;
        try {
            switch (exchange.getRequestURI().getPath()) {
                case "/start" -> start(exchange);
                case "/stop" -> stop();
                default -> { }
            }
            String state = streams == null ? "NOT_RUNNING" : streams.state().name();
            text = "{\"state\":\"" + state + "\",\"processed\":" + PROCESSED.get() + "}";
        } catch (RuntimeException e) {
            e.printStackTrace();
            status = 500;
            text = e.toString();
        }
        byte[] body = text.getBytes(StandardCharsets.UTF_8);
        exchange.sendResponseHeaders(status, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    private static void start(HttpExchange exchange) throws IOException {
        Properties settings = new Properties();
        settings.load(exchange.getRequestBody());
        settings.put("default.timestamp.extractor", Counting.class);
        PROCESSED.set(0);
        streams = new KafkaStreams(
            Apps.topology((String) settings.remove("bench.app"), (String) settings.remove("bench.input"), (String) settings.remove("bench.output")),
            settings);
        streams.start();
    }

    private static void stop() {
        CloseOptions leaving = CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP);
        if (!streams.close(leaving.withTimeout(Duration.ofSeconds(25)))) {
            throw new IllegalStateException("the app does not stop");
        }
        streams = null;
    }
}
