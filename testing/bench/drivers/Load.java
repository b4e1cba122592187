import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Workloads that Kafka's ProducerPerformance does not support:
 *
 * <pre>
 * Load transactions BROKERS TOPIC RECORDS BYTES RECORDS_A_TRANSACTION
 * Load keys BROKERS TOPIC RECORDS BYTES KEYS
 * </pre>
 *
 * The last line is as ProducerPerformance prints it; latencies are those of whole transactions.
 */
public final class Load {
    private final KafkaProducer<byte[], byte[]> producer;
    private final String topic;
    private final long records;
    private final byte[] value;

    private Load(String[] arguments, boolean transactional) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[1]);
        settings.put("acks", "all");
        settings.put("batch.size", "65536");
        settings.put("linger.ms", "5");
        if (transactional) {
            settings.put("transactional.id", "load");
        }
        producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
        topic = arguments[2];
        records = Long.parseLong(arguments[3]);
        value = new byte[Integer.parseInt(arguments[4])];
        Arrays.fill(value, (byte) 'v');
    }

    public static void main(String[] arguments) {
        boolean transactional = arguments[0].equals("transactions");
        Load load = new Load(arguments, transactional);
        long began = System.nanoTime();
        int each = Integer.parseInt(arguments[5]);
        long[] latencies = transactional ? load.transactions(each) : load.keys(each);
        load.producer.close();
        double seconds = (System.nanoTime() - began) / 1e9;
        Arrays.sort(latencies);
        System.out.printf("%d records sent, %.1f records/sec, %d ms 50th, %d ms 99th.%n", load.records,
            load.records / seconds, at(latencies, 50), at(latencies, 99));
    }

    private static long at(long[] sorted, int percentile) {
        return sorted.length == 0 ? 0 : sorted[(int) ((sorted.length - 1L) * percentile / 100)] / 1_000_000;
    }

    private long[] transactions(int each) {
        producer.initTransactions();
        long[] latencies = new long[(int) ((records + each - 1) / each)];
        long sent = 0;
        for (int number = 0; number < latencies.length; number++) {
            long began = System.nanoTime();
            producer.beginTransaction();
            for (int i = 0; i < each && sent < records; i++, sent++) {
                producer.send(new ProducerRecord<>(topic, value));
            }
            producer.commitTransaction();
            latencies[number] = System.nanoTime() - began;
        }
        return latencies;
    }

    /** Cycles through the keys. */
    private long[] keys(int count) {
        for (long sent = 0; sent < records; sent++) {
            byte[] key = ByteBuffer.allocate(Long.BYTES).putLong(sent % count).array();
            producer.send(new ProducerRecord<>(topic, key, value));
        }
        return new long[0];
    }
}
