//! The v3 resource envelope: kind, URL, name and links.

use std::fmt::Debug;
use std::ops::Deref;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use serde_json::{Value, json};

use crate::app::App;
use crate::error::{Code, RestError};
use crate::http::{HandlerResult, RequestContext, ok, segment};

/// A request about the cluster that the proxy serves.
pub(super) struct Cluster {
    cx: RequestContext,
    pub(super) id: String,
}

impl FromRequestParts<Arc<App>> for Cluster {
    type Rejection = RestError;

    async fn from_request_parts(request: &mut Parts, app: &Arc<App>) -> Result<Cluster, RestError> {
        let cx = RequestContext::from_request_parts(request, app).await?;
        let id = cx.session.cluster_id().await?.to_owned();
        if cx.find("cluster").is_some_and(|requested| requested != id) {
            return Err(Code::NotFound.with(format!("this proxy serves the cluster {id} alone")));
        }
        Ok(Cluster { cx, id })
    }
}

impl Deref for Cluster {
    type Target = RequestContext;

    fn deref(&self) -> &RequestContext {
        &self.cx
    }
}

impl Cluster {
    /// Returns the URL of a path relative to the cluster.
    pub(super) fn url(&self, path: &str) -> String {
        format!("{}/v3/clusters/{}{path}", self.base_url(), segment(&self.id))
    }

    pub(super) fn related(&self, path: &str) -> Value {
        json!({ "related": self.url(path) })
    }

    /// `path` and `name` are relative to the cluster. `fields` must be an object.
    pub(super) fn resource(&self, kind: &str, path: &str, name: &str, fields: Value) -> Value {
        let name =
            format!("crn://{}/kafka={}{name}", self.app.settings.authority, segment(&self.id));
        let mut all = json!({
            "kind": kind,
            "metadata": { "self": self.url(path), "resource_name": name },
            "cluster_id": self.id,
        });
        if let (Some(all), Value::Object(fields)) = (all.as_object_mut(), fields) {
            all.extend(fields);
        }
        all
    }

    pub(super) fn list(&self, kind: &str, data: impl IntoIterator<Item = Value>) -> HandlerResult {
        let path = self.request.uri.path_and_query().map(|it| it.as_str().trim_end_matches('?'));
        let url = format!("{}{}", self.base_url(), path.unwrap_or_default());
        let mut list =
            json!({ "kind": format!("{kind}List"), "metadata": { "self": url, "next": null } });
        list["data"] = data.into_iter().collect();
        ok(list)
    }

    /// Returns a single resource if the path has the parameter `key`, and a list otherwise.
    pub(super) fn one_or_list(
        &self,
        key: &str,
        kind: &str,
        found: impl IntoIterator<Item = Value>,
    ) -> HandlerResult {
        match self.find(key) {
            Some(_) => ok(found.into_iter().next().ok_or_else(|| self.missing(key))?),
            None => self.list(kind, found),
        }
    }

    pub(super) fn missing(&self, key: &str) -> RestError {
        Code::NotFound.with(format!("the {key} {} cannot be found", self.name(key)))
    }

    /// Whether the path names this partition, or names none.
    pub(super) fn path_matches(&self, topic: &str, partition: i32) -> bool {
        self.find("topic").is_none_or(|requested| requested == topic)
            && self
                .number("partition")
                .is_ok_and(|requested| requested.is_none_or(|it| it == partition))
    }
}

/// Converts `DescribeConfigs` to `DESCRIBE_CONFIGS`.
pub(super) fn constant_name(name: &str) -> String {
    let letters = name.chars().enumerate().flat_map(|(at, letter)| {
        (at > 0 && letter.is_ascii_uppercase())
            .then_some('_')
            .into_iter()
            .chain([letter.to_ascii_uppercase()])
    });
    letters.collect()
}

pub(super) fn variant_name(variant: impl Debug) -> String {
    constant_name(&format!("{variant:?}"))
}
