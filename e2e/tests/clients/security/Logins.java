import com.fasterxml.jackson.databind.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** The equivalent of logins.py for Kafka's Java clients. */
public final class Logins {
    private static final TopicPartition PARTITION = new TopicPartition("orders", 0);
    private static final String MODULES = "org.apache.kafka.common.security.";

    public static void main(String[] args) throws Exception {
        for (JsonNode attempt : new ObjectMapper().readTree(System.in)) {
            String name = attempt.get("name").asText(), result;
            try {
                result = writeAndRead(config(attempt), name);
            } catch (ExecutionException failure) {
                result = failure.getCause().toString();
            }
            System.out.println(name + "\t" + (result.equals(name) ? "ok" : result));
        }
    }

    private static String writeAndRead(Map<String, Object> config, String value) throws Exception {
        long offset;
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            offset = producer.send(new ProducerRecord<>(PARTITION.topic(), value)).get().offset();
        }
        config.put("fetch.max.wait.ms", 10);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(PARTITION));
            consumer.seek(PARTITION, offset);
            return consumer.poll(Duration.ofSeconds(60)).iterator().next().value();
        }
    }

    private static Map<String, Object> config(JsonNode attempt) {
        Map<String, Object> config = new HashMap<>(Map.of(
            "bootstrap.servers", attempt.get("broker").asText(),
            "ssl.truststore.type", "PEM", "ssl.truststore.location", attempt.get("ca").asText()));
        if (attempt.has("certificate")) {
            config.putAll(Map.of("security.protocol", "SSL", "ssl.keystore.type", "PEM", "ssl.keystore.location", attempt.get("certificate").asText()));
            return config;
        }
        if (attempt.has("kerberos")) {
            config.putAll(Map.of("security.protocol", "SASL_SSL", "sasl.jaas.config", attempt.get("kerberos").asText(), "sasl.kerberos.service.name", attempt.get("service").asText()));
            return config;
        }
        String mechanism = attempt.get("mechanism").asText(), user = attempt.get("user").asText(), password = attempt.get("password").asText();
        String login = " required username=\"" + user + "\" password=\"" + password + "\" tokenauth=" + attempt.has("delegated") + ";";
        config.putAll(Map.of("security.protocol", "SASL_SSL", "sasl.mechanism", mechanism));
        config.put("sasl.jaas.config", MODULES + (mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule") + login);
        if (attempt.has("provider")) {
            config.putAll(Map.of(
                "sasl.jaas.config", MODULES + "oauthbearer.OAuthBearerLoginModule required clientId=" + user + " clientSecret=\"" + password + "\";",
                "sasl.login.callback.handler.class", MODULES + "oauthbearer.OAuthBearerLoginCallbackHandler",
                "sasl.oauthbearer.token.endpoint.url", attempt.get("provider").asText()));
        }
        return config;
    }
}
