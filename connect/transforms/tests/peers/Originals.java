import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.common.Configurable;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.data.Date;
import org.apache.kafka.connect.header.ConnectHeaders;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

/** Runs Kafka's own transformations and predicates on the cases of main.rs, in the JSON of json.rs. */
@SuppressWarnings({"unchecked", "rawtypes"})
public class Originals {
    static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] arguments) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String line; (line = in.readLine()) != null; )
            out.println("answer " + JSON.writeValueAsString(run(JSON.readTree(line))));
        out.flush();
    }

    static Object run(JsonNode test) throws Exception {
        var plugin = (Configurable) Class.forName(test.get("class").asText()).getConstructor().newInstance();
        try {
            plugin.configure(JSON.convertValue(test.get("config"), Map.class));
        } catch (RuntimeException e) {
            return "refused";
        }
        var results = new ArrayList<Object>();
        for (JsonNode pair : test.get("records")) {
            ConnectRecord record = readRecord(pair.get(0), pair.get(1));
            try {
                results.add(plugin instanceof Predicate p ? p.test(record) : write(((Transformation) plugin).apply(record)));
            } catch (RuntimeException e) {
                results.add("error");
            }
        }
        return results;
    }

    static ConnectRecord readRecord(JsonNode json, JsonNode offset) {
        var headers = new ConnectHeaders();
        for (JsonNode header : json.get("headers")) headers.add(header.get(0).asText(), readData(header.get(1)));
        SchemaAndValue key = readData(json.get("key")), value = readData(json.get("value"));
        String topic = json.get("topic").asText();
        Integer partition = json.get("partition").isNull() ? null : json.get("partition").asInt();
        Long time = json.get("timestamp").isNull() ? null : json.get("timestamp").asLong();
        if (offset.isNull())
            return new SourceRecord(null, null, topic, partition, key.schema(), key.value(), value.schema(), value.value(), time, headers);
        return new SinkRecord(topic, partition, key.schema(), key.value(), value.schema(), value.value(), offset.asLong(), time,
            TimestampType.CREATE_TIME, headers);
    }

    static SchemaAndValue readData(JsonNode json) {
        Schema schema = json.get(0).isNull() ? null : readSchema(json.get(0));
        return new SchemaAndValue(schema, readValue(schema, json.get(1)));
    }

    static Schema readSchema(JsonNode json) {
        var type = Schema.Type.valueOf(json.get("type").asText().toUpperCase(Locale.ROOT));
        SchemaBuilder builder = switch (type) {
            case ARRAY -> SchemaBuilder.array(readSchema(json.get("values")));
            case MAP -> SchemaBuilder.map(readSchema(json.get("keys")), readSchema(json.get("values")));
            default -> SchemaBuilder.type(type);
        };
        for (JsonNode field : json.path("fields")) builder.field(field.get(0).asText(), readSchema(field.get(1)));
        if (json.has("optional")) builder.optional();
        if (json.has("name")) builder.name(json.get("name").asText());
        if (json.has("version")) builder.version(json.get("version").asInt());
        if (json.has("doc")) builder.doc(json.get("doc").asText());
        if (json.has("parameters")) builder.parameters(JSON.convertValue(json.get("parameters"), Map.class));
        if (json.has("default")) builder.defaultValue(readValue(builder, json.get("default")));
        return builder.build();
    }

    static Object readValue(Schema schema, JsonNode tagged) {
        if (tagged.isNull()) return null;
        JsonNode json = tagged.get(1);
        String name = schema == null ? null : schema.name();
        switch (tagged.get(0).asText()) {
            case "int8": return (byte) json.asInt();
            case "int16": return (short) json.asInt();
            case "int32":
                if (Date.LOGICAL_NAME.equals(name)) return Date.toLogical(schema, json.asInt());
                return Time.LOGICAL_NAME.equals(name) ? Time.toLogical(schema, json.asInt()) : json.asInt();
            case "int64": return Timestamp.LOGICAL_NAME.equals(name) ? new java.util.Date(json.asLong()) : json.asLong();
            case "float32": return Float.intBitsToFloat(json.asInt());
            case "float64": return Double.longBitsToDouble(json.asLong());
            case "boolean": return json.asBoolean();
            case "string": return json.asText();
            case "bytes":
                byte[] bytes = Base64.getDecoder().decode(json.asText());
                return Decimal.LOGICAL_NAME.equals(name) ? Decimal.toLogical(schema, bytes) : bytes;
            case "array":
                var items = new ArrayList<Object>();
                for (JsonNode item : json) items.add(readValue(null, item));
                return items;
            case "map":
                var map = new LinkedHashMap<Object, Object>();
                for (JsonNode pair : json) map.put(readValue(null, pair.get(0)), readValue(null, pair.get(1)));
                return map;
            default:
                var struct = new Struct(schema);
                for (Field field : schema.fields()) struct.put(field, readValue(field.schema(), json.get(field.index())));
                return struct;
        }
    }

    static List<Object> list(Object... items) {
        return Arrays.asList(items);
    }

    static Object write(ConnectRecord<?> record) {
        if (record == null) return null;
        var headers = new ArrayList<Object>();
        record.headers().forEach(header -> headers.add(list(header.key(), writeData(header.schema(), header.value()))));
        var json = new HashMap<String, Object>();
        json.put("topic", record.topic());
        json.put("partition", record.kafkaPartition());
        json.put("timestamp", record.timestamp());
        json.put("key", writeData(record.keySchema(), record.key()));
        json.put("value", writeData(record.valueSchema(), record.value()));
        json.put("headers", headers);
        return json;
    }

    static Object writeData(Schema schema, Object value) {
        // Kafka finds a required field without a value only in the converter.
        if (value instanceof Struct struct) struct.validate();
        return list(writeSchema(schema), writeValue(schema, value));
    }

    static Object writeSchema(Schema schema) {
        if (schema == null) return null;
        var json = new HashMap<String, Object>();
        json.put("type", schema.type().getName());
        json.put("name", schema.name());
        json.put("version", schema.version());
        json.put("doc", schema.doc());
        json.put("default", writeValue(schema, schema.defaultValue()));
        if (schema.isOptional()) json.put("optional", true);
        if (schema.parameters() != null && !schema.parameters().isEmpty()) json.put("parameters", schema.parameters());
        if (schema.type() == Schema.Type.STRUCT && !schema.fields().isEmpty())
            json.put("fields", schema.fields().stream().map(field -> list(field.name(), writeSchema(field.schema()))).toList());
        if (schema.type() == Schema.Type.MAP) json.put("keys", writeSchema(schema.keySchema()));
        if (schema.type() == Schema.Type.MAP || schema.type() == Schema.Type.ARRAY) json.put("values", writeSchema(schema.valueSchema()));
        json.values().removeIf(Objects::isNull);
        return json;
    }

    static Object writeValue(Schema schema, Object value) {
        if (value == null) return null;
        String name = schema == null ? null : schema.name();
        if (value instanceof java.util.Date date) {
            if (schema == null || schema.type() == Schema.Type.INT64) return list("int64", date.getTime());
            return list("int32", Date.LOGICAL_NAME.equals(name) ? date.getTime() / 86_400_000 : date.getTime());
        }
        if (value instanceof BigDecimal decimal)
            value = decimal.setScale(Integer.parseInt(schema.parameters().get("scale"))).unscaledValue().toByteArray();
        if (value instanceof byte[] bytes) return list("bytes", Base64.getEncoder().encodeToString(bytes));
        if (value instanceof Float number) return list("float32", Float.floatToIntBits(number));
        if (value instanceof Double number) return list("float64", Double.doubleToLongBits(number));
        if (value instanceof List<?> items) return list("array", items.stream().map(item -> writeValue(null, item)).toList());
        if (value instanceof Map<?, ?> map)
            return list("map", map.entrySet().stream().map(e -> list(writeValue(null, e.getKey()), writeValue(null, e.getValue()))).toList());
        if (value instanceof Struct struct)
            return list("struct", struct.schema().fields().stream().map(f -> writeValue(f.schema(), struct.getWithoutDefault(f.name()))).toList());
        return list(ConnectSchema.schemaType(value.getClass()).getName(), value);
    }
}
