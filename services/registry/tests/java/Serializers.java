import java.util.Arrays;
import java.util.List;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.avro.AvroSchema;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.CachedSchemaRegistryClient;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.exceptions.RestClientException;
import org.apache.flink.avro.shaded.org.apache.avro.Schema;
import org.apache.flink.avro.shaded.org.apache.avro.SchemaBuilder;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericRecord;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericRecordBuilder;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroDeserializationSchema;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroSerializationSchema;

/** Writes and reads Avro records. Each reader has a separate client, which forces a registry lookup. */
public class Serializers {
    static final String SUBJECT = "users-value";
    static final Schema OLD = user().endRecord();
    static final Schema NEW = user().optionalInt("age").endRecord();
    static final Schema INCOMPATIBLE = user().requiredLong("id").endRecord();
    static String url;

    public static void main(String[] arguments) throws Exception {
        url = arguments[0];
        records();
        refusal();
        administration();
    }

    static void records() throws Exception {
        byte[] first = write(named(OLD).build());
        expect("[0, 0, 0, 0, 1, 4, 66, 111]", Arrays.toString(first));
        GenericRecord withAge = named(NEW).set("age", 3).build();
        byte[] second = write(withAge);
        expect(withAge, read(NEW, second));
        expect(named(NEW).build(), read(NEW, first));
        expect(named(OLD).build(), read(OLD, second));
        System.out.println("records");
    }

    static void refusal() {
        try {
            write(named(INCOMPATIBLE).set("id", 1L).build());
            throw new AssertionError("a field without a default was accepted");
        } catch (RuntimeException error) {
            Throwable cause = error;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            expect(409, ((RestClientException) cause).getStatus());
        }
        System.out.println("refusal");
    }

    static void administration() throws Exception {
        var client = new CachedSchemaRegistryClient(url, 10);
        expect(List.of(1, 2), client.getAllVersions(SUBJECT));
        expect(2, client.getId(SUBJECT, new AvroSchema(NEW)));
        expect(2, client.getLatestSchemaMetadata(SUBJECT).getVersion());
        expect(false, client.testCompatibility(SUBJECT, new AvroSchema(INCOMPATIBLE)));
        client.updateCompatibility(SUBJECT, "FULL");
        expect("FULL", client.getCompatibility(SUBJECT));
        expect(List.of(1, 2), client.deleteSubject(SUBJECT));
        System.out.println("administration");
    }

    static SchemaBuilder.FieldAssembler<Schema> user() {
        return SchemaBuilder.record("shop.User").fields().requiredString("name");
    }

    static GenericRecordBuilder named(Schema schema) {
        return new GenericRecordBuilder(schema).set("name", "Bo");
    }

    static byte[] write(GenericRecord record) {
        return ConfluentRegistryAvroSerializationSchema.forGeneric(SUBJECT, record.getSchema(), url).serialize(record);
    }

    static GenericRecord read(Schema reader, byte[] bytes) throws Exception {
        return ConfluentRegistryAvroDeserializationSchema.forGeneric(reader, url).deserialize(bytes);
    }

    static void expect(Object expected, Object actual) {
        if (!expected.equals(actual)) {
            throw new AssertionError("expected " + expected + ", got " + actual);
        }
    }
}
