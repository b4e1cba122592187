//! Names of a SQL endpoint's objects. Its address and its pods' names are public API.

use crds::cluster::sql_endpoint::PORT;

use crate::kubernetes::labels::{Labels, SQL_ENDPOINT_KEY};

pub(crate) const CONTAINER: &str = "sql";

pub(crate) fn labels(cluster: &str) -> Labels<'_> {
    Labels { owner_key: SQL_ENDPOINT_KEY, owner: cluster, component: "sql" }
}

/// StatefulSet, ConfigMap, Service and NetworkPolicy.
pub(crate) fn common(cluster: &str) -> String {
    format!("{cluster}-sql")
}

pub(crate) fn address(cluster: &str, namespace: &str) -> String {
    format!("{}.{namespace}.svc:{PORT}", common(cluster))
}
