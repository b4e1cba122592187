import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * A plain loop that produces a record for each row of a query. It knows the columns, keeps no offsets and asks no registry.
 *
 * <pre>
 * Rows BROKERS JDBC_URL [JSON|Avro TABLE QUERY TOPIC]...
 * </pre>
 *
 * For each query it prints a line with the CPU seconds that the process has used for it.
 */
public final class Rows {
    private static final String FIELDS = """
        {"type":"int64","optional":false,"field":"id"},\
        {"type":"int32","optional":false,"field":"customer"},\
        {"type":"string","optional":false,"field":"item"},\
        {"type":"double","optional":false,"field":"price"},\
        {"type":"boolean","optional":false,"field":"paid"},\
        {"type":"int64","optional":false,"name":"org.apache.kafka.connect.data.Timestamp","version":1,"field":"created"}""";
    /** The registry's magic byte, and the id of a schema. */
    private static final byte[] AVRO_HEADER = {0, 0, 0, 0, 1};
    private static final int FETCH_ROWS = 1000;

    private final ByteBuffer buffer = ByteBuffer.allocate(4096).order(ByteOrder.LITTLE_ENDIAN);
    private final StringBuilder text = new StringBuilder();
    private final boolean isAvro;
    /** The prefix of each value. */
    private final byte[] header;

    private Rows(String format, String table) {
        isAvro = format.equals("Avro");
        String schema = "{\"type\":\"struct\",\"fields\":[" + FIELDS + "],\"optional\":false,\"name\":\"" + table + "\"}";
        header = isAvro ? AVRO_HEADER : utf8("{\"schema\":" + schema + ",\"payload\":");
    }

    public static void main(String[] arguments) throws SQLException {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("batch.size", "262144");
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
            Connection database = DriverManager.getConnection(arguments[1])) {
            // The driver streams rows only in a transaction.
            database.setAutoCommit(false);
            for (int at = 2; at < arguments.length; at += 4) {
                double before = cpuSeconds();
                new Rows(arguments[at], arguments[at + 1]).copy(database, arguments[at + 2], producer, arguments[at + 3]);
                System.out.println(cpuSeconds() - before);
            }
        }
    }

    private void copy(Connection database, String query, KafkaProducer<byte[], byte[]> producer, String topic) throws SQLException {
        try (PreparedStatement statement = database.prepareStatement(query)) {
            statement.setFetchSize(FETCH_ROWS);
            ResultSet row = statement.executeQuery();
            while (row.next()) {
                buffer.clear().put(header);
                if (isAvro) {
                    putAvro(row);
                } else {
                    putJson(row);
                }
                producer.send(new ProducerRecord<>(topic, Arrays.copyOf(buffer.array(), buffer.position())));
            }
        }
        producer.flush();
    }

    /** No item has a character that JSON escapes. */
    private void putJson(ResultSet row) throws SQLException {
        text.setLength(0);
        text.append("{\"id\":").append(row.getLong(1)).append(",\"customer\":").append(row.getInt(2));
        text.append(",\"item\":\"").append(row.getString(3)).append("\",\"price\":").append(row.getDouble(4));
        text.append(",\"paid\":").append(row.getBoolean(5)).append(",\"created\":").append(created(row)).append("}}");
        buffer.put(utf8(text.toString()));
    }

    private void putAvro(ResultSet row) throws SQLException {
        putZigzag(row.getLong(1));
        putZigzag(row.getInt(2));
        byte[] item = utf8(row.getString(3));
        putZigzag(item.length);
        buffer.put(item).putDouble(row.getDouble(4)).put((byte) (row.getBoolean(5) ? 1 : 0));
        putZigzag(created(row));
    }

    private void putZigzag(long number) {
        long rest = (number << 1) ^ (number >> 63);
        for (; (rest & ~0x7fL) != 0; rest >>>= 7) {
            buffer.put((byte) (rest | 0x80));
        }
        buffer.put((byte) rest);
    }

    private static long created(ResultSet row) throws SQLException {
        return row.getObject(6, LocalDateTime.class).toInstant(ZoneOffset.UTC).toEpochMilli();
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static double cpuSeconds() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos() / 1e9;
    }
}
