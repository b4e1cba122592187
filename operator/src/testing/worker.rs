//! A fake Connect worker. It stores connectors by name, accepts unknown keys as Kafka does, and
//! hides passwords.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use serde_json::{Value, json};

use crate::clients::connect_rest::ConnectRest;

/// Value of `file` or `connector.class` that makes the worker reject a configuration.
pub(crate) const REJECTED: &str = "refused";

#[derive(Clone, Debug, Default)]
pub(crate) struct FakeWorker {
    configs: Arc<Mutex<Configs>>,
    followers: Arc<Mutex<Option<Followers>>>,
    /// State of every connector. Defaults to `RUNNING`.
    state: Arc<Mutex<Option<&'static str>>>,
    /// Restarts and changes of offsets, as method and path.
    requests: Arc<Mutex<Vec<String>>>,
    /// Whether requests about restarts and offsets end in a timeout.
    times_out: Arc<Mutex<bool>>,
    /// The pod that runs every task, and the message that only this pod reports.
    message: Arc<Mutex<Option<(&'static str, &'static str)>>>,
}

type Configs = BTreeMap<String, Value>;

/// All workers but the leader's pod, and the configurations that they have read.
#[derive(Clone, Debug)]
struct Followers {
    leader: String,
    configs: Configs,
}

impl FakeWorker {
    /// Starts the worker and returns a client that routes every address to it.
    pub(crate) async fn start() -> (Self, ConnectRest) {
        let worker = Self::default();
        let listener = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let proxy = format!("http://{}", listener.local_addr().unwrap());
        let router = Router::new().fallback(handle).with_state(worker.clone());
        tokio::spawn(async move { axum::serve(listener, router).await });
        let proxy = reqwest::Proxy::http(proxy).unwrap();
        let client = transport::http::plain().proxy(proxy).build().unwrap();
        (worker, ConnectRest::new(client))
    }

    /// From now on only the worker in this pod sees changes.
    pub(crate) fn lag_behind(&self, leader: &str) {
        let configs = self.configs.lock().unwrap().clone();
        *self.followers.lock().unwrap() = Some(Followers { leader: leader.to_owned(), configs });
    }

    pub(crate) fn set_state(&self, state: &'static str) {
        *self.state.lock().unwrap() = Some(state);
    }

    pub(crate) fn set_message(&self, pod: &'static str, message: &'static str) {
        *self.message.lock().unwrap() = Some((pod, message));
    }

    pub(crate) fn time_out(&self) {
        *self.times_out.lock().unwrap() = true;
    }

    /// Restarts and changes of offsets since the last call.
    pub(crate) fn requests(&self) -> Vec<String> {
        std::mem::take(&mut *self.requests.lock().unwrap())
    }

    pub(crate) fn put(&self, name: &str, config: Value) {
        self.configs.lock().unwrap().insert(name.to_owned(), config);
    }

    pub(crate) fn get(&self, name: &str) -> Option<Value> {
        self.configs.lock().unwrap().get(name).cloned()
    }

    pub(crate) fn names(&self) -> Vec<String> {
        self.configs.lock().unwrap().keys().cloned().collect()
    }
}

async fn handle(
    State(worker): State<FakeWorker>,
    method: Method,
    uri: Uri,
    body: Bytes,
) -> Response {
    let json = |value: Value| axum::Json(value).into_response();
    let sent = || serde_json::from_slice::<Value>(&body).unwrap();
    let missing = || (StatusCode::NOT_FOUND, axum::Json(json!({"message": "none"})));
    let followers = worker.followers.lock().unwrap().clone();
    let follower = followers.filter(|all| !uri.host().unwrap().starts_with(&all.leader));
    let worker = match follower {
        Some(_) if uri.query() == Some("forward=false") => {
            return StatusCode::CONFLICT.into_response();
        }
        Some(follower) if method == Method::GET => {
            FakeWorker { configs: Arc::new(Mutex::new(follower.configs)), ..worker }
        }
        _ => worker,
    };
    let path = uri.path().replace("%3E", ">");
    let path: Vec<_> = path.trim_matches('/').split('/').collect();
    let times_out = *worker.times_out.lock().unwrap();
    match (method.as_str(), path.as_slice()) {
        ("GET", [""]) => json(json!({"version": "4.3.0"})),
        ("GET", ["connectors"]) => {
            assert_eq!(uri.query(), Some("expand=info"));
            let all = worker.configs.lock().unwrap();
            let info = |(name, config): (&String, &Value)| {
                (name.clone(), json!({"info": {"name": name, "config": config, "tasks": []}}))
            };
            json(all.iter().map(info).collect::<serde_json::Map<_, _>>().into())
        }
        ("POST", ["connectors"]) if sent()["config"]["connector.class"] == REJECTED => {
            let error = json!({"message": "Failed to find any class that implements Connector"});
            (StatusCode::INTERNAL_SERVER_ERROR, axum::Json(error)).into_response()
        }
        ("POST", ["connectors"]) => {
            let sent = sent();
            worker.put(sent["name"].as_str().unwrap(), sent["config"].clone());
            (StatusCode::CREATED, axum::Json(sent)).into_response()
        }
        ("PUT", ["connectors", _, "config"]) if sent()["file"] == REJECTED => {
            (StatusCode::BAD_REQUEST, axum::Json(json!({"message": "no such file"})))
                .into_response()
        }
        ("PUT", ["connectors", name, "config"]) => {
            worker.put(name, sent());
            json(sent())
        }
        ("GET", ["connectors", name, "config"]) => match worker.get(name) {
            Some(mut config) => {
                if let Some(secret) = config.get_mut("password") {
                    *secret = json!("[hidden]");
                }
                axum::Json(config).into_response()
            }
            None => missing().into_response(),
        },
        ("GET", ["connectors", name, "status"]) if worker.get(name).is_some() => {
            let running =
                json!({"id": 0, "state": worker.state.lock().unwrap().unwrap_or("RUNNING")});
            let mut task = running.clone();
            if let Some((pod, message)) = *worker.message.lock().unwrap() {
                task["worker_id"] = json!(format!("{pod}.workers:8083"));
                task["message"] = json!(uri.host().unwrap().starts_with(pod).then_some(message));
            }
            json(json!({"connector": running, "tasks": [task]}))
        }
        ("PUT", ["connectors", _, verb @ ("stop" | "resume")]) => {
            worker.set_state(if *verb == "stop" { "STOPPED" } else { "RUNNING" });
            StatusCode::ACCEPTED.into_response()
        }
        ("GET", ["connectors", _, "offsets"]) if times_out => {
            StatusCode::GATEWAY_TIMEOUT.into_response()
        }
        ("GET", ["connectors", _, "offsets"]) => {
            json(json!({"offsets": [{"offset": {"position": 3}}]}))
        }
        (_, ["connectors", _, "offsets" | "restart"]) => {
            worker
                .requests
                .lock()
                .unwrap()
                .push(format!("{method} {}", uri.path_and_query().unwrap()));
            if times_out { StatusCode::GATEWAY_TIMEOUT.into_response() } else { json(json!({})) }
        }
        ("DELETE", ["connectors", name]) => match worker.configs.lock().unwrap().remove(*name) {
            Some(_) => StatusCode::NO_CONTENT.into_response(),
            None => missing().into_response(),
        },
        _ => missing().into_response(),
    }
}
