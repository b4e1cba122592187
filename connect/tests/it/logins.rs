//! Workers with `rest.authentication=cluster` in a group with an unauthenticated worker.

use broker_testing::certificates::{Properties, with};
use broker_testing::protected::ProtectedBroker;
use client::{Client, ClientConfig, ClientSecurity};
use connect::{Worker, WorkerConfig, WorkerHandle};
use security::Principal;
use security::acl::{Acl, Operation, ResourceType};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::TIMEOUT;

async fn worker(cluster: &ProtectedBroker, files: &TempDir, keys: Properties) -> WorkerHandle {
    let mut config = WorkerConfig::local(&cluster.broker.bootstrap(), files.path());
    (config.offset_partitions, config.status_partitions, config.properties) = (1, 1, keys);
    let worker = Worker::start(config).await.unwrap();
    tokio::time::timeout(TIMEOUT, worker.herder().ready()).await.unwrap().unwrap();
    worker
}

/// Sends `METHOD URL`, retrying during rebalances.
async fn send(keys: &Properties, request: String) -> (u16, Value) {
    let (method, url) = request.split_once(' ').unwrap();
    let http = transport::http::client(keys).unwrap().build().unwrap();
    let config = json!({ "connector.class": "FileStreamSink", "topics": "t", "file": "out" });
    let answered = async {
        loop {
            let request = http.request(method.parse().unwrap(), url).json(&config);
            let response = request.send().await.unwrap();
            if response.status() != 409 {
                return (response.status().as_u16(), response.json().await.unwrap_or_default());
            }
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, answered).await.unwrap()
}

#[tokio::test]
async fn enforces_group_acls_and_forwards_to_secured_or_open_leader() {
    tokio::time::timeout(3 * TIMEOUT, Box::pin(ask_workers_of_both_kinds())).await.unwrap();
}

async fn ask_workers_of_both_kinds() {
    let (cluster, files) = (ProtectedBroker::start(&[]).await, TempDir::new().unwrap());
    let security = ClientSecurity::from_properties(&cluster.client_keys("admin")).unwrap();
    let client = Client::with_security(ClientConfig::new(&cluster.broker.bootstrap()), security);
    let rights =
        [("viewer", Operation::Read), ("editor", Operation::AlterConfigs)].map(|(user, to)| {
            Acl::allow(&Principal::user(user), to, ResourceType::Group, "connect-cluster")
        });
    client.admin().create_acls(&rights).await.unwrap();
    let [viewer, editor] = ["viewer", "editor"].map(|user| cluster.client_keys(user));
    let protected = || cluster.worker_keys("worker");
    let leader = worker(&cluster, &files, protected()).await;
    let follower = worker(&cluster, &files, protected()).await;
    let open =
        worker(&cluster, &files, with(protected(), &[("rest.authentication", "none")])).await;

    let at = follower.rest_addr();
    for (keys, request, expected) in [
        (&viewer, format!("GET http://{at}/health"), 200),
        (&viewer, format!("GET http://{at}/connectors"), 426),
        (&cluster.authority.trust(), format!("GET https://{at}/connectors"), 401),
        (&viewer, format!("GET https://{at}/connectors"), 200),
        (&viewer, format!("PUT https://{at}/connectors/a/config"), 403),
        (&viewer, format!("PUT https://{at}/admin/loggers/root"), 403),
        (&editor, format!("PUT https://{at}/connectors/a/config"), 201),
        (&viewer, format!("GET https://{at}/connectors/a/config"), 403),
        (&editor, format!("GET https://{at}/connectors/a/config"), 200),
        (&viewer, format!("PUT http://{}/connectors/b/config", open.rest_addr()), 201),
    ] {
        let (status, body) = send(keys, request.clone()).await;
        assert_eq!(status, expected, "{request}: {body}");
        assert!(status < 400 || body["error_code"] == status, "{request}: {body}");
    }
    // Whichever worker runs the task, another worker must detect that it requires TLS.
    for url in [format!("https://{at}"), format!("http://{}", open.rest_addr())] {
        for name in ["a", "b"] {
            let (status, body) =
                send(&editor, format!("POST {url}/connectors/{name}/restart")).await;
            assert_eq!(status, 204, "{body}");
        }
    }

    leader.shutdown().await;
    follower.shutdown().await;
    let late = worker(&cluster, &files, protected()).await;
    let request = format!("PUT https://{}/connectors/c/config", late.rest_addr());
    assert_eq!(send(&editor, request).await.0, 201);
    tokio::join!(late.shutdown(), open.shutdown());
}
