import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.*;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.utils.Utils;

/** Converts responses to a form in which those of two brokers can be compared. */
final class Responses {
    /** Fields that are free text, or depend on timing or the broker's address. */
    private static final String IGNORED = ".*[eE]rrorMessage|throttleTimeMs|port";

    static JsonNode json(ApiMessage message, short version) throws Exception {
        var converter = Class.forName(message.getClass().getName() + "JsonConverter");
        var node = (JsonNode) converter.getMethod("write", message.getClass(), short.class).invoke(null, message, version);
        // The converter omits records.
        var parents = node.findParents("records").iterator();
        for (var records : recordsOf(message)) {
            ((ObjectNode) parents.next()).set("records", describe((MemoryRecords) records));
        }
        return node;
    }

    private static List<BaseRecords> recordsOf(ApiMessage message) {
        List<BaseRecords> all = new ArrayList<>();
        if (message instanceof FetchResponseData fetch) {
            fetch.responses().forEach(each -> each.partitions().forEach(partition -> all.add(partition.records())));
        } else if (message instanceof ShareFetchResponseData fetch) {
            fetch.responses().forEach(each -> each.partitions().forEach(partition -> all.add(partition.records())));
        }
        return all;
    }

    private static JsonNode describe(MemoryRecords records) {
        var lines = JsonNodeFactory.instance.arrayNode();
        for (var record : Objects.requireNonNullElse(records, MemoryRecords.EMPTY).records()) {
            var line = new StringBuilder(record.offset() + " " + text(record.key()) + " " + text(record.value()));
            for (var header : record.headers()) line.append(" " + header.key() + "=" + Utils.utf8(header.value()));
            lines.add(line.toString());
        }
        return lines;
    }

    private static String text(ByteBuffer bytes) {
        return bytes == null ? "null" : Utils.utf8(bytes);
    }

    /** Returns a field as text, with the names of its errors. */
    static String summary(String name, JsonNode node) {
        if (name.matches(".*[eE]rrorCode")) return Errors.forCode(node.shortValue()).name();
        if (node.isValueNode()) return node.asText();
        List<String> parts = new ArrayList<>();
        if (node.isArray()) node.forEach(element -> parts.add(summary("", element)));
        for (var field : node.properties()) {
            if (!field.getKey().matches(IGNORED)) parts.add(field.getKey() + "=" + summary(field.getKey(), field.getValue()));
        }
        return parts.toString();
    }
}
