import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Runs two members of a share group until they have received a number of deliveries, and prints each
 * as {@code VALUE DELIVERY_COUNT}. A record's value names its first acknowledgement, and a redelivery
 * is accepted. Arguments: broker, topic, group and the number of deliveries.
 */
public class ShareWorkers {
    public static void main(String[] args) {
        Map<String, Object> configs = Map.of(
                "bootstrap.servers", args[0],
                "group.id", args[2],
                "share.acknowledgement.mode", "explicit",
                "share.acquire.mode", "record_limit",
                "max.poll.records", 1);
        var text = new StringDeserializer();
        try (var first = new KafkaShareConsumer<>(configs, text, text);
                var second = new KafkaShareConsumer<>(configs, text, text)) {
            first.subscribe(List.of(args[1]));
            second.subscribe(List.of(args[1]));
            int remaining = Integer.parseInt(args[3]);
            while (remaining > 0) {
                remaining -= work(first) + work(second);
            }
        }
    }

    private static int work(KafkaShareConsumer<String, String> consumer) {
        var records = consumer.poll(Duration.ofMillis(200));
        for (var record : records) {
            int count = record.deliveryCount().orElseThrow();
            System.out.println(record.value() + " " + count);
            consumer.acknowledge(record, AcknowledgeType.valueOf(count == 1 ? record.value() : "ACCEPT"));
        }
        for (var error : consumer.commitSync().values()) {
            if (error.isPresent()) {
                throw error.get();
            }
        }
        return records.count();
    }
}
