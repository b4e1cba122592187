//! Names of a console's objects. Its address and its pod's name are public API.

use crds::cluster::console::PORT;

use crate::kubernetes::labels::{CONSOLE_KEY, Labels};

/// Pod label that admits a console to Connect workers that mount Secrets. The value is the Cluster.
pub(crate) const CONNECT_CLIENT_KEY: &str = "vltava.dev/connect-client";
pub(crate) const CONTAINER: &str = "console";

pub(crate) fn labels(cluster: &str) -> Labels<'_> {
    Labels { owner_key: CONSOLE_KEY, owner: cluster, component: "console" }
}

/// StatefulSet, ConfigMap, Service and NetworkPolicy.
pub(crate) fn common(cluster: &str) -> String {
    format!("{cluster}-console")
}

pub(crate) fn url(cluster: &str, namespace: &str) -> String {
    format!("https://{}.{namespace}.svc:{PORT}", common(cluster))
}
