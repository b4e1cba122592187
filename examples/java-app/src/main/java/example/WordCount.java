package example;

import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;

/** Counts words exactly once. This is a plain Kafka Streams application, without any Vltava library. */
public final class WordCount {
    public static void main(String[] args) throws IOException, InterruptedException {
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("lines")
                .filter((key, line) -> line != null)
                .flatMapValues(line -> List.of(line.toLowerCase(Locale.ROOT).split("\\W+")))
                .filter((key, word) -> !word.isEmpty())
                .groupBy((key, word) -> word)
                .count()
                .toStream()
                .mapValues(count -> count.toString())
                .to("word-counts");

        KafkaStreams streams = new KafkaStreams(builder.build(), config(System.getenv()));
        CountDownLatch failed = new CountDownLatch(1);
        streams.setStateListener((state, previous) -> {
            if (state == KafkaStreams.State.ERROR) {
                failed.countDown();
            }
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();

        // Kubernetes restarts the container after it exits.
        failed.await();
        System.exit(1);
    }

    /** Reads the variables that the operator sets. The defaults suit `vltava up`. */
    private static Properties config(Map<String, String> env) throws IOException {
        Properties config = new Properties();
        // On a secured cluster, this file has the application's credentials.
        if (env.containsKey("KAFKA_CLIENT_PROPERTIES")) {
            try (Reader file = Files.newBufferedReader(Path.of(env.get("KAFKA_CLIENT_PROPERTIES")))) {
                config.load(file);
            }
        }
        if (env.containsKey("KAFKA_STATE_DIR")) {
            config.put(StreamsConfig.STATE_DIR_CONFIG, env.get("KAFKA_STATE_DIR"));
        }
        config.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, env.getOrDefault("KAFKA_BOOTSTRAP_SERVERS", "127.0.0.1:9092"));
        config.put(StreamsConfig.APPLICATION_ID_CONFIG, env.getOrDefault("KAFKA_APPLICATION_ID", "java-wordcount"));
        config.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
        config.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        config.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        return config;
    }
}
