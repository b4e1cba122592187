//! The systems around the Java workers, which run on this machine: MongoDB, a server of plugins,
//! and PyIceberg.

use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, ensure};
use e2e::kubectl::Namespace;
use e2e::link::Link;
use e2e::process;
use e2e::vltava::{Server, free_address};
use tempfile::TempDir;
use test_install::java_connect as install;

use super::wait_for;
use crate::orders::service;

/// The location of the manual's coordinate in a Maven repository.
const MONGODB_DIR: &str = "org/mongodb/kafka/mongo-kafka-connect/2.0.1";
const BATCH: usize = 50;

pub(super) struct Systems {
    _servers: [Server; 2],
    dir: TempDir,
    mongodb: SocketAddr,
    inserted: usize,
}

impl Systems {
    /// Starts the servers behind the Services `mongodb` and `plugins`.
    pub(super) fn start(namespace: &Namespace, host: IpAddr) -> Result<Self> {
        let dir = TempDir::new()?;
        let files = dir.path().join("files");
        fs::create_dir_all(files.join(MONGODB_DIR))?;
        process::run(
            Command::new("cp").arg(install::mongodb_connector()?).arg(files.join(MONGODB_DIR)),
            "",
        )?;
        fs::copy(install::iceberg_connector()?, files.join("iceberg.tgz"))?;
        let serve = |name: &str, port: u16, command: &dyn Fn(String) -> Result<Command>| {
            let address = free_address()?;
            let server =
                Server::start(command(address.port().to_string())?, &dir.path().join(name))?;
            namespace.apply(&service(name, port, Link::on(host, address)?.address()))?;
            anyhow::Ok((server.listens_on(address)?, address))
        };
        let (plugins, _) = serve("plugins", 80, &|port| {
            let mut python = Command::new(install::python()?);
            python.args(["-m", "http.server", "--bind=127.0.0.1", &port]).current_dir(&files);
            Ok(python)
        })?;
        let (database, mongodb) = serve("mongodb", 27017, &|port| {
            let mut mongod = Command::new(install::mongodb()?.join("mongod"));
            mongod.args([
                "--replSet=test",
                "--nounixsocket",
                "--bind_ip=127.0.0.1",
                "--port",
                &port,
            ]);
            mongod.arg("--dbpath").arg(dir.path());
            Ok(mongod)
        })?;
        let systems = Self { _servers: [plugins, database], dir, mongodb, inserted: 0 };
        systems.mongo("client.admin.command('replSetInitiate')")?;
        wait_for("MongoDB", || systems.mongo("assert client.is_primary").map(drop))?;
        Ok(systems)
    }

    /// Serves a JAR file that declares a connector but lacks its class, and returns its checksum.
    pub(super) fn serve_broken_plugin(&self) -> Result<String> {
        self.python(
            "import zipfile
with zipfile.ZipFile('files/broken.jar', 'w') as jar:
    jar.writestr('META-INF/MANIFEST.MF', 'Manifest-Version: 1.0')
    jar.writestr('META-INF/services/org.apache.kafka.connect.sink.SinkConnector', 'example.Missing')",
        )?;
        install::sha256(&self.dir.path().join("files/broken.jar"))
    }

    /// Returns the path of the tables both here and in the pods, as Iceberg stores absolute paths.
    pub(super) fn warehouse(&self) -> PathBuf {
        self.dir.path().join("warehouse")
    }

    pub(super) fn insert(&mut self) -> Result<()> {
        let ids = format!("range({}, {})", self.inserted, self.inserted + BATCH);
        self.mongo(&format!(
            "client.shop.orders.insert_many(dict(_id=n, total=3 * n) for n in {ids})"
        ))?;
        self.inserted += BATCH;
        Ok(())
    }

    /// Waits until the second collection and the table have every order. The source delivers at
    /// least once, so the table may repeat some.
    pub(super) fn wait_until_copied(&self, namespace: &Namespace) -> Result<()> {
        let print = "print(*sorted({(row['_id'], row['total']) for row in rows}), sep='\\n')";
        let expected: Vec<_> = (0..self.inserted).map(|n| format!("({n}, {})", 3 * n)).collect();
        let check = |rows: String| {
            ensure!(
                rows.lines().eq(&expected),
                "{} of {} rows",
                rows.lines().count(),
                expected.len()
            );
            Ok(())
        };
        wait_for("the collection", || {
            check(self.mongo(&format!("rows = client.copy.orders.find()\n{print}"))?)
        })?;
        let path = self.warehouse().display().to_string();
        wait_for("the table", || {
            namespace.kubectl(&["cp", &format!("java-connect-0:{path}"), &path], "")?;
            check(self.python(&format!(
                "from pyiceberg.table import StaticTable
rows = StaticTable.from_metadata('{path}/shop/orders').scan().to_arrow().to_pylist()
{print}"
            ))?)
        })
    }

    fn mongo(&self, script: &str) -> Result<String> {
        let client = format!("pymongo.MongoClient('{}', directConnection=True)", self.mongodb);
        self.python(&format!("import pymongo\nclient = {client}\n{script}"))
    }

    fn python(&self, script: &str) -> Result<String> {
        process::run(Command::new(install::python()?).current_dir(self.dir.path()), script)
    }
}
