import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.net.URI;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.awscore.defaultsmode.DefaultsMode;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;

/** A minimal substitute for Confluent's S3 sink with its JSON format. It supports one partition and no recovery. */
public final class S3Sink extends SinkConnector {
    private Map<String, String> settings;

    @Override public String version() { return "1"; }
    @Override public ConfigDef config() { return new ConfigDef(); }
    @Override public Class<Writer> taskClass() { return Writer.class; }
    @Override public List<Map<String, String>> taskConfigs(int max) { return List.of(settings); }
    @Override public void start(Map<String, String> settings) { this.settings = settings; }
    @Override public void stop() { }

    /** A buffer that is uploaded without a copy. */
    private static final class Buffer extends ByteArrayOutputStream {
        RequestBody body() {
            return RequestBody.fromContentProvider(() -> new ByteArrayInputStream(buf, 0, count), count, "application/octet-stream");
        }
    }

    public static final class Writer extends SinkTask {
        private final JsonConverter json = new JsonConverter();
        private final Buffer file = new Buffer();
        private Map<String, String> settings;
        private S3Client s3;
        private int flushSize;

        @Override public String version() { return "1"; }
        @Override public void stop() { s3.close(); }

        @Override
        public void start(Map<String, String> settings) {
            this.settings = settings;
            flushSize = Integer.parseInt(settings.get("flush.size"));
            json.configure(Map.of("schemas.enable", "false"), false);
            var credentials = AwsBasicCredentials.create(settings.get("aws.access.key.id"), settings.get("aws.secret.access.key"));
            s3 = S3Client.builder()
                .defaultsMode(DefaultsMode.STANDARD)
                .endpointOverride(URI.create(settings.get("store.url")))
                .forcePathStyle(true)
                .region(Region.of(settings.get("s3.region")))
                .credentialsProvider(StaticCredentialsProvider.create(credentials))
                .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
                .build();
        }

        @Override
        public void put(Collection<SinkRecord> records) {
            for (SinkRecord record : records) {
                file.writeBytes(json.fromConnectData(record.topic(), record.valueSchema(), record.value()));
                file.write('\n');
                long next = record.kafkaOffset() + 1;
                if (next % flushSize == 0) {
                    String key = "%s/%s/partition=0/%2$s+0+%3$010d.json".formatted(settings.get("topics.dir"), record.topic(), next - flushSize);
                    s3.putObject(request -> request.bucket(settings.get("s3.bucket.name")).key(key), file.body());
                    file.reset();
                }
            }
        }
    }
}
