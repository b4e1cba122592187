import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** Repeats its secrets in its task's configuration, and in the task's failure. */
public class CarelessSource extends SourceConnector {
    private final Settings settings = new Settings();

    public String version() { return "1"; }
    public Class<? extends Task> taskClass() { return FailingTask.class; }
    public List<Map<String, String>> taskConfigs(int count) { return List.of(settings); }
    public void stop() {}

    public ConfigDef config() {
        return new ConfigDef()
                .define("phrase", ConfigDef.Type.PASSWORD, ConfigDef.Importance.HIGH, "")
                .define("account", ConfigDef.Type.STRING, ConfigDef.Importance.HIGH, "");
    }

    public void start(Map<String, String> config) {
        String phrase = config.get("phrase");
        settings.put("greeting", config.get("account") + " says " + phrase + " of length " + phrase.length()
                + " to db://user:earlier-s3cret@host");
    }

    /** The connector does not load without this class. */
    static class Settings extends HashMap<String, String> {}

    public static class FailingTask extends SourceTask {
        public String version() { return "1"; }
        public void start(Map<String, String> config) { throw new IllegalStateException(config.get("greeting")); }
        public List<SourceRecord> poll() { return null; }
        public void stop() {}
    }
}
