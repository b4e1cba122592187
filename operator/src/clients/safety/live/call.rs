//! Finds and calls the active controller.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use reqwest::header::HeaderMap;
use reqwest::{Method, StatusCode};
use serde::de::DeserializeOwned;

use super::LiveBrokers;
use super::origin::Origin;
use crate::clients::safety::responses::{QuorumAnswer, Refusal};
use crate::clients::safety::{Done, SafetyFailure};

/// Per-broker timeout. The active controller first confirms its majority, which takes one
/// heartbeat, or three seconds without one.
const ASK_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of brokers tried, matching the likely number of voters.
pub(super) const MAX_TRIES: usize = 5;

const QUORUM: &str = "/safety/quorum";

/// The reason a broker did not respond.
enum NoAnswer {
    /// No process is listening, so it cannot be the leader.
    Absent(String),
    /// The broker is unreachable but may be running.
    Silent(String),
}

/// One broker's response.
enum Said<T> {
    Answer(T),
    /// Not the active controller, with a hint if known.
    Elsewhere(Option<i32>, String),
    Refused(String),
    NoSuch(String),
}

impl LiveBrokers<'_> {
    /// Sends a command whose response has no payload.
    pub(super) async fn carry_out(&self, path: &str) -> Result<Done, SafetyFailure> {
        self.call::<serde::de::IgnoredAny>(Method::POST, path).await.map(|_| Done::Done)
    }

    /// Returns the quorum state. Queries all brokers until a log offset is recorded, since an older
    /// broker with an empty volume may have bootstrapped a second cluster with the same ID. The
    /// longer log wins.
    pub(super) async fn quorum(&self) -> Result<QuorumAnswer, SafetyFailure> {
        let known = self.cluster.as_ref().map(|cluster| cluster.metadata_offset);
        if known == Some(0) {
            let ask = |host| self.one::<QuorumAnswer>(Method::GET, host, QUORUM);
            let said = join_all(self.hosts.values().map(|host| ask(host))).await;
            let answers = said.into_iter().filter_map(|said| match said {
                Ok(Said::Answer(answer)) => Some(answer),
                _ => None,
            });
            if let Some(newest) = answers.max_by_key(|answer| answer.high_watermark) {
                return Ok(newest);
            }
        }
        self.call(Method::GET, QUORUM).await
    }

    /// Tries each broker until the active controller responds.
    pub(super) async fn call<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
    ) -> Result<T, SafetyFailure> {
        let mut next = None;
        let mut asked = BTreeSet::new();
        let mut last = "no broker is available".to_owned();
        let (mut leaderless, mut may_be_led) = (false, false);
        for _ in 0..MAX_TRIES {
            let Some(id) = next.take().or_else(|| self.untried(&asked)) else { break };
            asked.insert(id);
            let Some(host) = self.hosts.get(&id) else { continue };
            let text = match self.one(method.clone(), host, path).await {
                Ok(Said::Answer(answer)) => return Ok(answer),
                Ok(Said::Refused(text)) => return Err(SafetyFailure::Refused(text)),
                Ok(Said::NoSuch(text)) => return Err(SafetyFailure::NoSuch(text)),
                Ok(Said::Elsewhere(hint, text)) => {
                    leaderless |= hint.is_none();
                    may_be_led |= hint.is_some();
                    next = hint.filter(|id| !asked.contains(id));
                    text
                }
                Err(NoAnswer::Absent(text)) => text,
                Err(NoAnswer::Silent(text)) => {
                    may_be_led = true;
                    text
                }
            };
            last = format!("broker {id}: {text}");
        }
        let all = asked.len() == self.hosts.len().min(MAX_TRIES);
        let failure = if leaderless && !may_be_led && all {
            SafetyFailure::Leaderless
        } else {
            SafetyFailure::Unknown
        };
        Err(failure(last))
    }

    fn untried(&self, asked: &BTreeSet<i32>) -> Option<i32> {
        self.ready.iter().chain(self.hosts.keys()).copied().find(|id| !asked.contains(id))
    }

    fn request(&self, method: Method, host: &str, path: &str) -> reqwest::RequestBuilder {
        let (scheme, client) =
            self.https.as_ref().map_or(("http", self.http), |tls| ("https", tls));
        let url = format!("{scheme}://{host}:{}{path}", self.admin_port);
        client.request(method, url).timeout(ASK_TIMEOUT)
    }

    /// Calls one broker. On error, another may still respond.
    async fn one<T: DeserializeOwned>(
        &self,
        method: Method,
        host: &str,
        path: &str,
    ) -> Result<Said<T>, NoAnswer> {
        let sent = self.request(method, host, path).send().await;
        let answer = sent.map_err(|e| NoAnswer::of(&e))?;
        let status = answer.status();
        // Older brokers do not support every path.
        if status == StatusCode::NOT_FOUND && answer.content_length() == Some(0) {
            return Err(NoAnswer::Silent(status.to_string()));
        }
        // Any status other than 503 comes from the active controller.
        if status != StatusCode::SERVICE_UNAVAILABLE {
            self.is_of_this_cluster(host, answer.headers()).await?;
        }
        if status.is_success() {
            // Some commands return an empty body.
            let body = answer.bytes().await.map_err(|e| NoAnswer::of(&e))?;
            let body = if body.is_empty() { b"null" } else { body.as_ref() };
            let read = serde_json::from_slice(body);
            let odd = |e| NoAnswer::Silent(format!("cannot parse the response: {e}"));
            return read.map(Said::Answer).map_err(odd);
        }
        let body = answer.text().await.unwrap_or_default();
        let refusal: Refusal = serde_json::from_str(&body).unwrap_or_default();
        let explained = !refusal.message.is_empty();
        let text = if explained { refusal.message } else { status.to_string() };
        Ok(match status {
            StatusCode::NOT_FOUND if explained => Said::NoSuch(text),
            StatusCode::BAD_REQUEST | StatusCode::CONFLICT => Said::Refused(text),
            _ if !explained => return Err(NoAnswer::Silent(text)),
            _ => Said::Elsewhere(refusal.controller, text),
        })
    }

    /// Rejects responses from nodes that do not belong to this cluster.
    async fn is_of_this_cluster(&self, host: &str, headers: &HeaderMap) -> Result<(), NoAnswer> {
        let Some(known) = &self.cluster else { return Ok(()) };
        let origin = match known.origin_by(headers) {
            Origin::Unsaid if self.witnesses.has(host) => Origin::This,
            Origin::Unsaid => {
                let quorum: QuorumAnswer = self.quorum_of(host).await?;
                let origin = known.origin(quorum.high_watermark);
                if matches!(origin, Origin::This) {
                    self.witnesses.add(host);
                }
                origin
            }
            origin => origin,
        };
        match origin {
            Origin::This | Origin::Unsaid => Ok(()),
            Origin::Other(text) => Err(NoAnswer::Silent(text)),
        }
    }

    /// Fetches the quorum state from an older broker, which only the active controller serves.
    async fn quorum_of(&self, host: &str) -> Result<QuorumAnswer, NoAnswer> {
        let sent = self.request(Method::GET, host, QUORUM).send().await;
        let answer = sent.and_then(reqwest::Response::error_for_status);
        let body = answer.map_err(|e| NoAnswer::of(&e))?.bytes().await;
        let body = body.map_err(|e| NoAnswer::of(&e))?;
        let odd = |e| NoAnswer::Silent(format!("cannot parse its quorum response: {e}"));
        serde_json::from_slice(&body).map_err(odd)
    }

    /// Returns whether a broker reports log recovery.
    pub(super) async fn recovers(&self, id: i32) -> bool {
        let Some(host) = self.hosts.get(&id) else { return false };
        let url = format!("http://{host}:{}/readyz", self.admin_port);
        let Ok(answer) = self.http.get(url).timeout(ASK_TIMEOUT).send().await else {
            return false;
        };
        let status = answer.status();
        let text = answer.text().await.unwrap_or_default();
        status == StatusCode::SERVICE_UNAVAILABLE
            && (text.contains("recovered") || text.contains("loaded"))
    }
}

impl NoAnswer {
    /// Uses the root cause, which is the actionable part.
    fn of(error: &reqwest::Error) -> Self {
        let mut cause: &dyn std::error::Error = error;
        while let Some(inner) = cause.source() {
            cause = inner;
        }
        let kind = cause.downcast_ref::<std::io::Error>().map(std::io::Error::kind);
        if kind == Some(std::io::ErrorKind::ConnectionRefused) {
            Self::Absent(cause.to_string())
        } else {
            Self::Silent(cause.to_string())
        }
    }
}
