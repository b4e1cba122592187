import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.SqlParserException;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.TableException;
import org.apache.flink.table.api.TableResult;
import org.apache.flink.table.api.ValidationException;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;

/**
 * Runs queries in Flink's streaming mode, for `nexmark.py`.
 *
 * <p>`FlinkQueries IN OUT` reads a JSON object of names and lists of statements, of which the last is
 * a query. For each name, it writes the query's "changes" as pairs of weight and row, or the
 * planner's "error".
 */
public final class FlinkQueries {
    public static void main(String[] arguments) throws Exception {
        ObjectMapper json = new ObjectMapper();
        Map<String, Object> results = new LinkedHashMap<>();
        for (var query : json.readTree(new File(arguments[0])).properties()) {
            results.put(query.getKey(), run(json.treeToValue(query.getValue(), String[].class)));
        }
        json.writeValue(new File(arguments[1]), results);
    }

    private static Map<String, Object> run(String[] statements) throws Exception {
        TableEnvironment tables = TableEnvironment.create(EnvironmentSettings.inStreamingMode());
        tables.getConfig().set("parallelism.default", "1").set("rest.bind-address", "127.0.0.1");
        // As in the suite's configuration. Without mini-batches, Flink omits the retractions of q9.
        tables.getConfig()
            .set("table.exec.mini-batch.enabled", "true")
            .set("table.exec.mini-batch.allow-latency", "2s")
            .set("table.exec.mini-batch.size", "50000");
        TableResult result = null;
        try {
            for (String statement : statements) {
                result = tables.executeSql(statement);
            }
        } catch (SqlParserException | ValidationException | TableException error) {
            return Map.of("error", error.getMessage());
        }
        List<Object> changes = new ArrayList<>();
        try (var rows = result.collect()) {
            rows.forEachRemaining(row -> changes.add(change(row)));
        }
        return Map.of("changes", changes);
    }

    private static List<Object> change(Row row) {
        List<Object> values = new ArrayList<>();
        for (int index = 0; index < row.getArity(); index++) {
            Object value = row.getField(index);
            values.add(value instanceof LocalDateTime ? value.toString() : value);
        }
        boolean isAdded = row.getKind() == RowKind.INSERT || row.getKind() == RowKind.UPDATE_AFTER;
        return List.of(isAdded ? 1 : -1, values);
    }
}
