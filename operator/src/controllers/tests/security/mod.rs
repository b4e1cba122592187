//! Security tests with a single broker, which restarts without safety checks.

mod adoption;
mod authority;
mod canary;
mod console;
mod invalid_spec;
mod listeners;
mod modes;
mod open_listeners;
mod policy;
mod rest_proxy;
mod sql_endpoint;

use k8s_openapi::api::core::v1::Secret;

use super::*;
use crate::pki::authority::secret_text;
use crate::reconciler::Context;

const CORE: &str = "/api/v1/namespaces/shop";
const KEYSTORE: &str = "demo-broker-tls";
const POLICY: &str = "/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/demo-broker";

struct Demo {
    api: FakeApi,
    ctx: Context,
}

impl Demo {
    /// A new cluster after its first pass.
    async fn new(spec: Value) -> Self {
        let (api, ctx) = FakeApi::start().await;
        api.put(&path::<Cluster>("demo"), object("Cluster", "demo", spec));
        let demo = Self { api, ctx: Context { kafka: KafkaClients::with_retry_timeout(1), ..ctx } };
        demo.pass().await;
        demo
    }

    async fn pass(&self) -> Value {
        Box::pin(reconcile_object::<Cluster>(&guard(&self.api, "demo"), &self.ctx)).await.unwrap();
        self.api.get(&path::<Cluster>("demo")).unwrap()["status"].take()
    }

    /// Reconciles repeatedly, starting the pod in between. Returns the last status.
    async fn run(&self, passes: usize) -> Value {
        let mut status = Value::Null;
        for _ in 0..passes {
            start_pods(&self.api, 0..1, None);
            status = self.pass().await;
        }
        status
    }

    fn edit(&self, field: &str, value: Value) {
        let mut cluster = self.api.get(&path::<Cluster>("demo")).unwrap();
        cluster["spec"][field] = value;
        self.api.put(&path::<Cluster>("demo"), cluster);
    }

    fn core(&self, name: &str) -> Option<Value> {
        self.api.get(&format!("{CORE}/{name}"))
    }

    /// Returns the resource types of the objects whose names contain `name`.
    fn kinds_named(&self, name: &str) -> Vec<String> {
        let paths = self.api.objects().into_keys().filter(|path| path.contains(name));
        paths.map(|path| path.rsplit('/').nth(1).unwrap().to_owned()).collect()
    }

    /// Makes the first pod of the StatefulSet at `path` as ready as the broker.
    fn start_first_pod(&self, path: &str) {
        let name = format!("{}-0", path.rsplit('/').next().unwrap());
        let mut pod = self.api.get(path).unwrap()["spec"]["template"].take();
        pod["metadata"]["name"] = json!(name);
        pod["status"] = self.core("pods/demo-0-0").unwrap()["status"].take();
        self.api.put(&format!("{CORE}/pods/{name}"), pod);
        edit(&self.api, path, |set| {
            set["metadata"]["generation"] = json!(1);
            set["status"] = self.api.get(SET).unwrap()["status"].take();
        });
    }

    fn secret(&self, name: &str, key: &str) -> String {
        let secret: Secret =
            serde_json::from_value(self.core(&format!("secrets/{name}")).unwrap()).unwrap();
        secret_text(&secret, key).unwrap().to_owned()
    }

    /// Returns one of the broker's startup settings.
    fn setting(&self, key: &str) -> Option<String> {
        let set = self.api.get(SET).unwrap();
        let args = set["spec"]["template"]["spec"]["containers"][0]["args"].as_array().unwrap();
        let flag = format!("--set={key}=");
        args.iter().find_map(|arg| Some(arg.as_str()?.strip_prefix(&flag)?.to_owned()))
    }

    fn stage(&self) -> Value {
        self.core("configmaps/demo-identity").unwrap()["data"]["security"].take()
    }

    /// Returns whether the NetworkPolicy admits all traffic to a port.
    fn is_open(&self, port: i32) -> bool {
        let policy = self.api.get(POLICY).unwrap();
        let has_port =
            |rule: &&Value| rule["ports"].as_array().unwrap().iter().any(|p| p["port"] == port);
        let rules = policy["spec"]["ingress"].as_array().unwrap();
        rules.iter().filter(has_port).any(|rule| rule.get("from").is_none())
    }
}

fn message(status: &Value) -> &str {
    status["conditions"][0]["message"].as_str().unwrap()
}

fn put_secret(api: &FakeApi, metadata: Value, data: &[(&str, &str)]) {
    let bytes = |(key, text): &(&str, &str)| {
        ((*key).to_owned(), k8s_openapi::ByteString(text.as_bytes().to_vec()))
    };
    let path = format!("{CORE}/secrets/{}", metadata["name"].as_str().unwrap());
    let metadata = serde_json::from_value(metadata).unwrap();
    api.put(
        &path,
        json!(Secret {
            metadata,
            data: Some(data.iter().map(bytes).collect()),
            ..Default::default()
        }),
    );
}
