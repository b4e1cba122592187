import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.ByteBufferDeserializer;

/**
 * Kafka's producer and consumer in a long-lived JVM.
 *
 * <p>Each connection is one round. Its first line holds tab-separated properties, and each further
 * line a command. The reply to a line is "ok" with a result, or an error.
 */
public final class Client {
    private static final Duration STALL_TIMEOUT = Duration.ofSeconds(60);
    /** Values are slices of this text, which lz4 compresses to about half its size. */
    private static final byte[] TEXT = text();

    /** The producers take turns, so a record's index identifies its producer. */
    private final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
    private final KafkaConsumer<ByteBuffer, ByteBuffer> consumer;
    private final List<TopicPartition> partitions;
    private final String topic;
    private final int records;
    private final int recordBytes;
    /** Whether a record has its index as its key. The hash of the key selects the partition. */
    private final boolean isKeyed;
    /** Records per second, or 0 for no limit. */
    private final int rate;
    /** Records per transaction, or 0 for no transactions. Requires a single producer. */
    private final int transaction;
    private final long[] latencies;
    private final AtomicReference<Exception> failure = new AtomicReference<>();

    interface Session {
        String run(String command) throws Exception;
    }

    public static void main(String[] args) throws Exception {
        var server = new ServerSocket(Integer.parseInt(args[0]), 0, InetAddress.getLoopbackAddress());
        while (true) {
            try (var socket = server.accept()) {
                var in = new BufferedReader(new InputStreamReader(socket.getInputStream()));
                var out = new PrintWriter(socket.getOutputStream(), true);
                try {
                    serve(in, out);
                } catch (Exception error) {
                    error.printStackTrace();
                    out.println(error + ", cause: " + error.getCause());
                }
            }
        }
    }

    private static void serve(BufferedReader in, PrintWriter out) throws Exception {
        var config = new Properties();
        for (String property : in.readLine().split("\t")) {
            String[] pair = property.split("=", 2);
            config.put(pair[0], pair[1]);
        }
        Session session = config.containsKey("bench.share.consumers") ? new ShareClient(config) : new Client(config)::run;
        out.println("ok");
        for (String command; (command = in.readLine()) != null; ) out.println("ok " + session.run(command));
    }

    private String run(String command) throws Exception {
        String result = "";
        switch (command) {
            case "produce" -> produce();
            case "produce-and-tail" -> produceAndTail();
            case "consume" -> consume();
            case "p99" -> result = Double.toString(p99Millis());
            case "close" -> close();
            default -> throw new IllegalArgumentException(command);
        }
        return result;
    }

