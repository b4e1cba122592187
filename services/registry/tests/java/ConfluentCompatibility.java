import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.avro.AvroSchema;

/** Reads lines of two Avro schemas with a tab between them. Prints for each whether the first can read the data of the second. */
public class ConfluentCompatibility {
    public static void main(String[] arguments) {
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            String[] pair = line.split("\t");
            System.out.println(new AvroSchema(pair[0]).isBackwardCompatible(new AvroSchema(pair[1])).isEmpty());
        });
    }
}
