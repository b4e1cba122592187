import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.sql.Types;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.data.Field;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaBuilder;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.data.Timestamp;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** A minimal substitute for Confluent's JDBC source in incrementing mode. It reads one table once. */
public final class JdbcSource extends SourceConnector {
    private Map<String, String> settings;

    @Override public String version() { return "1"; }
    @Override public ConfigDef config() { return new ConfigDef(); }
    @Override public Class<Reader> taskClass() { return Reader.class; }
    @Override public List<Map<String, String>> taskConfigs(int max) { return List.of(settings); }
    @Override public void start(Map<String, String> settings) { this.settings = settings; }
    @Override public void stop() { }

    public static final class Reader extends SourceTask {
        private static final int BATCH_ROWS = 1000;

        private Connection database;
        private ResultSet rows;
        private Schema schema;
        private Field incrementing;
        private Map<String, String> partition;
        private String topic;

        @Override public String version() { return "1"; }
        @Override public void stop() { Utils.closeQuietly(database, "database connection"); }

        @Override
        public void start(Map<String, String> settings) {
            String table = settings.get("table.whitelist");
            String column = settings.get("incrementing.column.name");
            partition = Map.of("table", table);
            topic = settings.get("topic.prefix") + table;
            try {
                database = DriverManager.getConnection(settings.get("connection.url"), settings.get("connection.user"), "");
                // The driver streams rows only in a transaction.
                database.setAutoCommit(false);
                PreparedStatement query = database.prepareStatement("SELECT * FROM " + table + " ORDER BY " + column);
                query.setFetchSize(BATCH_ROWS);
                rows = query.executeQuery();
                schema = schema(table, rows.getMetaData());
                incrementing = schema.field(column);
            } catch (SQLException e) {
                throw new ConnectException(e);
            }
        }

        private static Schema schema(String table, ResultSetMetaData columns) throws SQLException {
            SchemaBuilder row = SchemaBuilder.struct().name(table);
            for (int i = 1; i <= columns.getColumnCount(); i++) {
                row.field(columns.getColumnName(i), switch (columns.getColumnType(i)) {
                    case Types.BIGINT -> Schema.INT64_SCHEMA;
                    case Types.INTEGER -> Schema.INT32_SCHEMA;
                    case Types.DOUBLE -> Schema.FLOAT64_SCHEMA;
                    case Types.BIT -> Schema.BOOLEAN_SCHEMA;
                    case Types.TIMESTAMP -> Timestamp.SCHEMA;
                    default -> Schema.STRING_SCHEMA;
                });
            }
            return row.build();
        }

        @Override
        public List<SourceRecord> poll() throws InterruptedException {
            List<SourceRecord> records = new ArrayList<>(BATCH_ROWS);
            try {
                while (records.size() < BATCH_ROWS && rows.next()) {
                    Struct row = new Struct(schema);
                    for (Field field : schema.fields()) {
                        row.put(field, rows.getObject(field.index() + 1));
                    }
                    records.add(new SourceRecord(partition, Map.of("incrementing", row.get(incrementing)), topic, schema, row));
                }
            } catch (SQLException e) {
                throw new ConnectException(e);
            }
            if (records.isEmpty()) {
                Thread.sleep(50);
            }
            return records;
        }
    }
}
