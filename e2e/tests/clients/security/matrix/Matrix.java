import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import java.io.*;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;

/**
 * Sends every case in every version as users with different rights, and prints a line for each answer.
 *
 * <p>{@code Matrix CASES} prints the users. {@code Matrix CASES BROKER} runs.
 */
public final class Matrix {
    /** Answers of a broker that is not ready yet. */
    private static final String TRANSIENT = ".*(COORDINATOR_LOAD|COORDINATOR_NOT_AVAILABLE|NOT_COORDINATOR|NOT_LEADER|CONCURRENT_TRANS).*";
    /** These need no permission. */
    private static final Set<ApiKeys> OPEN = Set.of(
        ApiKeys.API_VERSIONS, ApiKeys.SASL_HANDSHAKE, ApiKeys.SASL_AUTHENTICATE, ApiKeys.GET_TELEMETRY_SUBSCRIPTIONS, ApiKeys.PUSH_TELEMETRY);

    public static void main(String[] args) throws Exception {
        List<Case> cases = new ArrayList<>();
        for (JsonNode entry : new YAMLMapper().readTree(new File(args[0]))) cases.add(new Case(cases.size(), entry));
        if (args.length == 1) {
            cases.forEach(each -> each.variants().keySet().forEach(variant -> System.out.println(each.user(variant))));
            return;
        }
        Map<String, Uuid> ids = prepare(cases, args[1]);
        ApiVersionsResponseData.ApiVersionCollection offered;
        try (Wire wire = new Wire(args[1], "admin")) {
            offered = ((ApiVersionsResponseData) wire.call(new ApiVersionsRequestData(), (short) 0)).apiKeys();
        }
        for (var api : offered) {
            ApiKeys key = ApiKeys.forId(api.apiKey());
            if (!OPEN.contains(key) && cases.stream().noneMatch(each -> each.api() == key)) System.out.println("no case\t" + key.name);
        }
        for (Case each : cases) run(each, each.request(ids.get(each.name("topic"))), args[1]);
    }

    private static void run(Case each, JsonNode fields, String broker) throws Exception {
        JsonNode versions = each.entry().get("versions");
        short first = versions == null ? each.api().oldestVersion() : (short) versions.get(0).asInt();
        short last = versions == null ? each.api().latestVersion(false) : (short) versions.get(1).asInt();
        for (String variant : each.variants().keySet()) {
            try (Wire wire = new Wire(broker, each.user(variant))) {
                for (short version = variant.equals(Case.ALLOWED) ? last : first; version <= last; version++) {
                    ApiMessage request = Messages.fill(each.api().messageType.newRequest(), fields, version);
                    String answer = Messages.summary(wire.call(request, version), version);
                    for (int tries = 0; answer.matches(TRANSIENT) && tries < 50; tries++) {
                        Thread.sleep(100);
                        answer = Messages.summary(wire.call(request, version), version);
                    }
                    System.out.println(each.api().name + " v" + version + " as " + each.user(variant) + "\t" + answer);
                }
            } catch (EOFException closed) {
                System.out.println(each.api().name + " as " + each.user(variant) + "\tthe connection is closed");
            }
        }
    }

    /** Creates the topics, groups, transactional ids and ACLs of all cases. Returns the topic ids. */
    private static Map<String, Uuid> prepare(List<Case> cases, String broker) throws Exception {
        String login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=admin password=\"" + Wire.PASSWORD + "\";";
        Map<String, Object> config = Map.of(
            "bootstrap.servers", broker, "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN", "sasl.jaas.config", login);
        try (Admin admin = Admin.create(config)) {
            var topics = admin.createTopics(cases.stream().map(each -> new NewTopic(each.name("topic"), 1, (short) 1)).toList());
            Map<String, Uuid> ids = new HashMap<>();
            for (Case each : cases) ids.put(each.name("topic"), topics.topicId(each.name("topic")).get());
            Set<AclBinding> acls = new HashSet<>();
            cases.forEach(each -> each.variants().values().forEach(acls::addAll));
            admin.createAcls(acls).all().get();
            // The topics were made before, so a broker that has the ACLs has them too.
            while (admin.describeAcls(AclBindingFilter.ANY).values().get().size() < acls.size()) Thread.sleep(100);
            for (Case each : cases) {
                var offset = Map.of(new TopicPartition(each.name("topic"), 0), new OffsetAndMetadata(0));
                if (each.uses("group")) admin.alterConsumerGroupOffsets(each.name("group"), offset).all().get();
                if (each.uses("tx")) admin.fenceProducers(List.of(each.name("tx"))).all().get();
            }
            return ids;
        }
    }
}
