//! Each user reads with their own ACLs.

use broker_testing::protected::ProtectedBroker;
use client::{Client, ClientConfig, ClientSecurity, NewTopic};
use security::Principal;
use security::acl::{Acl, AclFilter, Operation, ResourceType};
use sql_scan::{Options, Reader};
use sql_types::{Result, SqlState};
use tokio::runtime::Runtime;

use crate::support::{Cluster, eventually, item, query};

const LOOKUP: &str = "SELECT n FROM items WHERE id = 1";

/// Returns a cluster with one row, and the reader of a user without ACLs.
fn start() -> (Cluster, Reader) {
    let runtime = Runtime::new().unwrap();
    let protected = runtime.block_on(ProtectedBroker::start(&[]));
    let [admin, ann] = ["admin", "ann"].map(|user| {
        let security = ClientSecurity::from_properties(&protected.client_configs(user)).unwrap();
        Client::with_security(ClientConfig::new(&protected.broker.bootstrap()), security)
    });
    let cluster = Cluster::new(runtime, protected.broker, admin);
    cluster.create(NewTopic::new("t").with_partitions(1));
    cluster.write([item(0, 1, Some(1))]);
    let ann = cluster.reader_of("ann", ann);
    (cluster, ann)
}

fn allow(cluster: &Cluster, operation: Operation) -> AclFilter {
    let acl = Acl::allow(&Principal::user("ann"), operation, ResourceType::Topic, "t");
    let filter = AclFilter::exactly(&acl);
    cluster.runtime.block_on(cluster.client.admin().create_acls(&[acl])).unwrap();
    filter
}

fn run(reader: &Reader, sql: &str) -> Result<String> {
    query(&reader.scans(Options::default()), sql)
}

#[test]
fn denial_does_not_show_whether_a_topic_exists() {
    let (cluster, ann) = start();
    let [existing, missing] = ["t", "u"].map(|it| run(&ann, &format!("TABLE {it}")).unwrap_err());
    assert_eq!(existing.state().code(), "42501");
    assert_eq!(existing.to_string(), missing.to_string().replace("\"u\"", "\"t\""));

    allow(&cluster, Operation::Describe);
    for sql in ["TABLE t", "SELECT count(*) FROM t WHERE _offset > 9"] {
        assert_eq!(run(&ann, sql).unwrap_err(), existing);
    }
}

#[test]
fn key_index_is_private_and_ends_with_the_permission() {
    let (cluster, ann) = start();
    let is_denied =
        || run(&ann, LOOKUP).is_err_and(|it| it.state() == SqlState::InsufficientPrivilege);
    assert_eq!(cluster.query(LOOKUP).unwrap(), "1");
    let one_index = cluster.indexes.memory_bytes();
    assert!(is_denied());

    allow(&cluster, Operation::Describe);
    let read = allow(&cluster, Operation::Read);
    eventually("access", || run(&ann, LOOKUP).is_ok_and(|rows| rows == "1"));
    cluster.runtime.block_on(cluster.client.admin().delete_acls(&[read])).unwrap();
    eventually("the denial", is_denied);
    assert_eq!(cluster.indexes.memory_bytes(), one_index);
}
