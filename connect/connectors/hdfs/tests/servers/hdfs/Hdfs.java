import java.io.*;
import java.net.*;
import java.util.*;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.*;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.ha.HAServiceProtocol.*;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.server.datanode.DataNode;
import org.apache.hadoop.hdfs.server.namenode.NameNode;
import org.apache.hadoop.io.*;
import org.apache.hadoop.metrics2.lib.*;

/** One or two NameNodes and a DataNode. Arguments: the directory with core-site.xml, and the command port. */
public class Hdfs {
    static final StateChangeRequestInfo BY_USER = new StateChangeRequestInfo(RequestSource.REQUEST_BY_USER);
    static final Configuration conf = new HdfsConfiguration();
    static final List<NameNode> nameNodes = new ArrayList<>();

    public static void main(String[] arguments) throws Exception {
        File dir = new File(arguments[0]);
        DefaultMetricsSystem.setMiniClusterMode(true);
        if (conf.get("dfs.nameservices") == null) {
            if (!new File(dir, "dfs/name/current").exists()) NameNode.format(conf);
            nameNodes.add(NameNode.createNameNode(new String[0], conf));
        } else {
            NameNode.format(of("a", dir));
            FileUtil.copy(new File(dir, "a"), FileSystem.getLocal(conf).getRaw(), new Path(dir + "/b"), false, conf);
            for (String id : List.of("a", "b")) nameNodes.add(NameNode.createNameNode(new String[0], of(id, dir)));
            nameNodes.get(0).getRpcServer().transitionToActive(BY_USER);
        }
        DataNode.createDataNode(new String[0], conf);
        while (nameNodes.stream().anyMatch(node -> node.isInSafeMode() || node.getNamesystem().getCapacityTotal() == 0)) Thread.sleep(50);
        Commands.serve(arguments[1], dir, Hdfs::execute);
    }

    static Configuration of(String id, File dir) {
        Configuration own = new Configuration(conf);
        own.set("dfs.ha.namenode.id", id);
        own.set("dfs.namenode.name.dir", "file://" + dir + "/" + id);
        return own;
    }

    static String execute(String[] words) throws Exception {
        return switch (words[0]) {
            case "cat" -> cat(new Path(words[1]));
            case "failover" -> failOver();
            case "work" -> work();
            case "close-at-once" -> closeAtOnce();
            default -> log(words);
        };
    }

    /** The NameNode's calls about files so far, and the names in all its listings. */
    static String work() throws Exception {
        var metrics = NameNode.getNameNodeMetrics();
        var listed = metrics.getClass().getDeclaredField("filesInGetListingOps");
        listed.setAccessible(true);
        return "" + (metrics.totalFileOps() + ((MutableCounterLong) listed.get(metrics)).value());
    }

    /** Has the NameNode close a file before the DataNode reports its block. With one DataNode, no setting does that. */
    static String closeAtOnce() throws Exception {
        var blocks = nameNodes.get(0).getNamesystem().getBlockManager();
        var least = blocks.getClass().getDeclaredField("minReplication");
        least.setAccessible(true);
        least.setShort(blocks, (short) 0);
        return "";
    }

    /** Returns the owner and contents of each file in a directory. */
    static String cat(Path dir) throws IOException {
        StringBuilder text = new StringBuilder();
        FileSystem files = FileSystem.get(conf);
        for (FileStatus file : files.listStatus(dir)) {
            try (InputStream in = files.open(file.getPath())) {
                text.append(file.getOwner() + ": " + new String(in.readAllBytes()));
            }
        }
        return text.toString();
    }

    static String failOver() throws IOException {
        nameNodes.get(0).getRpcServer().transitionToStandby(BY_USER);
        nameNodes.get(1).getRpcServer().transitionToActive(BY_USER);
        return "";
    }

    /** Writes a log of one commit as Confluent's connector does, and leaves it open. */
    static String log(String[] words) throws IOException {
        FSDataOutputStream out = FileSystem.get(conf).create(new Path(words[1]));
        out.write(new byte[20]);
        out.hsync();
        entry(out, "BEGIN", "");
        for (int at = 2; at < words.length; at += 2) entry(out, words[at], words[at + 1]);
        entry(out, "END", "");
        out.hsync();
        return "";
    }

    static void entry(DataOutputStream out, String key, String value) throws IOException {
        DataOutputBuffer both = new DataOutputBuffer();
        Text.writeString(both, key);
        int keyLength = both.getLength();
        Text.writeString(both, value);
        out.writeInt(both.getLength());
        out.writeInt(keyLength);
        out.write(both.getData(), 0, both.getLength());
    }
}