    private Client(Properties config) throws Exception {
        topic = config.getProperty("bench.topic");
        records = Integer.parseInt(config.getProperty("bench.records"));
        recordBytes = Integer.parseInt(config.getProperty("bench.record.bytes"));
        isKeyed = Boolean.parseBoolean(config.getProperty("bench.keyed"));
        rate = Integer.parseInt(config.getProperty("bench.rate", "0"));
        transaction = Integer.parseInt(config.getProperty("bench.transaction", "0"));
        latencies = new long[rate > 0 ? records : 0];
        while (producers.size() < Integer.parseInt(config.getProperty("bench.producers"))) {
            producers.add(new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer()));
        }
        consumer = new KafkaConsumer<>(config, new ByteBufferDeserializer(), new ByteBufferDeserializer());
        partitions = producers.get(0).partitionsFor(topic).stream()
                .map(info -> new TopicPartition(topic, info.partition()))
                .toList();
        for (var producer : producers) prepare(producer);
        consumer.assign(partitions);
        consumer.endOffsets(partitions);
    }

    /** Writes a tombstone to each partition, so that connections and replicas are ready. */
    private void prepare(KafkaProducer<byte[], byte[]> producer) throws Exception {
        if (transaction > 0) {
            producer.initTransactions();
            producer.beginTransaction();
        }
        var sent = partitions.stream()
                .map(id -> producer.send(new ProducerRecord<>(topic, id.partition(), null, null)))
                .toList();
        for (var acknowledgement : sent) acknowledgement.get();
    }

    private void produce() throws Exception {
        // The producer copies the value before send() returns.
        var value = ByteBuffer.allocate(recordBytes);
        long started = System.nanoTime();
        for (int index = 0; index < records; index++) {
            if (transaction > 0 && index % transaction == 0) {
                producers.get(0).commitTransaction();
                producers.get(0).beginTransaction();
            }
            value.clear().putInt(index).put(body(index, recordBytes));
            send(index, value.array(), started);
        }
        if (transaction > 0) producers.get(0).commitTransaction();
        producers.forEach(KafkaProducer::flush);
        if (failure.get() != null) throw failure.get();
    }

    /** Consumes while producing, and returns when the consumer has verified the last record. */
    private void produceAndTail() throws Exception {
        var consumed = CompletableFuture.runAsync(this::consume);
        produce();
        consumed.get();
    }

    /** Latency counts from the scheduled time, so that a stalled producer cannot hide it. */
    private void send(int index, byte[] value, long started) {
        long due = rate > 0 ? started + index * 1_000_000_000L / rate : 0;
        while (rate > 0 && System.nanoTime() < due) LockSupport.parkNanos(500_000);
        byte[] key = isKeyed ? Arrays.copyOf(value, Integer.BYTES) : null;
        var producer = producers.get(index % producers.size());
        producer.send(new ProducerRecord<>(topic, key, value), (metadata, error) -> {
            if (error != null) failure.set(error);
            if (rate > 0) latencies[index] = System.nanoTime() - due;
        });
    }

    /**
     * Reads the whole topic and verifies that each record is present once, intact, and in order for
     * its producer and partition.
     */
    private void consume() {
        var ends = consumer.endOffsets(partitions);
        partitions.forEach(id -> consumer.seek(id, 0));
        var seen = new BitSet(records);
        int[][] previous = new int[producers.size()][partitions.size()];
        long deadline = System.nanoTime() + STALL_TIMEOUT.toNanos();
        int count = 0;
        while (count < records || partitions.stream().anyMatch(id -> consumer.position(id) < ends.get(id))) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException("read only " + count + " of " + records + " records");
            }
            var polled = consumer.poll(Duration.ofMillis(20));
            if (!polled.isEmpty()) deadline = System.nanoTime() + STALL_TIMEOUT.toNanos();
            for (var record : polled) {
                if (record.offset() < producers.size() && record.value() == null) continue;
                int index = record.value().getInt();
                check(index >= 0 && index < records && record.value().equals(body(index, recordBytes)), index, "corrupt");
                var key = record.key();
                boolean hasIndexAsKey = key != null && key.remaining() == Integer.BYTES && key.getInt() == index;
                check(isKeyed ? hasIndexAsKey : key == null, index, "stored with a wrong key");
                check(!seen.get(index), index, "duplicated");
                int producer = index % producers.size();
                check(index >= previous[producer][record.partition()], index, "out of order");
                seen.set(index);
                previous[producer][record.partition()] = index;
                count++;
            }
        }
    }

    private double p99Millis() {
        Arrays.sort(latencies);
        return latencies[(int) Math.ceil(records * 0.99) - 1] / 1e6;
    }

    private void close() {
        producers.forEach(KafkaProducer::close);
        consumer.close();
    }

    static ByteBuffer body(int index, int recordBytes) {
        int start = (int) ((long) index * recordBytes % (TEXT.length - recordBytes));
        return ByteBuffer.wrap(TEXT, start, recordBytes - Integer.BYTES);
    }

    static void check(boolean isValid, int index, String problem) {
        if (!isValid) throw new IllegalStateException("record " + index + " is " + problem);
    }

    /** Returns 1 MiB of words from a vocabulary of 1,000. */
    private static byte[] text() {
        var random = new Random(1);
        var text = ByteBuffer.allocate(1 << 20);
        long[] words = random.longs(1_000).toArray();
        while (text.hasRemaining()) text.putLong(words[random.nextInt(words.length)]);
        return text.array();
    }
}
