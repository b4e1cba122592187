import com.fasterxml.jackson.databind.*;
import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.utils.internals.SecurityUtils;

/** An entry of cases.yaml, and the users who try it. */
record Case(int number, JsonNode entry) {
    /** The user who has all rights of the case. It comes last, as it changes things. */
    static final String ALLOWED = "all";

    ApiKeys api() {
        return Arrays.stream(ApiKeys.values()).filter(key -> key.name.equals(entry.get("api").asText())).findFirst().orElseThrow();
    }

    boolean uses(String placeholder) {
        return entry.toString().contains("$" + placeholder);
    }

    String name(String placeholder) {
        return placeholder + "-" + number;
    }

    String user(String variant) {
        return variant + "-" + number;
    }

    private String named(String text) {
        return text.replaceAll("\\$(topic|new|group|fresh|tx)", "$1-" + number);
    }

    JsonNode request(Uuid topicId) throws Exception {
        String text = named(entry.get("request").toString()).replace("$unknown", new Uuid(7, 7).toString());
        return new ObjectMapper().readTree(text.replace("$id", String.valueOf(topicId)));
    }

    /** Each user's rights: none, the same on other resources, Describe alone, all but one, and all. */
    Map<String, List<AclBinding>> variants() {
        List<String[]> rights = new ArrayList<>();
        entry.get("rights").forEach(right -> rights.add((named(right.asText()) + " " + Resource.CLUSTER_NAME).split(" ")));
        Map<String, List<String[]>> variants = new LinkedHashMap<>();
        variants.put("none", List.of());
        variants.put("other", rights.stream()
            .map(right -> new String[] {right[0], right[1].equals("Cluster") ? "Group" : right[1], right[2] + "-other"}).toList());
        variants.put("describe", rights.stream().map(right -> new String[] {"Describe", right[1], right[2]}).toList());
        for (int at = 0; rights.size() > 1 && at < rights.size(); at++) {
            List<String[]> fewer = new ArrayList<>(rights);
            fewer.remove(at);
            variants.put("without" + at, fewer);
        }
        variants.put(ALLOWED, rights);
        Map<String, List<AclBinding>> acls = new LinkedHashMap<>();
        variants.forEach((variant, of) -> acls.put(variant, of.stream().map(right -> acl(user(variant), right)).toList()));
        return acls;
    }

    private static AclBinding acl(String user, String[] right) {
        var resource = new ResourcePattern(SecurityUtils.resourceType(right[1]), right[2], PatternType.LITERAL);
        return new AclBinding(resource, new AccessControlEntry("User:" + user, "*", SecurityUtils.operation(right[0]), AclPermissionType.ALLOW));
    }
}
