import java.io.*;
import java.lang.reflect.*;
import java.lang.reflect.Proxy;
import java.net.*;
import java.util.*;
import org.apache.avro.Schema;
import org.apache.avro.file.DataFileStream;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileUtil;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hive.metastore.*;
import org.apache.hadoop.hive.metastore.api.InvalidOperationException;
import org.apache.hadoop.hive.metastore.api.StorageDescriptor;
import org.apache.hadoop.hive.metastore.api.Table;
import org.apache.hadoop.hive.metastore.conf.MetastoreConf;
import org.apache.thrift.server.TThreadPoolServer;
import org.apache.thrift.transport.TServerSocket;

/** Hive's metastore. Arguments: a directory, the metastore port and the command port. */
public class Metastore {
    static final Configuration conf = MetastoreConf.newMetastoreConf();
    static IHMSHandler handler;

    public static void main(String[] arguments) throws Exception {
        System.setProperty("derby.stream.error.file", arguments[0] + "/derby.log");
        conf.set("javax.jdo.option.ConnectionURL", "jdbc:derby:memory:hive;create=true");
        conf.set("datanucleus.schema.autoCreateAll", "true");
        conf.set("metastore.schema.verification", "false");
        conf.set("metastore.warehouse.dir", "file:" + arguments[0] + "/warehouse");
        conf.set("metastore.expression.proxy", DefaultPartitionExpressionProxy.class.getName());
        conf.set("metastore.task.threads.always", "org.apache.hadoop.hive.metastore.events.EventCleanerTask");
        handler = RetryingHMSHandler.getProxy(conf, new HiveMetaStore.HMSHandler("metastore", conf, false), true);
        var served = (IHMSHandler) Proxy.newProxyInstance(Metastore.class.getClassLoader(), new Class<?>[] {IHMSHandler.class}, Metastore::handle);
        var socket = new TServerSocket(new InetSocketAddress(InetAddress.getLoopbackAddress(), Integer.parseInt(arguments[1])));
        new Thread(new TThreadPoolServer(new TThreadPoolServer.Args(socket).processor(new TSetIpAddressProcessor<>(served)))::serve).start();
        Commands.serve(arguments[2], new File(arguments[0]), Metastore::execute);
    }

    /** Rejects changes to the first column of `strict`, like a metastore that forbids changing nested types. */
    static Object handle(Object proxy, Method method, Object[] arguments) throws Throwable {
        if (method.getName().startsWith("alter_table") && arguments[1].equals("strict")) {
            var before = handler.get_table("default", "strict").getSd().getCols().get(0);
            if (!before.equals(((Table) arguments[2]).getSd().getCols().get(0))) throw new InvalidOperationException("incompatible types");
        }
        try {
            return method.invoke(handler, arguments);
        } catch (InvocationTargetException thrown) {
            throw thrown.getCause();
        }
    }

    static String execute(String[] words) throws Exception {
        Table table = handler.get_table("default", words[1]);
        return switch (words[0]) {
            case "columns" -> columns(table.getSd());
            case "partition-columns" -> columns(handler.get_partition_by_name("default", words[1], words[2]).getSd());
            case "partitions" -> String.join("; ", handler.get_partition_names("default", words[1], (short) -1));
            case "rows" -> rows(table);
            case "decorate" -> decorate(table);
            case "narrow" -> narrow(table, words[2]);
            case "overwrite" -> overwrite(table);
            default -> table.toString();
        };
    }

    static String columns(StorageDescriptor storage) {
        return String.join("; ", storage.getCols().stream().map(c -> c.getName() + " " + c.getType()).toList());
    }

    /** Keeps only the first column, like a task with a stale view of the table. */
    static String overwrite(Table table) throws Exception {
        table.getSd().setCols(new ArrayList<>(table.getSd().getCols().subList(0, 1)));
        handler.alter_table_with_cascade("default", table.getTableName(), table, true);
        return "";
    }

    /** The same for one partition. */
    static String narrow(Table table, String name) throws Exception {
        var partition = handler.get_partition_by_name("default", table.getTableName(), name);
        partition.getSd().setCols(new ArrayList<>(partition.getSd().getCols().subList(0, 1)));
        handler.alter_partition("default", table.getTableName(), partition);
        return "";
    }

    /** Sets attributes that the connector does not manage. */
    static String decorate(Table table) throws Exception {
        table.setOwner("analyst");
        table.setRetention(77);
        table.putToParameters("team", "reports");
        table.getSd().getCols().get(0).setComment("by hand");
        handler.alter_table("default", table.getTableName(), table);
        return "";
    }

    /** Reads the files of all partitions by the table's Avro schema. */
    static String rows(Table table) throws Exception {
        Schema schema = new Schema.Parser().setValidateDefaults(true).parse(table.getParameters().get("avro.schema.literal"));
        var rows = new TreeSet<String>();
        for (var partition : handler.get_partitions("default", table.getTableName(), (short) -1)) {
            Path dir = new Path(partition.getSd().getLocation());
            for (var file : dir.getFileSystem(conf).listStatus(dir)) {
                try (var read = new DataFileStream<>(dir.getFileSystem(conf).open(file.getPath()), new GenericDatumReader<>(schema))) {
                    for (Object row : read) rows.add(row + " " + partition.getValues());
                }
            }
        }
        return String.join("\n", rows);
    }
}
