//! ACL tests. Anonymous clients create ACLs as a super user and are subject to them after a
//! restart.

mod acls;
mod every_api;
mod forwarded;
mod health_report;
mod import;
mod listings;
mod requests;
mod share_groups;

use std::time::Duration;

use client::{Admin, Client, ClientConfig};
use security::Principal;
use security::acl::{Acl, Operation, ResourceType};

use crate::support::TestBroker;

const AUTHORIZER: (&str, &str) =
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
const SUPER_USER: (&str, &str) = ("super.users", "User:root; User:ANONYMOUS");

fn allow(operation: Operation, item: ResourceType, name: &str) -> Acl {
    Acl::allow(&Principal::anonymous(), operation, item, name)
}

fn admin(port: u16) -> Admin {
    Client::new(ClientConfig::new(&format!("127.0.0.1:{port}"))).admin()
}

/// Starts a broker with topics `mine` and `hidden`, whose clients are super users.
async fn start() -> TestBroker {
    let small = ("transaction.state.log.num.partitions", "1");
    let small_shares = ("share.coordinator.state.topic.num.partitions", "1");
    let broker = TestBroker::start(&[AUTHORIZER, SUPER_USER, small, small_shares]).await;
    broker.create(&[("mine", 1), ("hidden", 1)]).await;
    broker
}

/// Restricts clients to `acls`.
async fn restrict(broker: &mut TestBroker, acls: &[Acl]) {
    admin(broker.port()).create_acls(acls).await.unwrap();
    broker.set("super.users", "");
    broker.restart().await;
}

async fn with_timeout(test: impl Future<Output = ()>) {
    tokio::time::timeout(Duration::from_secs(60), Box::pin(test)).await.expect("the test ends");
}
