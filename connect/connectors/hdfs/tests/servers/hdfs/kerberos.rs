//! A name service of two NameNodes that asks for Kerberos and encrypts. The library reads
//! `KRB5_CONFIG`, so the worker is a process.

use std::net::SocketAddr;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::platform::DEADLINE;
use e2e::realm::{REALM, Realm};
use e2e::vltava::{self, Server};
use e2e::{process, wait};
use serde_json::Value as Json;

use super::server::Hdfs;
use super::worker::{text_sink, wait_for_status};

const SERVICE: &str = "hdfs/localhost";

fn secure(hdfs: Hdfs, realm: &Realm) -> Result<Hdfs> {
    let fixed = "fs.defaultFS=hdfs://Lake dfs.nameservices=Lake dfs.ha.namenodes.Lake=a,b hadoop.security.authentication=kerberos \
        hadoop.rpc.protection=privacy dfs.data.transfer.protection=privacy dfs.block.access.token.enable=true \
        ignore.secure.ports.for.testing=true dfs.permissions.enabled=false dfs.ha.standby.checkpoints=false \
        dfs.client.failover.proxy.provider.Lake=org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider";
    let mut pairs: Vec<String> = fixed.split(' ').map(str::to_owned).collect();
    pairs.push(format!("dfs.namenode.shared.edits.dir=file://{}/edits", hdfs.dir().display()));
    for (id, port) in [("a", 0), ("b", 7)] {
        pairs.push(format!("dfs.namenode.rpc-address.Lake.{id}={}", hdfs.address(port)));
        pairs.push(format!("dfs.namenode.http-address.Lake.{id}={}", hdfs.address(port + 1)));
    }
    for (server, keytab) in [
        ("namenode", "keytab.file"),
        ("datanode", "keytab.file"),
        ("web.authentication", "kerberos.keytab"),
    ] {
        pairs.push(format!("dfs.{server}.kerberos.principal={SERVICE}@{REALM}"));
        pairs.push(format!("dfs.{server}.{keytab}={}", realm.keytab(SERVICE)));
    }
    hdfs.started(&pairs)
}

struct Worker {
    server: Server,
    address: SocketAddr,
}

impl Worker {
    /// The library search path starts with the directory of `hdfs`.
    fn start(realm: &Realm, hdfs: &Hdfs, broker: SocketAddr) -> Result<Worker> {
        let address = vltava::free_address()?;
        let arguments = format!(
            "connect --rest-listen {address} --bootstrap {broker} --set files.outside.allowed=true"
        );
        let mut command = realm.around(vltava::command(arguments.split(' '))?);
        command.env("LD_LIBRARY_PATH", hdfs.dir());
        Ok(Worker {
            server: Server::start(command, &hdfs.dir().join("worker.log"))?.listens_on(address)?,
            address,
        })
    }

    fn put(&self, path: &str, config: &Json) -> Result<String> {
        let mut curl = Command::new("curl");
        curl.args([
            "-sS",
            "--fail-with-body",
            "--noproxy",
            "*",
            "-X",
            "PUT",
            "-H",
            "Content-Type: application/json",
            "-d",
            "@-",
        ]);
        curl.arg(format!("http://{}{path}", self.address));
        wait::until(path, DEADLINE, || process::run(&mut curl, &config.to_string()))
    }
}

#[test]
fn authenticates_with_keytab_and_follows_name_node_failover() -> Result<()> {
    let hdfs = Hdfs::new()?;
    let realm = Realm::start(hdfs.dir(), &[SERVICE, "connect", "other"])?;
    let hdfs = secure(hdfs, &realm)?;
    let (_broker, broker) = vltava::broker(hdfs.dir())?;
    let run = |arguments: &str, input| {
        process::run(
            vltava::command(arguments.split(' '))?.args(["--bootstrap", &broker.to_string()]),
            input,
        )
    };
    let sink = |keytab: &str| {
        let login = format!(
            "connect.hdfs.principal=connect@{REALM};connect.hdfs.keytab={}",
            realm.keytab(keytab)
        );
        let cluster = format!("hdfs.url=hdfs://Lake;hadoop.conf.dir={}", hdfs.dir().display());
        text_sink(
            hdfs.address(0),
            "safe",
            &format!("flush.size=1;{cluster};hdfs.authentication.kerberos=true;{login}"),
        )
    };
    let worker = Worker::start(&realm, &hdfs, broker)?;
    let checked =
        worker.put("/connector-plugins/Hdfs3SinkConnector/config/validate", &sink("other"))?;
    assert!(checked.contains("Kerberos: "), "{checked}");
    run("topic create safe --partitions 1", "")?;
    worker.put("/connectors/safe/config", &sink("connect"))?;
    let write = |line, expected: &str| {
        run("produce safe", line)?;
        let has_it = || {
            let found = hdfs.run_command("cat /topics/safe/partition=0")?;
            ensure!(found == expected, "{found}");
            Ok(())
        };
        wait::until(expected, DEADLINE, has_it).with_context(|| worker.server.log())
    };
    write("before\n", "connect: before\n")?;
    hdfs.run_command("failover")?;
    write("after\n", "connect: before\nconnect: after\n")?;

    worker.server.terminate()?;
    std::fs::write(hdfs.dir().join("libgssapi_krb5.so.2"), "")?;
    let without_library = Worker::start(&realm, &hdfs, broker)?;
    wait_for_status(without_library.address, "safe", "libgssapi-krb5-2")
}
