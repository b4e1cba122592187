import jakarta.jms.*;
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.security.*;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.*;
import org.apache.activemq.artemis.core.config.impl.ConfigurationImpl;
import org.apache.activemq.artemis.core.security.*;
import org.apache.activemq.artemis.core.server.*;
import org.apache.activemq.artemis.core.settings.impl.*;
import org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory;
import org.apache.activemq.artemis.spi.core.security.ActiveMQSecurityManager;

/** A broker on PORT (plain) and PORT+1 (TLS), and a JMS client that takes a command on each connection to PORT+2. */
public class Mq {
  static ActiveMQServer server;

  public static void main(String[] arguments) throws Exception {
    int port = Integer.parseInt(arguments[0]);
    String dir = arguments[1];
    long test = Long.parseLong(arguments[3]);
    ProcessHandle.of(test).get().onExit().thenRun(() -> Runtime.getRuntime().halt(1));
    var config = new ConfigurationImpl();
    config.setBrokerInstance(new File(dir));
    config.setJournalType(JournalType.NIO).setJournalFileSize(1 << 20).setJournalSyncNonTransactional(true)
        .setJournalDatasync(false).setJMXManagementEnabled(false).setGlobalMaxSize(256 << 20)
        .setMaxDiskUsage(Integer.parseInt(arguments[2])).setDiskScanPeriod(500);
    config.addAcceptorConfiguration("plain", "tcp://127.0.0.1:" + port);
    config.addAcceptorConfiguration("tls", "tcp://127.0.0.1:" + (port + 1) + "?sslEnabled=true;keyStorePassword=secret;keyStorePath=" + keyStore(dir));
    config.addAddressSetting("#", new AddressSettings().setAutoDeleteQueues(false).setAutoDeleteAddresses(false));
    config.addAddressSetting("small.#", new AddressSettings().setMaxSizeBytes(4000).setAddressFullMessagePolicy(AddressFullMessagePolicy.FAIL));
    server = ActiveMQServers.newActiveMQServer(config, null, new ActiveMQSecurityManager() {
      public boolean validateUser(String user, String password) { return "connect".equals(user) && "secret".equals(password); }
      public boolean validateUserAndRole(String user, String password, Set<Role> roles, CheckType type) { return validateUser(user, password); }
    }, true);
    server.start();
    var factory = new ActiveMQConnectionFactory("tcp://127.0.0.1:" + port, "connect", "secret");
    var commands = new java.net.ServerSocket(port + 2, 50, java.net.InetAddress.getByName("127.0.0.1"));
    while (true) {
      var socket = commands.accept();
      new Thread(() -> serve(factory, socket)).start();
    }
  }

  static void serve(ConnectionFactory factory, java.net.Socket socket) {
    try (socket) {
      String line = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8)).readLine();
      if (line == null) return;
      var out = new StringBuilder();
      try (var context = factory.createContext(JMSContext.SESSION_TRANSACTED)) {
        run(context, line.split(" "), out);
        context.commit();
      }
      socket.getOutputStream().write((out + "done").getBytes(StandardCharsets.UTF_8));
    } catch (Exception error) {
      error.printStackTrace();
    }
  }

  static String keyStore(String dir) throws Exception {
    var key = KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(Files.readAllBytes(Path.of(dir, "key.der"))));
    var certificate = CertificateFactory.getInstance("X.509").generateCertificate(new FileInputStream(dir + "/ca.pem"));
    var store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setKeyEntry("mq", key, "secret".toCharArray(), new java.security.cert.Certificate[] {certificate});
    try (var file = new FileOutputStream(dir + "/keys.jks")) { store.store(file, "secret".toCharArray()); }
    return dir + "/keys.jks";
  }

  static void run(JMSContext context, String[] words, StringBuilder out) throws Exception {
    Destination to = words[1].startsWith("topic.") ? context.createTopic(words[1]) : context.createQueue(words[1]);
    var producer = context.createProducer();
    switch (words[0]) {
      case "send" -> {
        String padding = " ".repeat(Integer.parseInt(words[4]));
        for (int n = Integer.parseInt(words[2]); n < Integer.parseInt(words[3]); n++) producer.setProperty("n", n).send(to, n + padding);
      }
      case "types" -> {
        context.createProducer().setJMSCorrelationID("c:1").setJMSType("order").setJMSReplyTo(context.createQueue("replies"))
            .setPriority(7).setTimeToLive(3_600_000).setProperty("yes", true).setProperty("small", (short) 2)
            .setProperty("big", 1L << 40).setProperty("part", 0.5).setProperty("note", "a:b\n\\\u017e").send(to, "\u017elut\u00fd\nk\u016f\u0148");
        producer.setTimeToLive(0).setDeliveryMode(DeliveryMode.NON_PERSISTENT).send(to, new byte[] {0, -1, 10});
        if (words[2].equals("stomp")) return;
        producer.send(to, Map.<String, Object>of("count", 3));
        var stream = context.createStreamMessage();
        stream.writeString("first");
        stream.writeLong(1);
        producer.send(to, stream).send(to, context.createObjectMessage(5)).send(to, context.createMessage());
      }
      case "take" -> {
        var consumer = context.createConsumer(to);
        // Read only queued messages, so that the response is prompt while more arrive.
        long end = System.currentTimeMillis() + 20_000;
        for (long left = server.locateQueue(words[1]).getMessageCount(); left > 0 && System.currentTimeMillis() < end; left--) {
          Message message = consumer.receive(5000);
          if (message == null) break;
          out.append(describe(message)).append('\n');
        }
      }
      case "count" -> {
        long[] sums = new long[3];
        for (var binding : server.getPostOffice().getBindingsForAddress(org.apache.activemq.artemis.api.core.SimpleString.of(words[1])).getBindings()) {
          var queue = server.locateQueue(binding.getUniqueName());
          sums[0] += queue.getMessageCount();
          sums[1] += queue.getDeliveringCount();
          sums[2] += queue.getConsumerCount();
        }
        out.append(sums[0] + "\n" + sums[1] + "\n" + sums[2] + "\n");
      }
      default -> throw new IllegalArgumentException(words[0]);
    }
  }

  /** The body, then the rest, with tabs between. */
  static String describe(Message message) throws Exception {
    String body = message instanceof TextMessage text ? String.valueOf(text.getText()).trim()
        : Arrays.toString(message.getBody(byte[].class));
    var properties = new TreeMap<String, Object>();
    for (var name : Collections.list((Enumeration<?>) message.getPropertyNames())) {
      Object value = message.getObjectProperty((String) name);
      properties.put((String) name, value instanceof String ? "'" + value + "'" : value);
    }
    return (body + "\tmode=" + message.getJMSDeliveryMode() + "\tcorrelation=" + message.getJMSCorrelationID()
        + "\texpires=" + (message.getJMSExpiration() > 0) + "\t" + properties).replace("\n", "\\n");
  }
}
