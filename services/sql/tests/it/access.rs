//! Each user's own ACLs and quotas.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::{HeaderMap, StatusCode, header};
use broker_testing::tokens::Signer;
use futures_util::TryStreamExt as _;
use http_server::Https;
use http_server::login::Credentials;
use parking_lot::Mutex;
use security::acl::{AclFilter, Operation};
use serde_json::json;
use tokio::net::TcpListener;
use tokio_postgres::Client;
use tokio_util::sync::CancellationToken;

use crate::support::{Cluster, PASSWORD, code, eventually, lines, metric, relations, topic_acl};

const SECRET: &str = "classified";
const LOOKUP: &str = "SELECT name FROM salaries WHERE id = 1";
const DENIED: &str = "42501";

/// Starts a cluster with the view `salaries`, which `ann` may read, and a topic `raw`.
async fn cluster() -> Cluster {
    populate(Cluster::secured("SCRAM-SHA-256", &[], |_| {}).await).await
}

async fn populate(cluster: Cluster) -> Cluster {
    let record = format!(r#"{{"id": 1, "name": "{SECRET}"}}"#);
    cluster.create("salaries", &[("1", &record)]).await;
    cluster.create("raw", &[(SECRET, SECRET)]).await;
    let view = relations("CREATE TABLE salaries (id int PRIMARY KEY, name text)");
    cluster.definitions.replace(view, Vec::new());
    cluster.allow(&[topic_acl("ann", Operation::Read, "salaries")]).await;
    cluster
}

async fn log_in(cluster: &Cluster, user: &str) -> Client {
    cluster.add_user(user).await;
    cluster.log_in(user, PASSWORD).await.unwrap()
}

/// Returns the names of the relations, after checking that all catalogs agree on them.
async fn catalog(client: &Client) -> Vec<String> {
    let query = "SELECT table_name FROM information_schema.tables WHERE table_schema = 'public'";
    let names = lines(client, &format!("{query} ORDER BY 1")).await.unwrap();
    for query in [
        "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind <> 'i'",
        "SELECT DISTINCT table_name FROM information_schema.columns WHERE table_schema = 'public'",
    ] {
        assert_eq!(lines(client, &format!("{query} ORDER BY 1")).await.unwrap(), names);
    }
    assert_eq!(lines(client, "SHOW TABLES").await.unwrap().len(), names.len());
    names
}

#[tokio::test]
async fn a_user_without_read_learns_nothing_of_the_records() {
    let cluster = cluster().await;
    // This fills every cache that the endpoint has.
    let ann = log_in(&cluster, "ann").await;
    assert_eq!(lines(&ann, LOOKUP).await.unwrap(), [SECRET]);
    cluster.allow(&["salaries", "raw"].map(|it| topic_acl("bob", Operation::Describe, it))).await;

    for user in ["bob", "eve"] {
        let client = log_in(&cluster, user).await;
        for query in [
            LOOKUP,
            "SELECT name FROM salaries WHERE id = 2",
            "SELECT count(*) FROM salaries",
            "SELECT name::int FROM salaries",
            "SELECT EXISTS (SELECT FROM raw WHERE _key = 'other')",
            "SELECT _value FROM raw",
            "SELECT count(*) FROM raw WHERE _offset > 100",
            "SELECT count(*) FROM raw WHERE _timestamp > '2200-01-01'",
            "CREATE SOURCE mine (a int) WITH (topic = 'raw'); SELECT * FROM mine",
            "SUBSCRIBE salaries",
            "SUBSCRIBE raw",
        ] {
            let error = lines(&client, query).await.unwrap_err();
            assert!(!format!("{error:?}").contains(SECRET));
            assert_eq!(code::<()>(Err(error)), DENIED, "{user}: {query}");
        }
    }
}

#[tokio::test]
async fn tokens_with_the_same_name_and_different_principals_share_no_rows() {
    let signer = Signer::generate();
    let cluster = Cluster::with_tokens(&signer, |config| config.user_claim = "name".into()).await;
    let cluster = populate(cluster).await;
    cluster.allow(&[topic_acl("eve", Operation::Describe, "salaries")]).await;
    let log_in = async |principal: &str| {
        let claims =
            json!({ "sub": principal, "name": "Ann", "iat": 1, "exp": 99_999_999_999_u64 });
        cluster.log_in("any", &signer.sign(&claims)).await.unwrap()
    };
    let ann = log_in("ann").await;
    let eve = log_in("eve").await;
    assert_eq!(lines(&ann, LOOKUP).await.unwrap(), [SECRET]);
    assert_eq!(code(lines(&eve, LOOKUP).await), DENIED);
}

#[tokio::test]
async fn a_tenant_sees_only_its_prefix() {
    let cluster = cluster().await;
    cluster.create("shop_orders", &[("a", "1")]).await;
    cluster.allow(&[topic_acl("shop", Operation::Read, "shop_").prefixed()]).await;
    let shop = log_in(&cluster, "shop").await;
    assert_eq!(catalog(&log_in(&cluster, "ann").await).await, ["salaries"]);
    assert_eq!(catalog(&shop).await, ["shop_orders"]);
    assert_eq!(lines(&shop, "SELECT _key FROM shop_orders").await.unwrap(), ["a"]);

    // No error tells another tenant's topic from a missing one, or suggests it.
    for query in
        ["SELECT * FROM {}", "DESCRIBE {}", "EXPLAIN SELECT 1 FROM {}", "SELECT '{}'::regclass"]
    {
        let error = async |name| {
            let error = lines(&shop, &query.replace("{}", name)).await.unwrap_err();
            format!("{error:?}").replace(name, "NAME")
        };
        assert_eq!(error("salaries").await, error("salariez").await);
    }
}

#[tokio::test]
async fn a_revoked_acl_stops_key_lookups_and_subscriptions() {
    let cluster = cluster().await;
    cluster.allow(&[topic_acl("ann", Operation::Describe, "salaries")]).await;
    let client = log_in(&cluster, "ann").await;
    let lookup = client.prepare(LOOKUP).await.unwrap();
    assert_eq!(client.query_one(&lookup, &[]).await.unwrap().get::<_, &str>(0), SECRET);
    let subscriber = cluster.log_in("ann", PASSWORD).await.unwrap();
    let subscription = subscriber.simple_query_raw("SUBSCRIBE salaries").await.unwrap();
    let mut subscription = Box::pin(subscription);
    subscription.try_next().await.unwrap();

    let read = AclFilter::exactly(&topic_acl("ann", Operation::Read, "salaries"));
    cluster.kafka.admin().delete_acls(&[read]).await.unwrap();
    eventually(async || client.query(&lookup, &[]).await.is_err()).await;
    assert_eq!(code(client.query(&lookup, &[]).await), DENIED);
    assert_eq!(code(subscription.try_collect::<Vec<_>>().await), DENIED);
}

#[tokio::test]
async fn the_brokers_apply_the_quota_of_the_user() {
    let cluster = cluster().await;
    let value = format!("\"{}\"", "x".repeat(50_000));
    cluster.create("large", &[("", &value)]).await;
    cluster.allow(&["ann", "bob"].map(|user| topic_acl(user, Operation::Read, "large"))).await;
    let quota = BTreeMap::from([("consumer_byte_rate".to_owned(), Some(1_000.0))]);
    cluster.kafka.admin().set_user_quotas("ann", &quota).await.unwrap();
    let throttled_s = async |user: &str| {
        let name = "vltava_broker_principal_throttle_time_seconds_total";
        metric(cluster.broker.admin_addr(), &format!("{name}{{principal=\"User:{user}\"}}")).await
    };

    let query = "SELECT count(_value) FROM large";
    let ann = log_in(&cluster, "ann").await;
    let scans = async {
        loop {
            lines(&ann, query).await.unwrap();
        }
    };
    tokio::select! {
        () = eventually(async || throttled_s("ann").await > 0.0) => {}
        never = scans => never,
    }
    assert_eq!(lines(&log_in(&cluster, "bob").await, query).await.unwrap(), ["1"]);
    assert_eq!(throttled_s("bob").await, 0.0);
}

#[tokio::test]
async fn requests_schemas_with_the_password_of_the_user() {
    let cluster = cluster().await;
    cluster.allow(&[topic_acl("ann", Operation::Read, "raw")]).await;
    let seen = Arc::new(Mutex::new(Vec::new()));
    let recorded = Arc::clone(&seen);
    let registry = Router::new().fallback(async move |headers: HeaderMap| {
        recorded.lock().push(Credentials::of(&headers).unwrap());
        let body = r#"{"error_code": 40401, "message": "Subject not found"}"#;
        (StatusCode::NOT_FOUND, [(header::CONTENT_TYPE, "application/json")], body)
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let keys = cluster.authority.server("registry").inline();
    let limits = http_server::Limits { connections: 8, request_timeout: Duration::from_mins(1) };
    let https = Https::new(&keys, false).unwrap();
    tokio::spawn(https.serve(listener, registry, limits, CancellationToken::new()));

    let ann = Credentials::Basic { user: "ann".to_owned(), password: PASSWORD.to_owned() };
    for (scheme, expected) in [("https", Some(ann)), ("http", None)] {
        cluster.endpoint.use_registry(Some(&format!("{scheme}://admin:other@{address}"))).unwrap();
        lines(&log_in(&cluster, "ann").await, "SELECT _key FROM raw").await.unwrap();
        let mut requests = std::mem::take(&mut *seen.lock());
        requests.dedup();
        assert_eq!(requests, [expected]);
    }
}
