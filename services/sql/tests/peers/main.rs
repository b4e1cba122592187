//! Runs PostgreSQL's clients against the endpoint and against PostgreSQL, which have the same table.
//! Each client must print the same values and metadata for both.

#[path = "../it/support.rs"]
#[allow(dead_code, reason = "the other suite uses the rest")]
mod support;

use std::path::Path;
use std::process::Command;

use e2e::postgres::Postgres;
use security::acl::Operation;
use tempfile::NamedTempFile;

use support::{Cluster, PASSWORD, relations, topic_acl};

const PYTHON_PACKAGES: [&str; 4] =
    ["psycopg[binary]==3.3.9", "asyncpg==0.32.0", "SQLAlchemy==2.1.9", "pandas==3.1.1"];
const PGJDBC: &str = "org.postgresql:postgresql:42.7.15";
const TABLE: &str = include_str!("table.sql");
const LIKE_ENDPOINT: &str =
    "ALTER SCHEMA public OWNER TO ann; ALTER DATABASE vltava SET timezone = 'UTC'";
/// The endpoint describes a relation by its kind.
const COMMENT: &str = "COMMENT ON TABLE everything IS 'table'";
/// Selects the key and the value of a record for each row.
const RECORDS: &str =
    "SELECT id, to_jsonb(t) || jsonb_build_object('bytes', encode(bytes, 'base64'))
    FROM everything AS t ORDER BY id";
/// Every client reads this value, so an output without it is incomplete.
const NOTE: &str = "žluťoučký";

/// Starts PostgreSQL with the table, and returns it with the table's records.
fn start_postgres() -> (Postgres, String) {
    let postgres = Postgres::start_from(e2e::postgres::programs().unwrap(), "C.UTF-8").unwrap();
    let role = format!("CREATE ROLE ann LOGIN PASSWORD '{PASSWORD}'");
    postgres.run("postgres", &format!("{role}; CREATE DATABASE vltava OWNER ann")).unwrap();
    let rows = include_str!("rows.sql");
    let setup = format!("{LIKE_ENDPOINT}; SET ROLE ann; {TABLE}; {COMMENT}; {rows}");
    let records = postgres.run("vltava", &format!("{setup} {RECORDS}"));
    (postgres, records.unwrap())
}

async fn start_cluster(records: &str) -> Cluster {
    let cluster = Cluster::secured("SCRAM-SHA-256", &[], |_| {}).await;
    cluster.add_user("ann").await;
    cluster.allow(&[topic_acl("ann", Operation::Read, "everything")]).await;
    let records: Vec<_> = records.lines().filter_map(|line| line.split_once('|')).collect();
    cluster.create("everything", &records).await;
    cluster.definitions.replace(Vec::new(), relations(TABLE));
    cluster
}

async fn output(command: Command, port: u16, variables: &[(&str, &str)]) -> String {
    let mut command = tokio::process::Command::from(command);
    command.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/peers"));
    command.envs([("PGHOST", "localhost"), ("PGUSER", "ann"), ("PGPASSWORD", PASSWORD)]);
    command.envs([("PGDATABASE", "vltava"), ("TZ", "UTC"), ("LC_ALL", "C.UTF-8")]);
    command.env("PGPORT", port.to_string()).envs(variables.iter().copied());
    let output = command.kill_on_drop(true).output().await.unwrap();
    let [stdout, stderr] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
    assert!(output.status.success(), "with {variables:?}:\n{stdout}\n{stderr}");
    stdout
}

async fn compare(client: impl Fn() -> Command) {
    let (postgres, records) = start_postgres();
    let expected = output(client(), postgres.port(), &[("PGSSLMODE", "disable")]).await;
    assert!(expected.contains(NOTE), "{expected}");

    let cluster = start_cluster(&records).await;
    let authority = NamedTempFile::new().unwrap();
    std::fs::write(&authority, cluster.authority.pem()).unwrap();
    for (negotiation, protocol) in [("postgres", "3.0"), ("direct", "3.2")] {
        // An older client ignores the last two.
        let variables = [
            ("PGSSLMODE", "verify-full"),
            ("PGSSLROOTCERT", authority.path().to_str().unwrap()),
            ("PGSSLNEGOTIATION", negotiation),
            ("PGMAXPROTOCOLVERSION", protocol),
        ];
        let actual = output(client(), cluster.endpoint.local_addr().port(), &variables).await;
        let pairs = actual.lines().zip(expected.lines()).filter(|(ours, theirs)| ours != theirs);
        let report: Vec<_> = pairs.map(|(ours, theirs)| format!("- {theirs}\n+ {ours}")).collect();
        assert!(actual == expected, "the output differs from PostgreSQL's:\n{}", report.join("\n"));
    }
}

fn command(program: impl AsRef<Path>, arguments: &[&str]) -> Command {
    let mut command = Command::new(program.as_ref());
    command.args(arguments);
    command
}

async fn compare_python(client: &str) {
    let python = test_install::pip("sql-clients", &PYTHON_PACKAGES).unwrap();
    compare(|| command(&python, &["clients.py", client])).await;
}

#[tokio::test]
async fn psql_lists_describes_reads_and_copies() {
    compare(|| command("psql", &["--no-psqlrc", "--set=ON_ERROR_STOP=1", "--file=psql.sql"])).await;
}

#[tokio::test]
async fn psql_logs_in_with_the_access_password() {
    let cluster = Cluster::start(|config| config.access_password = Some(PASSWORD.into())).await;
    let psql = command("psql", &["-XAt", "--command=SELECT current_user"]);
    assert_eq!(output(psql, cluster.endpoint.local_addr().port(), &[]).await, "vltava\n");
}

#[tokio::test]
async fn psycopg_reads_and_binds_every_type() {
    compare_python("psycopg").await;
}

#[tokio::test]
async fn asyncpg_reads_and_binds_every_type() {
    compare_python("asyncpg").await;
}

#[tokio::test]
async fn sqlalchemy_reflects_the_table() {
    compare_python("sqlalchemy").await;
}

#[tokio::test]
async fn pandas_reads_the_table() {
    compare_python("pandas").await;
}

#[tokio::test]
async fn pgjdbc_reads_binds_and_describes_every_type() {
    let source = include_str!("PgJdbc.java");
    let class_path = test_install::java_program("PgJdbc", source, &[PGJDBC]).unwrap();
    compare(|| {
        let mut java = test_install::java(&class_path);
        java.arg("PgJdbc");
        java
    })
    .await;
}

#[tokio::test]
async fn pgx_reads_and_binds_every_type() {
    compare(|| {
        let mut go = command("go", &["-C", "pgx", "run", "-mod=readonly", "."]);
        go.envs([("CGO_ENABLED", "0"), ("GOWORK", "off")]);
        go
    })
    .await;
}
