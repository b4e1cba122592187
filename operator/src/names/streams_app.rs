//! Names of an application's objects.

use crate::kubernetes::labels::{Labels, STREAMS_APP_KEY};
use crate::workload::ADMIN_PORT;

pub(crate) fn labels(app: &str) -> Labels<'_> {
    Labels { owner_key: STREAMS_APP_KEY, owner: app, component: "streams" }
}

/// StatefulSet, ServiceAccount, PodDisruptionBudget, ConfigMap, and the headless Service that names
/// the pods.
pub(crate) fn common(app: &str) -> String {
    format!("{app}-streams")
}

/// Key of the ConfigMap, and name of the file.
pub(crate) const APP_FILE: &str = "app.yaml";

/// Port of interactive queries, at the pods and at their Service.
pub(crate) const QUERY_PORT: i32 = 7070;

/// The Service of an application that has a queryable store.
pub(crate) fn query(app: &str) -> String {
    format!("{app}-query")
}

pub(crate) fn query_url(app: &str, namespace: &str) -> String {
    format!("http://{}.{namespace}.svc:{QUERY_PORT}", query(app))
}

pub(crate) fn pod(app: &str, ordinal: i32) -> String {
    format!("{}-{ordinal}", common(app))
}

pub(crate) fn admin_url(app: &str, ordinal: i32, namespace: &str) -> String {
    format!("http://{}.{}.{namespace}.svc:{ADMIN_PORT}", pod(app, ordinal), common(app))
}

pub(crate) fn status_url(app: &str, ordinal: i32, namespace: &str) -> String {
    format!("{}/status", admin_url(app, ordinal, namespace))
}
