import java.util.*;

import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.runtime.standalone.StandaloneConfig;
import org.apache.kafka.connect.storage.*;

/**
 * Kafka's own store of a standalone worker's offsets: {@code Offsets FILE [NAME=POSITION | NAME= | NAME]...} sets, removes or
 * prints the position of the file NAME of the connector "source".
 */
public class Offsets {
    public static void main(String[] args) throws Exception {
        JsonConverter json = new JsonConverter();
        json.configure(Map.of("schemas.enable", "false"), true);
        FileOffsetBackingStore store = new FileOffsetBackingStore(json);
        store.configure(new StandaloneConfig(Map.of(
            "bootstrap.servers", "127.0.0.1:1",
            "key.converter", JsonConverter.class.getName(),
            "value.converter", JsonConverter.class.getName(),
            "offset.storage.file.filename", args[0])));
        store.start();
        OffsetStorageReaderImpl reader = new OffsetStorageReaderImpl(store, "source", json, json);
        OffsetStorageWriter writer = new OffsetStorageWriter(store, "source", json, json);
        for (String argument : Arrays.copyOfRange(args, 1, args.length)) {
            String[] parts = argument.split("=", -1);
            Map<String, String> partition = Map.of("filename", parts[0]);
            if (parts.length == 1) {
                Map<String, Object> offset = reader.offset(partition);
                System.out.println("position " + (offset == null ? null : offset.get("position")));
            } else {
                writer.offset(partition, parts[1].isEmpty() ? null : Map.of("position", Long.parseLong(parts[1])));
                writer.beginFlush();
                writer.doFlush((error, nothing) -> { }).get();
            }
        }
        store.stop();
    }
}
