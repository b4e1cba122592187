import java.sql.Array;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.Properties;

/** Prints what pgJDBC reads from the table `everything`, at the server in libpq's variables. */
public class PgJdbc {
    private static final String ALL = "SELECT * FROM everything ORDER BY id";
    /** The driver switches to a named statement and to binary values after five executions. */
    private static final int REPETITIONS = 8;

    public static void main(String[] arguments) throws SQLException {
        try (Connection connection = connect()) {
            readRepeatedly(connection);
            bindEveryType(connection);
            readInParts(connection);
            describe(connection.getMetaData());
            cancel(connection);
        }
    }

    private static Connection connect() throws SQLException {
        var properties = new Properties();
        for (var name : "user password sslmode sslrootcert sslNegotiation".split(" ")) {
            var value = System.getenv("PG" + name.toUpperCase());
            if (value != null) {
                properties.setProperty(name, value);
            }
        }
        Map<String, String> env = System.getenv();
        var url = "jdbc:postgresql://%s:%s/%s".formatted(env.get("PGHOST"), env.get("PGPORT"), env.get("PGDATABASE"));
        return DriverManager.getConnection(url, properties);
    }

    private static void readRepeatedly(Connection connection) throws SQLException {
        try (var statement = connection.prepareStatement("SELECT * FROM everything WHERE id > ? ORDER BY id")) {
            for (int execution = 0; execution < REPETITIONS; execution++) {
                statement.setInt(1, 0);
                print(statement.executeQuery());
            }
            ResultSetMetaData columns = statement.getMetaData();
            for (int index = 1; index <= columns.getColumnCount(); index++) {
                System.out.printf("%s %s %d %d%n", columns.getColumnLabel(index), columns.getColumnTypeName(index),
                        columns.getPrecision(index), columns.getScale(index));
            }
        }
    }

    private static void bindEveryType(Connection connection) throws SQLException {
        try (var all = connection.createStatement(); var rows = all.executeQuery(ALL)) {
            while (rows.next()) {
                for (int index = 1; index <= rows.getMetaData().getColumnCount(); index++) {
                    var column = rows.getMetaData().getColumnLabel(index);
                    var query = "SELECT id FROM everything WHERE " + column + " = ? ORDER BY id";
                    try (var statement = connection.prepareStatement(query)) {
                        statement.setObject(1, rows.getObject(index));
                        print(statement.executeQuery());
                    }
                }
            }
        }
    }

    private static void readInParts(Connection connection) throws SQLException {
        connection.setAutoCommit(false);
        connection.setReadOnly(true);
        try (var statement = connection.createStatement()) {
            statement.setFetchSize(100);
            // The whole result would never arrive.
            var rows = statement.executeQuery("SELECT generate_series(1, 1000000000000)");
            long sum = 0;
            while (rows.getRow() < 250 && rows.next()) {
                sum += rows.getLong(1);
            }
            System.out.println(sum + " " + connection.getTransactionIsolation() + " " + connection.isValid(0));
        }
        connection.setAutoCommit(true);
    }

    private static void describe(DatabaseMetaData catalog) throws SQLException {
        System.out.println(catalog.getDatabaseMajorVersion() + " " + catalog.getConnection().getSchema());
        print(catalog.getSchemas());
        print(catalog.getTables(null, "public", "%", new String[] {"TABLE", "VIEW"}));
        print(catalog.getColumns(null, "public", "everything", "%"));
        print(catalog.getPrimaryKeys(null, "public", "everything"));
        print(catalog.getImportedKeys(null, "public", "everything"));
        print(catalog.getBestRowIdentifier(null, "public", "everything", DatabaseMetaData.bestRowSession, false));
    }

    private static void cancel(Connection connection) throws SQLException {
        try (var statement = connection.createStatement()) {
            statement.setQueryTimeout(1);
            statement.execute("SELECT count(*) FROM (SELECT generate_series(1, 1000000000000)) AS series");
        } catch (SQLException error) {
            System.out.println(error.getSQLState() + " " + connection.isValid(0));
        }
    }

    private static void print(ResultSet rows) throws SQLException {
        try (rows) {
            while (rows.next()) {
                var values = new ArrayList<String>();
                for (int index = 1; index <= rows.getMetaData().getColumnCount(); index++) {
                    values.add(format(rows.getObject(index)));
                }
                System.out.println(values);
            }
        }
    }

    private static String format(Object value) throws SQLException {
        return switch (value) {
            case null -> "null";
            case byte[] bytes -> HexFormat.of().formatHex(bytes);
            case Array array -> Arrays.toString((Object[]) array.getArray());
            default -> value.getClass().getSimpleName() + " " + value;
        };
    }
}
