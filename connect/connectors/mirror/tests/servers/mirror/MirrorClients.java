import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.connect.mirror.*;

/** An application that writes numbers and reads them in a group; or, with an address, Kafka's readers of MirrorMaker's records. */
public class MirrorClients {
    static Path dir;

    public static void main(String[] arguments) throws Exception {
        if (arguments[0].equals("inspect")) {
            inspect(arguments[1]);
            return;
        }
        dir = Path.of(arguments[1]);
        var threads = Executors.newCachedThreadPool();
        var orders = new LinkedBlockingQueue<Integer>();
        var failure = new ExecutorCompletionService<Void>(threads);
        failure.submit(() -> {
            for (int number = 0; ; number++) {
                orders.put(number);
                Thread.sleep(3);
            }
        });
        failure.submit(() -> produce(orders));
        failure.submit(MirrorClients::consume);
        try {
            failure.take().get();
        } catch (ExecutionException error) {
            error.printStackTrace();
        }
        System.exit(1);
    }

    /** The address that a client is to use; empty while it is to be closed. */
    static String address(String client) throws Exception {
        return Files.readString(dir.resolve(client));
    }

    static String awaitAddress(String client) throws Exception {
        for (String address = address(client); ; address = address(client)) {
            if (!address.isEmpty()) return address;
            Thread.sleep(20);
        }
    }

    static Void produce(BlockingQueue<Integer> orders) throws Exception {
        while (true) {
            String address = awaitAddress("producer");
            var sent = new ArrayList<Future<RecordMetadata>>();
            Map<String, Object> config = Map.of("bootstrap.servers", address);
            try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                while (address("producer").equals(address)) {
                    int number = orders.take();
                    sent.add(producer.send(new ProducerRecord<>("orders", "key" + number % 10, "" + number)));
                }
            }
            for (var one : sent) one.get();
            System.out.println("producer closed " + address + " " + sent.size());
        }
    }

    static Void consume() throws Exception {
        while (true) {
            String address = awaitAddress("consumer");
            Map<String, Object> config = Map.of("bootstrap.servers", address, "group.id", "billing", "enable.auto.commit", "false",
                "auto.offset.reset", "earliest", "isolation.level", "read_committed");
            try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of("orders"));
                while (address("consumer").equals(address)) {
                    var records = consumer.poll(Duration.ofMillis(100));
                    for (var record : records) System.out.println("read " + record.value());
                    if (!records.isEmpty()) consumer.commitSync();
                }
            }
            System.out.println("consumer closed " + address);
        }
    }

    static void inspect(String address) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", address);
        RemoteClusterUtils.translateOffsets(config, "kafka", "billing", Duration.ofSeconds(30))
            .forEach((partition, offset) -> System.out.println("checkpoint " + partition + " " + offset.offset()));
        System.out.println("heartbeat topics " + RemoteClusterUtils.heartbeatTopics(config));
        System.out.println("heartbeat " + Heartbeat.deserializeRecord(last(config, "heartbeats")));
        System.out.println("sync " + OffsetSync.deserializeRecord(last(config, "mm2-offset-syncs.kafka.internal")));
    }

    static ConsumerRecord<byte[], byte[]> last(Map<String, Object> config, String topic) {
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            var partition = List.of(new org.apache.kafka.common.TopicPartition(topic, 0));
            consumer.assign(partition);
            consumer.seekToBeginning(partition);
            return consumer.poll(Duration.ofSeconds(30)).records(partition.get(0)).stream().reduce((a, b) -> b).orElseThrow();
        }
    }
}
