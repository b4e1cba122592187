import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import java.util.*;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.utils.Utils;

/**
 * A scenario's topic of one partition, and a share group at its start.
 *
 * <p>Requests are YAML fields, in which {@code $group}, {@code $topic}, {@code $id} and the
 * {@code $unknown} topic id are expanded. A repeated field overrides the earlier one.
 */
final class Queue implements AutoCloseable {
    private static final YAMLMapper YAML = new YAMLMapper();

    private final Admin admin;
    private final String broker;
    private final String topic;
    private final String group;
    private final Uuid topicId;
    private final Wire wire;
    private final List<Member> members = new ArrayList<>();

    Queue(Admin admin, String broker, String topic) throws Exception {
        this.admin = admin;
        this.broker = broker;
        this.topic = topic;
        // The colon is also the separator of coordinator keys.
        group = "workers:" + topic;
        wire = new Wire(broker, "admin");
        topicId = createTopic(topic, Map.of());
        untilSuccess(() -> call(ApiKeys.FIND_COORDINATOR, "coordinatorKeys: ['$group']"));
        untilSuccess(() -> resetOffset("$topic", 0, 0));
    }

    Uuid createTopic(String name, Map<String, String> configs) throws Exception {
        Uuid id = admin.createTopics(List.of(new NewTopic(name, 1, (short) 1).configs(configs))).topicId(name).get();
        untilSuccess(() -> read(id));
        return id;
    }

    void configure(String key, String value) throws Exception {
        var resource = new ConfigResource(ConfigResource.Type.GROUP, group);
        var change = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
        // A broker applies metadata in order, so it uses the config once it serves a later topic.
        createTopic(topic + "." + key, Map.of());
    }

    /** Appends one batch. Each record has a key, a value and a header. */
    void produce(int count) throws Exception {
        Header[] headers = {new RecordHeader("trace", Utils.utf8("7"))};
        var records = new SimpleRecord[count];
        Arrays.setAll(records, index -> new SimpleRecord(System.currentTimeMillis(), Utils.utf8("k" + index), Utils.utf8("v" + index), headers));
        short version = version(ApiKeys.PRODUCE);
        var fields = parse("acks: -1, timeoutMs: 30000, topicData: [{topicId: '$id', partitionData: [{index: 0}]}]");
        var request = Messages.fill(new ProduceRequestData(), fields, version);
        request.topicData().iterator().next().partitionData().get(0).setRecords(MemoryRecords.withRecords(Compression.NONE, records));
        untilSuccess(() -> Responses.json(wire.call(request, version), version));
    }

    JsonNode resetOffset(String name, int partition, long offset) throws Exception {
        String topics = "topics: [{topicName: %s, partitions: [{partitionIndex: %d, startOffset: %d}]}]";
        return call(ApiKeys.ALTER_SHARE_GROUP_OFFSETS, topics.formatted(name, partition, offset));
    }

    /** Waits until a topic has a number of records, and returns the last one. */
    JsonNode awaitRecord(Uuid id, int count) throws Exception {
        for (;; Thread.sleep(50)) {
            var records = read(id).findValue("records");
            if (records.size() >= count) return records.get(records.size() - 1);
        }
    }

    private JsonNode read(Uuid id) throws Exception {
        return call(ApiKeys.FETCH, "topics: [{topicId: '" + id + "', partitions: [{partitionMaxBytes: 100000}]}]");
    }

    Member member(String id) throws Exception {
        var member = new Member(this, new Wire(broker, "admin"), id);
        members.add(member);
        return member;
    }

    JsonNode call(ApiKeys api, String fields) throws Exception {
        return call(wire, api, version(api), fields);
    }

    JsonNode call(Wire connection, ApiKeys api, int version, String fields) throws Exception {
        var request = Messages.fill(api.messageType.newRequest(), parse(fields), (short) version);
        return Responses.json(connection.call(request, (short) version), (short) version);
    }

    void print(String step, JsonNode response) {
        System.out.println(topic + ": " + step + "\t" + Responses.summary("", response).replace(topicId.toString(), "$id"));
    }

    private static short version(ApiKeys api) {
        // Version 3 only adds a message, which is not compared.
        return api == ApiKeys.DELETE_GROUPS ? 2 : api.latestVersion(false);
    }

    private JsonNode parse(String fields) throws Exception {
        return YAML.readTree(("{groupId: '$group', " + fields + "}")
            .replace("$group", group)
            .replace("$topic", topic)
            .replace("$id", String.valueOf(topicId))
            .replace("$unknown", new Uuid(7, 7).toString()));
    }

    private static void untilSuccess(Callable<JsonNode> request) throws Exception {
        while (request.call().findValues("errorCode").stream().anyMatch(code -> code.asInt() != 0)) Thread.sleep(50);
    }

    @Override
    public void close() throws Exception {
        for (var member : members) {
            // Unlike a disconnect, this frees the session before the next scenario starts.
            call(ApiKeys.SHARE_ACKNOWLEDGE, "shareSessionEpoch: -1, memberId: " + member.id);
            member.disconnect();
        }
        wire.close();
    }
}
