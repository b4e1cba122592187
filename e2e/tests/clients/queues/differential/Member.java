import com.fasterxml.jackson.databind.JsonNode;
import java.util.Arrays;
import org.apache.kafka.common.protocol.ApiKeys;

/** A share consumer's connection and session epoch. */
final class Member {
    private static final String LIMITS = "maxWaitMs: 100, minBytes: 1, maxBytes: 100000, maxRecords: 500, batchSize: 500, ";

    final String id;
    int version = 2;
    int epoch = 0;
    private final Queue queue;
    private final Wire wire;

    Member(Queue queue, Wire wire, String id) {
        this.queue = queue;
        this.wire = wire;
        this.id = id;
    }

    static String range(long first, long last, int... types) {
        return "{firstOffset: %d, lastOffset: %d, acknowledgeTypes: %s}".formatted(first, last, Arrays.toString(types));
    }

    /** Returns the field that lists the queue's partition with these acknowledgements. */
    static String acks(String... ranges) {
        return partition("$id", 0, ranges);
    }

    static String partition(String topicId, int index, String... ranges) {
        String field = "topics: [{topicId: '%s', partitions: [{partitionIndex: %d, acknowledgementBatches: %s}]}]";
        return field.formatted(topicId, index, Arrays.toString(ranges));
    }

    JsonNode fetch(String... fields) throws Exception {
        return call(ApiKeys.SHARE_FETCH, LIMITS + acks() + ", " + String.join(", ", fields));
    }

    /** Fetches until records arrive. */
    JsonNode receive(String... fields) throws Exception {
        while (true) {
            var response = fetch(fields);
            if (response.get("errorCode").asInt() != 0) throw new IllegalStateException(response.toString());
            if (response.findValue("deliveryCount") != null) return response;
        }
    }

    JsonNode acknowledge(String... fields) throws Exception {
        return call(ApiKeys.SHARE_ACKNOWLEDGE, String.join(", ", fields));
    }

    void disconnect() throws Exception {
        wire.close();
    }

    private JsonNode call(ApiKeys api, String fields) throws Exception {
        var response = queue.call(wire, api, version, "memberId: %s, shareSessionEpoch: %d, %s".formatted(id, epoch, fields));
        if (response.get("errorCode").asInt() == 0) epoch++;
        return response;
    }
}
