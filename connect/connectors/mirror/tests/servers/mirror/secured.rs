//! Clusters with TLS, logins and ACLs.

use std::collections::BTreeSet;

use anyhow::ensure;
use broker_testing::protected::ProtectedBroker;
use client::{Client, ClientConfig, ClientSecurity};
use security::acl::{Acl, AclFilter, Operation, Permission, ResourceType};

use super::records::{wait_for_numbers, write};
use super::site::{MANUAL, Site, example, wait_until};

fn admin_for(cluster: &ProtectedBroker) -> Client {
    let security = ClientSecurity::from_properties(&cluster.client_configs("admin")).unwrap();
    Client::with_security(ClientConfig::new(&cluster.broker.bootstrap()), security)
}

fn allow(user: &str, operation: Operation, topic: &str) -> Acl {
    Acl::allow(&format!("User:{user}").parse().unwrap(), operation, ResourceType::Topic, topic)
}

fn deny(acl: Acl) -> Acl {
    Acl { permission: Permission::Deny, ..acl }
}

#[tokio::test(flavor = "multi_thread")]
async fn replicates_acls_without_write_access_and_hides_credentials() {
    let east = ProtectedBroker::start(&[("super.users", "User:broker;User:admin;User:pat")]).await;
    let target = ProtectedBroker::start(&[]).await;
    let west = Site::on(&target.broker.bootstrap(), target.client_configs("worker")).await;
    write(&admin_for(&east), "orders", 0..3).await;
    let acls = [
        allow("owner", Operation::All, "orders"),
        allow("writer", Operation::Write, "orders"),
        allow("writer", Operation::Describe, "orders"),
        deny(allow("guest", Operation::All, "orders")),
        allow("reader", Operation::Read, "other"),
        deny(allow("bob", Operation::Read, "ord").prefixed()),
        deny(allow("eve", Operation::Read, "*")),
        deny(allow("*", Operation::Write, "*")),
        deny(allow("owner", Operation::Read, "ot").prefixed()),
        allow("reader", Operation::Read, "ord").prefixed(),
    ];
    admin_for(&east).admin().create_acls(&acls).await.unwrap();

    let mut config = example(MANUAL, "east-topics", (&east.sasl_address(), &west.address), "");
    let login = east.sasl_configs("PLAIN", "pat", r#"p\"a:t"#);
    for (side, keys) in [("source", login), ("target", target.client_configs("worker"))] {
        config
            .extend(keys.into_iter().map(|(key, value)| (format!("{side}.cluster.{key}"), value)));
    }
    let mut invalid = config.clone();
    invalid.insert(
        "source.cluster.sasl.jaas.config".into(),
        r#"M required username="pat" password="s3cret";"#.into(),
    );
    let rejection = west.put(&invalid).await.unwrap_err().to_string();
    assert!(
        rejection.contains("source.cluster.bootstrap.servers") && !rejection.contains("s3cret"),
        "{rejection}"
    );

    let trusted = config.remove("source.cluster.ssl.truststore.certificates").unwrap();
    std::fs::write(west.files.path().join("east.pem"), trusted).unwrap();
    config.insert("source.cluster.ssl.truststore.location".into(), "../east.pem".into());
    let rejection = west.put(&config).await.unwrap_err().to_string();
    assert!(rejection.contains("outside the worker's files directory"), "{rejection}");
    config.insert("source.cluster.ssl.truststore.location".into(), "east.pem".into());
    let mut responses = west.put(&config).await.unwrap();
    wait_for_numbers(&admin_for(&target), "east.orders", 0..3).await;

    let expected = BTreeSet::from([
        allow("owner", Operation::Read, "east.orders"),
        allow("writer", Operation::Describe, "east.orders"),
        deny(allow("guest", Operation::All, "east.orders")),
        deny(allow("bob", Operation::Read, "east.orders")),
        deny(allow("eve", Operation::Read, "east.orders")),
    ]);
    wait_until("the ACLs", async || {
        let found =
            BTreeSet::from_iter(admin_for(&target).admin().describe_acls(&AclFilter::any()).await?);
        ensure!(found == expected, "{found:?}");
        Ok(())
    })
    .await;
    for path in ["", "/config", "/tasks", "/status"] {
        responses += &west.get(&format!("/connectors/east-topics{path}")).await.unwrap();
    }
    assert!(responses.contains("task.assigned.partitions"), "{responses}");
    assert!(!responses.contains("a:t") && !responses.contains("PRIVATE KEY"), "{responses}");
    west.stop().await;
}
