import com.fasterxml.jackson.databind.JsonNode;
import java.lang.reflect.*;
import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.protocol.types.Schema;
import org.apache.kafka.common.record.internal.*;

/** Builds requests from YAML and extracts authorization results from responses. */
final class Messages {
    /** Response fields that identify errors and resources. */
    private static final String KEPT =
        "(?i).*errorCode|.*authorizedOperations|name|topic|topicName|resourceName|groupId|key|transactionalId|principalName";

    /** Sets those of the fields that this version of the message has. */
    static <T> T fill(T message, JsonNode fields, short version) throws Exception {
        Schema[] schemas = (Schema[]) message.getClass().getField("SCHEMAS").get(null);
        for (Map.Entry<String, JsonNode> field : fields.properties()) {
            String name = field.getKey();
            boolean isTagged = name.equals("replicaState") && version >= 15;
            if (!isTagged && schemas[version].get(name.replaceAll("([A-Z])", "_$1").toLowerCase()) == null) continue;
            Method setter = Arrays.stream(message.getClass().getMethods())
                .filter(method -> method.getName().equalsIgnoreCase("set" + name)).findFirst().orElseThrow();
            setter.invoke(message, value(setter.getGenericParameterTypes()[0], field.getValue(), version));
        }
        return message;
    }

    @SuppressWarnings("unchecked")
    private static Object value(Type type, JsonNode node, short version) throws Exception {
        if (node.isNull()) return null;
        if (node.isArray()) {
            boolean isList = type instanceof ParameterizedType;
            Type generic = isList ? type : ((Class<?>) type).getGenericSuperclass();
            Type element = ((ParameterizedType) generic).getActualTypeArguments()[0];
            var all = isList ? new ArrayList<>() : (Collection<Object>) ((Class<?>) type).getConstructor().newInstance();
            for (JsonNode each : node) all.add(value(element, each, version));
            return all;
        }
        if (node.isObject()) return fill(((Class<?>) type).getConstructor().newInstance(), node, version);
        return switch (((Class<?>) type).getSimpleName()) {
            case "boolean" -> (Object) node.asBoolean();
            case "byte", "Byte" -> (Object) (byte) node.asInt();
            case "short" -> (Object) (short) node.asInt();
            case "int", "Integer" -> (Object) node.asInt();
            case "long" -> (Object) node.asLong();
            case "double" -> (Object) node.asDouble();
            case "byte[]" -> node.asText().getBytes();
            case "Uuid" -> Uuid.fromString(node.asText());
            case "BaseRecords" -> records(node.asText().equals("transactional"));
            default -> node.asText();
        };
    }

    private static MemoryRecords records(boolean isTransactional) {
        SimpleRecord record = new SimpleRecord(System.currentTimeMillis(), "value".getBytes());
        return isTransactional
            ? MemoryRecords.withTransactionalRecords(Compression.NONE, 999999, (short) 0, 0, record)
            : MemoryRecords.withRecords(Compression.NONE, record);
    }

    /** The error codes, names and authorized operations of a response, with lists in a fixed order. */
    static String summary(ApiMessage response, short version) throws Exception {
        Method write = Class.forName(response.getClass().getName() + "JsonConverter").getMethod("write", response.getClass(), short.class);
        return summary((JsonNode) write.invoke(null, response, version));
    }

    private static String summary(JsonNode node) {
        List<String> parts = new ArrayList<>();
        if (node.isArray()) {
            node.forEach(each -> { if (each.isObject()) parts.add(summary(each)); });
            Collections.sort(parts);
            return parts.isEmpty() ? "" : "[" + String.join(" ", parts) + "]";
        }
        for (Map.Entry<String, JsonNode> field : node.properties()) {
            String name = field.getKey();
            JsonNode value = field.getValue();
            // Voters and listeners do not depend on authorization.
            if (name.equals("nodes")) continue;
            String text = value.isContainerNode() ? summary(value)
                : !name.matches(KEPT) ? ""
                : name.matches("(?i).*errorCode") ? Errors.forCode((short) value.asInt()).name() : value.asText();
            if (!text.isEmpty() && !text.equals("{}")) parts.add(name + "=" + text);
        }
        return "{" + String.join(" ", parts) + "}";
    }
}
