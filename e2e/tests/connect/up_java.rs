//! `vltava up` with Java code: the manual's MongoDB pipeline, and the Kafka Streams example.

use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::repository;
use e2e::vltava::{self, Server, free_address};
use e2e::{process, wait};
use tempfile::TempDir;
use test_install::java_connect as install;

const DEADLINE: Duration = Duration::from_mins(10);
const GUIDE: &str = include_str!("../../../docs/guides/connect/java-laptop.md");

fn guide_manifest() -> Result<&'static str> {
    GUIDE.split("```").find_map(|block| block.strip_prefix("yaml\n")).context("no YAML")
}

fn up(dir: &Path, kafka_port: u16) -> Result<Command> {
    let mut up = vltava::command("up --data-dir data --connect-port 0 --no-console".split(' '))?;
    up.args(["--kafka-port", &kafka_port.to_string(), "-f", "."]).current_dir(dir);
    up.env("KAFKA_HOME", dir).env("KAFKA_OPTS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC");
    Ok(up)
}

fn wait_for_log(server: &Server, text: &str) -> Result<()> {
    wait::until(text, DEADLINE, || server.log().find(text).map(drop).with_context(|| server.log()))
}

struct MongoDb {
    address: SocketAddr,
    _server: Server,
}

impl MongoDb {
    fn start(dir: &Path) -> Result<Self> {
        let mut mongod = Command::new(install::mongodb()?.join("mongod"));
        let address = free_address()?;
        mongod
            .args(["--replSet=test", "--bind_ip=127.0.0.1", "--nounixsocket", "--dbpath"])
            .arg(dir);
        mongod.arg(format!("--port={}", address.port()));
        let server = Server::start(mongod, &dir.join("mongod.log"))?.listens_on(address)?;
        let database = Self { address, _server: server };
        database.run("client.admin.command('replSetInitiate')")?;
        database.wait_until("client.admin.command('hello')['isWritablePrimary']")?;
        Ok(database)
    }

    fn run(&self, statement: &str) -> Result<()> {
        let script = format!(
            "import pymongo, time\nclient = pymongo.MongoClient('{}', directConnection=True)\n{statement}",
            self.address
        );
        process::run(&mut Command::new(install::python()?), &script).map(drop)
    }

    fn wait_until(&self, condition: &str) -> Result<()> {
        let script = format!("assert any({condition} or time.sleep(0.5) for _ in range(40))");
        wait::until(condition, DEADLINE, || self.run(&script))
    }

    fn wait_for_copy(&self) -> Result<()> {
        self.wait_until("[*client.shop.orders.find().sort('_id')] == [*client.backup.orders.find().sort('_id')]")
    }
}

/// Serves a Maven repository with MongoDB's connector.
fn maven_repository(dir: &Path) -> Result<(Server, SocketAddr)> {
    let artifact = dir.join("org/mongodb/kafka/mongo-kafka-connect");
    fs::create_dir_all(&artifact)?;
    let jar = install::mongodb_connector()?;
    std::os::unix::fs::symlink(jar.parent().context("no directory")?, artifact.join("2.0.1"))?;
    let address = free_address()?;
    let mut python = Command::new("python3");
    python
        .args(["-m", "http.server", "--bind=127.0.0.1", &address.port().to_string()])
        .current_dir(dir);
    Ok((Server::start(python, &dir.join("http.log"))?.listens_on(address)?, address))
}

#[test]
fn copies_mongodb_collection_and_keeps_cached_plugin_after_invalid_edit() -> Result<()> {
    let [project, data, maven] = [TempDir::new()?, TempDir::new()?, TempDir::new()?];
    let dir = project.path();
    install::link_kafka_home(dir)?;
    let database = MongoDb::start(data.path())?;
    database.run("client.shop.orders.insert_many({'total': n} for n in range(100))")?;
    let (repository, address) = maven_repository(maven.path())?;
    let manifest = guide_manifest()?
        .replace("127.0.0.1:27017", &database.address.to_string())
        .replace("https://maven.example.com/maven2", &format!("http://{address}"));
    // `up` would remove the connectors of a file that it reads while it is empty.
    let save = |text: &str| {
        fs::write(dir.join("draft"), text)?;
        fs::rename(dir.join("draft"), dir.join("mongodb.yaml"))
    };
    save(&manifest)?;
    let up = Server::start(up(dir, 0)?, &dir.join("up.log"))?;
    wait_for_log(&up, "Connector/orders-sink Ready")?;
    database.wait_for_copy().with_context(|| up.log())?;

    save(&format!("{manifest}  state: paused\n"))?;
    wait_for_log(&up, "paused, as written")?;
    database.run("client.shop.orders.update_many({}, {'$inc': {'total': 1}})")?;
    save(&manifest.replace("sha256: 26", "sha256: ff"))?;
    wait_for_log(&up, "plugin \"mongodb\": the sha256 checksum")?;
    database.wait_for_copy().with_context(|| up.log())?;
    ensure!(repository.log().matches("GET ").count() == 2, "{}", repository.log());
    ensure!(up.log().matches("starting Kafka's Connect worker").count() == 1, "{}", up.log());

    let properties = fs::read_to_string(dir.join("data/connect-java/worker.properties"))?;
    let listener = properties.lines().find_map(|line| line.strip_prefix("listeners=http\\://"));
    let java = listener.context("no listener")?.replace('\\', "");
    TcpStream::connect(&java)?;
    up.kill()?;
    wait::until("the JVM to exit", DEADLINE, || {
        TcpStream::connect(&java).err().map(drop).context("it listens")
    })
}

#[test]
fn reports_missing_kafka_installation() -> Result<()> {
    let dir = TempDir::new()?;
    let (connect, _) = guide_manifest()?.split_once("  plugins:").context("no plugins")?;
    fs::write(dir.path().join("connect.yaml"), connect)?;
    for (home, expected) in
        [("", "unpack Kafka's binary download"), (".", "has no connect-runtime")]
    {
        let mut command = up(dir.path(), 0)?;
        command.env("KAFKA_HOME", home);
        Server::start(command, &dir.path().join("up.log"))?.wait_for_log(expected)?.terminate()?;
    }
    Ok(())
}

#[test]
fn kafka_streams_example_counts_words() -> Result<()> {
    let example = repository("examples/java-app");
    let jars = test_install::maven("java-app", &fs::read_to_string(example.join("pom.xml"))?)?;
    let dir = TempDir::new()?;
    let broker = free_address()?;
    let bootstrap = broker.to_string();
    let mut command = up(dir.path(), broker.port())?;
    command.arg("-f").arg(&example);
    let _up = Server::start(command, &dir.path().join("up.log"))?
        .wait_for_log(&format!("KAFKA_BOOTSTRAP_SERVERS={bootstrap}"))?
        .wait_for_log("Topic/lines Ready")?;
    vltava::run(&["produce", "lines", "-b", &bootstrap], "To be\nor not to be\nto\n")?;

    let mut java = test_install::java(&format!("{}/*", jars.display()));
    java.arg(example.join("src/main/java/example/WordCount.java"));
    java.env("KAFKA_BOOTSTRAP_SERVERS", &bootstrap)
        .env("KAFKA_STATE_DIR", dir.path().join("state"));
    let app = Server::start(java, &dir.path().join("app.log"))?;
    let consume = vltava::command([
        "consume",
        "word-counts",
        "--from-beginning",
        "--keys",
        "-b",
        &bootstrap,
    ])?;
    let counts = Server::start(consume, &dir.path().join("counts.log"))?;
    wait_for_log(&counts, "to\t3").with_context(|| app.log())
}
