import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.stream.IntStream;
import org.apache.kafka.common.serialization.*;
// By name, because the launcher would otherwise find Serdes.java in this directory.
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.api.*;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.*;
import org.apache.kafka.streams.state.internals.InMemoryWindowBytesStoreSupplier;
import org.apache.kafka.streams.state.internals.InMemoryWindowStore;

/** Runs the cases of case.rs with Kafka Streams, one JSON line in and out per case. The argument is the state directory. */
public class Topologies {
    static final ObjectMapper JSON = new ObjectMapper();
    static final Serde<String> TEXT = Serdes.String();

    public static void main(String[] args) throws Exception {
        Properties config = new Properties();
        config.put("application.id", "test");
        config.put("bootstrap.servers", "127.0.0.1:9092"); // Required; the test driver opens no connection.
        config.put("state.dir", args[0]);
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        config.put("dsl.store.suppliers.class", InMemoryStores.class);
        config.put("statestore.cache.max.bytes", 0);
        config.put("__emit.interval.ms.kstreams.windowed.aggregation__", 0L);
        config.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L);
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = lines.readLine()) != null; ) {
            var answer = JSON.createObjectNode();
            try {
                answer.set("Ok", run(JSON.readTree(line), config));
            } catch (RuntimeException e) {
                Throwable cause = e;
                while (cause.getCause() != null) cause = cause.getCause();
                answer.put("Err", cause + " " + Arrays.stream(cause.getStackTrace()).limit(5).toList());
            }
            System.out.println("answer " + answer);
        }
    }

    static ArrayNode run(JsonNode description, Properties config) {
        StreamsBuilder builder = new StreamsBuilder(new TopologyConfig(new StreamsConfig(config)));
        List<Object> nodes = new ArrayList<>();
        for (JsonNode step : description.get("steps")) {
            String topic = "out-" + nodes.size();
            Object node = new Step(builder, nodes, nodes.size(), step).node();
            if (node instanceof KStream<?, ?> stream) stream.to(topic);
            if (node instanceof KTable<?, ?> table) table.toStream((key, value) -> text(key)).to(topic);
            nodes.add(node);
        }
        ArrayNode results = JSON.createArrayNode();
        try (TopologyTestDriver driver = new TopologyTestDriver(builder.build(), config)) {
            for (JsonNode in : description.get("input")) {
                driver.createInputTopic("in-" + in.get("step"), TEXT.serializer(), TEXT.serializer())
                    .pipeInput(in.get("key").textValue(), in.get("value").textValue(), in.get("timestamp").asLong());
                ArrayNode events = results.addArray();
                for (int i = 0; i < nodes.size(); i++) {
                    for (var out : driver.createOutputTopic("out-" + i, TEXT.deserializer(), TEXT.deserializer()).readRecordsToList()) {
                        events.addObject().put("step", i).put("key", out.key()).put("value", out.value()).put("timestamp", out.timestamp());
                    }
                }
            }
        }
        return results;
    }

    // The functions of functions.rs.

    static String text(Object key) {
        return key instanceof Windowed<?> w ? w.key() + "[" + w.window().start() + "," + w.window().end() + "]" : (String) key;
    }

    static int hash(String text) {
        return (text.hashCode() * 0x9e3779b1) >>> 12;
    }

    static String combine(String a, String sign, String b) {
        String text = (a == null ? "_" : a) + sign + (b == null ? "_" : b);
        return text.length() > 16 ? "#" + hash(text) : text;
    }

    /** Whatever the key's type is, it is called Object here. */
    @SuppressWarnings({"unchecked", "rawtypes"})
    record Step(StreamsBuilder builder, List<Object> nodes, int i, JsonNode json) {
        int pick(Object key, String value, int count) {
            return hash(combine(text(key), "" + i, value)) % count;
        }

        boolean holds(Object key, String value) {
            return pick(key, value, 3) > 0;
        }

        Object newKey(Object key, String value) {
            return new String[] {"a", "ab", "b", null}[pick(key, value, 10) / 3];
        }

        String newValue(Object key, String value) {
            return pick(key, value, 7) > 0 ? combine(value, "m", text(key)) : null;
        }

        List<String> newValues(String value) {
            return IntStream.range(0, pick(null, value, 3)).mapToObj(n -> combine(value, "f", "" + n)).toList();
        }

        Object from(int operand) {
            return nodes.get(json.get("from").get(operand).asInt());
        }

        KStream<Object, String> stream(int operand) {
            return (KStream<Object, String>) from(operand);
        }

        KTable<Object, String> table(int operand) {
            return (KTable<Object, String>) from(operand);
        }

        boolean is(String field, String value) {
            return json.path(field).asText().equals(value);
        }

        Duration ms(String path) {
            return Duration.ofMillis(json.at("/" + path).asLong());
        }

        String name() {
            return "s" + i;
        }

        Materialized<Object, String, KeyValueStore<Bytes, byte[]>> store() {
            return json.hasNonNull("history")
                ? Materialized.as(Stores.persistentVersionedKeyValueStore(name(), ms("history")))
                : Materialized.as(name());
        }

        Object node() {
            String op = json.get("op").asText();
            if (op.startsWith("Join")) return join(op);
            return switch (op) {
                case "Stream" -> builder.stream("in-" + i);
                case "Table" -> builder.table("in-" + i, store());
                case "GlobalTable" -> builder.globalTable("in-" + i, store());
                default -> from(0) instanceof KStream ? ofStream(op, stream(0)) : ofTable(op, table(0));
            };
        }

        Object ofStream(String op, KStream<Object, String> stream) {
            return switch (op) {
                case "Filter" -> stream.filter(this::holds);
                case "FilterNot" -> stream.filterNot((k, v) -> !holds(k, v));
                case "MapValues" -> stream.mapValues((k, v) -> newValue(k, v));
                case "FlatMapValues" -> stream.flatMapValues(v -> newValues(v));
                case "SelectKey" -> stream.selectKey(this::newKey);
                case "Map" -> stream.map((k, v) -> KeyValue.pair(newKey(k, v), newValue(k, v)));
                case "FlatMap" -> stream.flatMap((k, v) -> newValues(v).stream().map(w -> KeyValue.pair(newKey(k, w), w)).toList());
                case "Merge" -> stream.merge(stream(1));
                case "Branch" -> stream.split(Named.as(name() + "-"))
                    .branch((k, v) -> pick(k, v, 3) == 0)
                    .branch((k, v) -> pick(k, v, 3) <= 1)
                    .defaultBranch()
                    .get(name() + "-" + (json.get("taken").asInt() + 1) % 3);
                case "Repartition" -> stream.repartition();
                case "Process" -> {
                    builder.addStateStore(Stores.keyValueStoreBuilder(Stores.inMemoryKeyValueStore(name()), TEXT, TEXT));
                    yield stream.process(() -> new Previous(name(), ms("timer")), name());
                }
                case "ToTable" -> stream.toTable(store());
                case "Aggregate" -> withTrueOldRows(aggregate(is("new_key", "true") ? stream.groupBy(this::newKey, grouped()) : stream.groupByKey(grouped())));
                case "Cogroup" -> withTrueOldRows(cogroup(stream.groupByKey(grouped()).cogroup(with("+")).cogroup(stream(1).groupByKey(grouped().withName(name() + "-other")), with("*"))));
                default -> throw new IllegalArgumentException(op);
            };
        }

        Object ofTable(String op, KTable<Object, String> table) {
            return switch (op) {
                case "Filter" -> table.filter(this::holds);
                case "FilterNot" -> table.filterNot((k, v) -> !holds(k, v));
                case "MapValues" -> table.mapValues((k, v) -> newValue(k, v));
                case "Materialize" -> table.mapValues(v -> v, store());
                case "ToStream" -> table.toStream();
                case "ToStreamWithoutWindows" -> table.toStream((k, v) -> ((Windowed) k).key());
                case "AggregateTable" -> {
                    KGroupedTable<Object, String> groups = table.groupBy((k, v) -> KeyValue.pair(newKey(k, v), v), grouped());
                    if (is("by", "Count")) yield asText(groups.count(aggregates()));
                    if (is("by", "Reduce")) yield groups.reduce(Step::reduce, (a, v) -> combine(a, "-", v), aggregates());
                    yield groups.aggregate(() -> "0", with("+"), with("-"), aggregates());
                }
                case "SuppressUntilTimeLimit" -> table.suppress(Suppressed.untilTimeLimit(ms("wait"),
                    Suppressed.BufferConfig.maxRecords(json.get("max_records").asLong(Long.MAX_VALUE))
                        .withMaxBytes(json.get("max_bytes").asLong(Long.MAX_VALUE))));
                case "SuppressUntilWindowCloses" -> table.suppress((Suppressed) Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()));
                default -> throw new IllegalArgumentException(op);
            };
        }

        Object join(String op) {
            ValueJoiner<String, String, String> f = (a, b) -> combine(a, "&", b);
            boolean inner = is("join", "Inner"), left = is("join", "Left");
            switch (op) {
                case "JoinStreams":
                    var windows = JoinWindows.ofTimeDifferenceAndGrace(Duration.ZERO, ms("grace")).before(ms("before")).after(ms("after"));
                    if (inner) return stream(0).join(stream(1), f, windows);
                    return left ? stream(0).leftJoin(stream(1), f, windows) : stream(0).outerJoin(stream(1), f, windows);
                case "JoinTable":
                    Joined<Object, String, String> joined = Joined.with((Serde) TEXT, TEXT, TEXT, name(), json.hasNonNull("grace") ? ms("grace") : null);
                    if (inner) return stream(0).join(table(1), f, joined);
                    return (json.hasNonNull("grace") ? stream(0).filter((k, v) -> k != null) : stream(0)).leftJoin(table(1), f, joined);
                case "JoinTables":
                    if (inner) return table(0).join(table(1), f);
                    return left ? table(0).leftJoin(table(1), f) : table(0).outerJoin(table(1), f);
                case "JoinByForeignKey":
                    return inner ? table(0).join(table(1), (k, v) -> newKey(k, v), f, store()) : table(0).leftJoin(table(1), (k, v) -> newKey(k, v), f, store());
                case "JoinGlobal":
                    var global = (GlobalKTable<Object, String>) from(1);
                    return inner ? stream(0).join(global, this::newKey, f) : stream(0).leftJoin(global, this::newKey, f);
                default:
                    throw new IllegalArgumentException(op);
            }
        }

        static String reduce(String soFar, String value) {
            return combine(soFar, "+", value);
        }

        static String merge(Object key, String a, String b) {
            return combine(a, "|", b);
        }

        static Aggregator<Object, String, String> with(String sign) {
            return (key, value, soFar) -> combine(soFar, sign, value);
        }

        static KTable<?, String> asText(KTable<?, Long> counts) {
            return counts.mapValues(count -> count == null ? null : count.toString());
        }

        static Grouped<Object, String> grouped() {
            return Grouped.with((Serde) TEXT, TEXT);
        }

        /** With the default retention, Kafka loses the final results of windows that expire as they close. */
        <V, S extends StateStore> Materialized<Object, V, S> aggregates() {
            Materialized<Object, V, S> store = Materialized.<Object, V, S>as(name()).withKeySerde((Serde) TEXT);
            if (!is("on_close", "true")) {
                // The default also expires these windows one millisecond before they close.
                int sizes = windowKind().equals("Session") ? 1 : windowKind().equals("Sliding") ? 2 : 0;
                return sizes == 0 ? store : store.withRetention(ms("windows/size").multipliedBy(sizes).plus(ms("windows/grace")).plusMillis(1));
            }
            // In memory, sessions that end together have another order.
            if (windowKind().equals("Session")) store = store.withStoreType(BuiltInDslStoreSuppliers.ROCKS_DB);
            return store.withRetention(Duration.ofDays(1));
        }

        /** Without a cache, Kafka reports the initial aggregate as a new key's old value. With a cache or store, there is none. */
        Object withTrueOldRows(Object table) {
            if (is("on_close", "true")) return table;
            Serde keys = switch (windowKind()) {
                case "" -> TEXT;
                case "Session" -> WindowedSerdes.sessionWindowedSerdeFrom(String.class);
                default -> WindowedSerdes.timeWindowedSerdeFrom(String.class, ms("windows/size").toMillis());
            };
            var rows = Materialized.<Object, String, KeyValueStore<Bytes, byte[]>>as(name() + "-rows");
            return ((KTable<Object, String>) table).mapValues(v -> v, rows.withKeySerde((Serde<Object>) keys));
        }

        String windowKind() {
            return json.at("/windows/kind").asText();
        }

        TimeWindows time() {
            return TimeWindows.ofSizeAndGrace(ms("windows/size"), ms("windows/grace")).advanceBy(ms("windows/advance"));
        }

        SlidingWindows sliding() {
            return SlidingWindows.ofTimeDifferenceAndGrace(ms("windows/size"), ms("windows/grace"));
        }

        SessionWindows sessions() {
            return SessionWindows.ofInactivityGapAndGrace(ms("windows/size"), ms("windows/grace"));
        }

        Object aggregate(KGroupedStream<Object, String> groups) {
            EmitStrategy emit = is("on_close", "true") ? EmitStrategy.onWindowClose() : EmitStrategy.onWindowUpdate();
            if (windowKind().isEmpty()) {
                if (is("by", "Count")) return asText(groups.count(aggregates()));
                if (is("by", "Reduce")) return groups.reduce(Step::reduce, aggregates());
                return groups.aggregate(() -> "0", with("+"), aggregates());
            }
            if (windowKind().equals("Session")) {
                var windows = groups.windowedBy(sessions()).emitStrategy(emit);
                if (is("by", "Count")) return asText(windows.count(aggregates()));
                return is("by", "Reduce") ? windows.reduce(Step::reduce, aggregates()) : windows.aggregate(() -> "0", with("+"), Step::merge, aggregates());
            }
            var windows = (windowKind().equals("Sliding") ? groups.windowedBy(sliding()) : groups.windowedBy(time())).emitStrategy(emit);
            if (is("by", "Count")) return asText(windows.count(aggregates()));
            return is("by", "Reduce") ? windows.reduce(Step::reduce, aggregates()) : windows.aggregate(() -> "0", with("+"), aggregates());
        }

        Object cogroup(CogroupedKStream<Object, String> both) {
            return switch (windowKind()) {
                case "" -> both.aggregate(() -> "0", aggregates());
                case "Session" -> both.windowedBy(sessions()).aggregate(() -> "0", Step::merge, aggregates());
                case "Sliding" -> both.windowedBy(sliding()).aggregate(() -> "0", aggregates());
                default -> both.windowedBy(time()).aggregate(() -> "0", aggregates());
            };
        }
    }

    /** Quicker than the default stores. Like those, and unlike Kafka's own in memory, a join's store takes no time from a null value. */
    public static class InMemoryStores extends BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers {
        @Override
        public WindowBytesStoreSupplier windowStore(DslWindowParams params) {
            if (!params.retainDuplicates()) return super.windowStore(params);
            return new InMemoryWindowBytesStoreSupplier(params.name(), params.retentionPeriod().toMillis(), params.windowSize().toMillis(), true) {
                @Override
                public WindowStore<Bytes, byte[]> get() {
                    return new InMemoryWindowStore(name(), retentionPeriod(), windowSize(), true, metricsScope()) {
                        @Override
                        public void put(Bytes key, byte[] value, long start) {
                            if (value != null) super.put(key, value, start);
                        }
                    };
                }
            };
        }
    }

    /** The processor of ours/processor.rs. It has no timer if the interval is zero. */
    static class Previous extends ContextualProcessor<Object, String, Object, String> {
        final String storeName;
        final Duration interval;
        KeyValueStore<Object, String> store;

        Previous(String storeName, Duration interval) {
            this.storeName = storeName;
            this.interval = interval;
        }

        @Override
        public void init(ProcessorContext<Object, String> context) {
            super.init(context);
            store = context.getStateStore(storeName);
            if (interval.isZero()) return;
            context.schedule(interval, PunctuationType.STREAM_TIME, now -> {
                try (var rows = store.all()) {
                    rows.forEachRemaining(row -> context.forward(new Record<>(row.key, row.value, now)));
                }
            });
        }

        @Override
        public void process(Record<Object, String> record) {
            if (record.key() == null) return;
            String previous = store.get(record.key());
            store.put(record.key(), record.value());
            context().forward(record.withValue(combine(previous, "p", record.value())));
        }
    }
}
