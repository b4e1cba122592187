import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.StreamJoined;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.kstream.WindowedSerdes;

/** The apps of `src/bin/streams-worker/apps.rs`, step for step. Names of input topics begin with `input`. */
record Apps(StreamsBuilder builder, String input, String output) {
    record Click(String page, long status, long durationMs, String agent) {}
    record User(String name, String region, String plan) {}
    record Visit(String page, String region) {}
    record Order(String item, long quantity, long amount) {}
    record Payment(String method, long amount) {}
    record Paid(String item, String method, long amount) {}

    private static final Serde<String> TEXT = Serdes.String();
    private static final Duration WINDOW = Duration.ofSeconds(10);

    static Topology topology(String app, String input, String output) {
        Apps apps = new Apps(new StreamsBuilder(), input, output);
        switch (app) {
            case "word-count" -> apps.wordCount();
            case "windowed-count" -> apps.windowedCount();
            case "table-join" -> apps.tableJoin();
            case "stream-join" -> apps.streamJoin();
            case "lookup" -> apps.lookup();
            default -> new Nexmark(apps.builder, input, output).add(app);
        }
        return apps.builder.build();
    }

    private <V> KStream<String, V> stream(String topic, Serde<V> values) {
        return builder.stream(input + "-" + topic, Consumed.with(TEXT, values));
    }

    private void wordCount() {
        stream("lines", TEXT)
            .flatMapValues(line -> Arrays.asList(line.toLowerCase(Locale.ROOT).split(" ")))
            .groupBy((key, word) -> word, Grouped.with(TEXT, TEXT))
            .count()
            .toStream()
            .to(output, Produced.with(TEXT, Serdes.Long()));
    }

    private void windowedCount() {
        stream("clicks", Json.of(Click.class))
            .filter((user, click) -> click.status == 200)
            .groupByKey()
            .windowedBy(TimeWindows.ofSizeWithNoGrace(WINDOW))
            .count()
            .toStream()
            .to(output, Produced.with(WindowedSerdes.timeWindowedSerdeFrom(String.class, WINDOW.toMillis()), Serdes.Long()));
    }

    private void tableJoin() {
        KTable<String, User> users = builder.table(input + "-users", Consumed.with(TEXT, Json.of(User.class)));
        stream("clicks", Json.of(Click.class))
            .join(users, (click, user) -> new Visit(click.page, user.region))
            .to(output, Produced.with(TEXT, Json.of(Visit.class)));
    }

    private void streamJoin() {
        Serde<Order> orders = Json.of(Order.class);
        Serde<Payment> payments = Json.of(Payment.class);
        stream("orders", orders)
            .join(stream("payments", payments),
                (order, payment) -> new Paid(order.item, payment.method, payment.amount),
                JoinWindows.ofTimeDifferenceAndGrace(WINDOW, WINDOW),
                StreamJoined.with(TEXT, orders, payments))
            .to(output, Produced.with(TEXT, Json.of(Paid.class)));
    }

    private void lookup() {
        KTable<String, String> rows = builder.table(input + "-rows", Consumed.with(TEXT, TEXT), Materialized.as("rows"));
        stream("keys", TEXT).join(rows, (asked, row) -> row).to(output, Produced.with(TEXT, TEXT));
    }
}
