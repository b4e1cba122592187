//! A SQL app on a secured cluster stays exact when a worker is deleted.
//!
//! The app takes the columns of `orders` from the registry, so its workers need their certificates
//! before they can compile it. They have only the ACLs that the operator derives from the SQL.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::kubectl::Namespace;
use e2e::wait;
use serde_json::{Value, json};

use crate::operator;

const DEADLINE: Duration = Duration::from_secs(120);
const WORKERS: [&str; 2] = ["revenue-streams-0", "revenue-streams-1"];
const CUSTOMERS: u64 = 50;
const REGIONS: u64 = 7;

const OBJECTS: &str = "
apiVersion: vltava.dev/v1alpha1
kind: Cluster
metadata: {name: demo}
spec:
  brokers: {replicas: 1, storage: {size: 1Gi}}
  security: {mode: required}
---
apiVersion: vltava.dev/v1alpha1
kind: SchemaRegistry
metadata: {name: demo}
spec: {clusterRef: {name: demo}, replicas: 1}
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata: {name: orders}
spec: {clusterRef: {name: demo}, partitions: 2}
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata: {name: customers}
spec: {clusterRef: {name: demo}, partitions: 2}
---
apiVersion: vltava.dev/v1alpha1
kind: Topic
metadata: {name: revenue}
spec: {clusterRef: {name: demo}, config: {cleanup.policy: compact}}
---
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: revenue}
spec:
  clusterRef: {name: demo}
  replicas: 2
  processing: {standbyReplicas: 1}
  schemaRegistry: {url: 'http://demo-registry:8081'}
  sql: |
    CREATE SOURCE orders (*) WITH (format = 'json');
    CREATE TABLE customers (id bigint PRIMARY KEY, region text) WITH (format = 'json');
    CREATE MATERIALIZED VIEW revenue WITH (format = 'csv') AS
    SELECT c.region, count(*) AS orders, sum(o.amount) AS total
    FROM orders o JOIN customers c ON c.id = o.customer_id
    GROUP BY c.region;
";

#[test]
fn view_stays_exact_when_a_worker_is_deleted() -> Result<()> {
    operator::installed()?;
    Namespace::run("sql", |namespace| {
        namespace.apply(OBJECTS)?;
        wait::until("the schema to be registered", DEADLINE, || register_orders(namespace))?;
        namespace.wait_until_ready()?;

        let mut input = Input::default();
        input.produce(namespace, 0..200)?;
        input.wait_for_view(namespace)?;
        for pod in WORKERS {
            wait::until("current standbys", DEADLINE, || check_standbys(namespace, pod))?;
        }

        input.produce(namespace, 200..400)?;
        namespace.kubectl(&["delete", "pod", WORKERS[0]], "")?;
        input.produce(namespace, 400..600)?;
        input.wait_for_view(namespace)?;
        namespace.wait_until_ready()
    })
}

fn register_orders(namespace: &Namespace) -> Result<()> {
    let fields = ["customer_id", "amount"].map(|name| json!({"name": name, "type": "long"}));
    let schema = json!({"type": "record", "name": "Order", "fields": fields});
    let body = json!({"schema": schema.to_string()}).to_string();
    let pod = namespace.pod("registry")?.name;
    namespace.request(&pod, "POST", "8081/subjects/orders-value/versions", &body).map(drop)
}

fn check_standbys(namespace: &Namespace, pod: &str) -> Result<()> {
    let path = format!("/api/v1/namespaces/{}/pods/{pod}:9644/proxy/status", namespace.name());
    let response = namespace.kubectl(&["get", "--raw", &path, "--request-timeout=5s"], "")?;
    let status: Value = serde_json::from_str(&response)?;
    let standbys = status["standbyTasks"].as_array().context("the status has no standbys")?;
    let is_current = |task: &Value| task["lag"] == 0;
    ensure!(!standbys.is_empty() && standbys.iter().all(is_current), "{pod}: {response}");
    Ok(())
}

/// The records that have been produced.
#[derive(Default)]
struct Input {
    /// The customer and the amount of each order.
    orders: Vec<(u64, u64)>,
    /// The region of each customer.
    regions: BTreeMap<u64, u64>,
}

impl Input {
    /// Produces an order for each id and moves its customer, which retracts the earlier orders.
    fn produce(&mut self, namespace: &Namespace, ids: Range<u64>) -> Result<()> {
        let mut orders = String::new();
        let mut customers = String::new();
        for id in ids {
            let customer = id % CUSTOMERS;
            let region = id % REGIONS;
            self.orders.push((customer, id));
            self.regions.insert(customer, region);
            orders += &format!("{id}|{}\n", json!({"customer_id": customer, "amount": id}));
            let row = json!({"id": customer, "region": format!("region-{region}")});
            customers += &format!("{customer}|{row}\n");
        }
        for (topic, lines) in [("orders", orders), ("customers", customers)] {
            namespace.exec("broker", &["produce", topic, "--key-separator", "|"], &lines)?;
        }
        Ok(())
    }

    fn expected_rows(&self) -> BTreeSet<String> {
        let mut amounts = BTreeMap::<u64, Vec<u64>>::new();
        for (customer, amount) in &self.orders {
            amounts.entry(self.regions[customer]).or_default().push(*amount);
        }
        let rows = amounts.into_iter().map(|(region, amounts)| {
            format!("region-{region},{},{}", amounts.len(), amounts.iter().sum::<u64>())
        });
        rows.collect()
    }

    fn wait_for_view(&self, namespace: &Namespace) -> Result<()> {
        let consume =
            "consume revenue --from-beginning --exit --keys --isolation-level read_committed";
        let expected = self.expected_rows();
        wait::until("the view", DEADLINE, || {
            let output = namespace.exec("broker", &Vec::from_iter(consume.split(' ')), "")?;
            let latest: BTreeMap<_, _> =
                output.lines().filter_map(|line| line.split_once('\t')).collect();
            let found: BTreeSet<_> = latest.into_values().map(str::to_owned).collect();
            ensure!(found == expected, "expected {expected:?}, found {found:?}");
            Ok(())
        })
    }
}
