import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteBufferDeserializer;

/** A new share group that accepts every record of a partition that {@link Client} has filled. */
final class ShareClient implements Client.Session {
    /** The records follow the producer's tombstone. */
    private static final long FIRST_OFFSET = 1;
    private static final int TIMEOUT_SECONDS = 300;
    private static final int RESET_ATTEMPTS = 50;
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(500);

    private final Properties config;
    private final String topic;
    private final int records;
    private final int recordBytes;
    private final List<Thread> members = new ArrayList<>();
    private final AtomicIntegerArray deliveries;
    private final AtomicInteger delivered = new AtomicInteger();
    private final AtomicInteger confirmed = new AtomicInteger();
    private final CompletableFuture<Void> started = new CompletableFuture<>();
    private final CompletableFuture<Void> drained = new CompletableFuture<>();

    /** Returns when all members have the partition. They hold their first records until "consume". */
    ShareClient(Properties config) throws Exception {
        this.config = config;
        topic = config.getProperty("bench.topic");
        records = Integer.parseInt(config.getProperty("bench.records"));
        recordBytes = Integer.parseInt(config.getProperty("bench.record.bytes"));
        deliveries = new AtomicIntegerArray(records);
        String group = config.getProperty("group.id");
        try (var admin = Admin.create(config)) {
            createGroup(admin, group);
            while (members.size() < Integer.parseInt(config.getProperty("bench.share.consumers"))) {
                members.add(new Thread(this::work));
            }
            members.forEach(Thread::start);
            while (assignedMembers(admin, group) < members.size() && !drained.isDone()) Thread.sleep(50);
        }
    }

    @Override
    public String run(String command) throws Exception {
        switch (command) {
            case "consume" -> {
                started.complete(null);
                drained.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            }
            case "close" -> close();
            default -> throw new IllegalArgumentException(command);
        }
        return "";
    }

    /** Retries, because the first group waits for the state topic's creation. */
    private void createGroup(Admin admin, String group) throws Exception {
        for (int attempt = 1; ; attempt++) {
            try {
                admin.alterShareGroupOffsets(group, Map.of(new TopicPartition(topic, 0), FIRST_OFFSET)).all().get();
                return;
            } catch (ExecutionException error) {
                if (attempt == RESET_ATTEMPTS) throw error;
                Thread.sleep(200);
            }
        }
    }

    private static long assignedMembers(Admin admin, String group) throws Exception {
        var described = admin.describeShareGroups(List.of(group)).all().get().get(group);
        return described.members().stream().filter(member -> !member.assignment().topicPartitions().isEmpty()).count();
    }

    private void work() {
        try (var consumer = new KafkaShareConsumer<>(config, new ByteBufferDeserializer(), new ByteBufferDeserializer())) {
            consumer.setAcknowledgementCommitCallback((offsets, error) -> {
                if (error != null) drained.obtrudeException(error);
                else offsets.values().forEach(accepted -> confirmed.addAndGet(accepted.size()));
            });
            consumer.subscribe(List.of(topic));
            while (confirmed.get() < records && !drained.isCompletedExceptionally()) {
                // Each poll accepts the records of the previous one.
                var polled = consumer.poll(POLL_TIMEOUT);
                if (!polled.isEmpty()) started.join();
                polled.forEach(record -> verify(record.value()));
                if (delivered.addAndGet(polled.count()) == records) drained.complete(null);
            }
        } catch (RuntimeException error) {
            drained.obtrudeException(error);
        }
    }

    private void verify(ByteBuffer value) {
        int index = value.getInt();
        Client.check(index >= 0 && index < records && value.equals(Client.body(index, recordBytes)), index, "corrupt");
        Client.check(deliveries.incrementAndGet(index) == 1, index, "duplicated");
    }

    /** Waits for the last confirmations, which arrive when the members' long polls end. */
    private void close() throws Exception {
        for (var member : members) member.join();
        drained.get();
    }
}
