import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Consumes the topic "jobs" until it is killed, and releases the values that start with "poison".
 * Arguments: the brokers, and the share groups.
 *
 * <p>Prints {@code GROUP delivered VALUE}, and {@code GROUP confirmed VALUE} when the broker has
 * confirmed an acceptance. Each group has one member, so its lines are in the order of the events.
 */
public class QueueWorkers {
    private static final long WORK_MS = 10;

    public static void main(String[] args) throws Exception {
        for (String group : List.of(args).subList(1, args.length)) {
            configure(args[0], group);
            new Thread(() -> work(args[0], group)).start();
        }
    }

    private static void configure(String brokers, String group) throws Exception {
        var changes = Stream.of(
                        new ConfigEntry("share.auto.offset.reset", "earliest"),
                        new ConfigEntry("errors.deadletterqueue.topic.name", "dlq." + group),
                        new ConfigEntry("errors.deadletterqueue.copy.record.enable", "true"))
                .map(entry -> new AlterConfigOp(entry, AlterConfigOp.OpType.SET))
                .toList();
        try (var admin = Admin.create(Map.of("bootstrap.servers", brokers))) {
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), changes)).all().get();
        }
    }

    private static void work(String brokers, String group) {
        Map<String, Object> configs = Map.of(
                "bootstrap.servers", brokers,
                "group.id", group,
                "share.acknowledgement.mode", "explicit",
                "share.acquire.mode", "record_limit",
                "fetch.max.wait.ms", 100,
                "max.poll.records", 5);
        try (var consumer = new KafkaShareConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("jobs"));
            while (true) poll(consumer, group);
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    private static void poll(KafkaShareConsumer<String, String> consumer, String group) throws InterruptedException {
        var records = consumer.poll(Duration.ofMillis(200));
        for (var record : records) {
            System.out.println(group + " delivered " + record.value());
            Thread.sleep(WORK_MS);
            consumer.acknowledge(record, isPoison(record.value()) ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
        }
        consumer.commitSync(Duration.ofSeconds(10)).forEach((partition, error) -> {
            for (var record : records.records(partition.topicPartition())) {
                if (error.isEmpty() && !isPoison(record.value())) System.out.println(group + " confirmed " + record.value());
            }
        });
    }

    private static boolean isPoison(String value) {
        return value.startsWith("poison");
    }
}
