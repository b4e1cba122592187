//! Names of a REST proxy's objects. Its address is public API.

use crds::cluster::rest_proxy::PORT;

use crate::kubernetes::labels::{Labels, REST_PROXY_KEY};

pub(crate) fn labels(cluster: &str) -> Labels<'_> {
    Labels { owner_key: REST_PROXY_KEY, owner: cluster, component: "rest-proxy" }
}

/// StatefulSet, User, NetworkPolicy, and the Service of the API.
pub(crate) fn common(cluster: &str) -> String {
    format!("{cluster}-rest-proxy")
}

/// Headless Service that names the pods.
pub(crate) fn headless(cluster: &str) -> String {
    format!("{}-instances", common(cluster))
}

/// Namespace-qualified URL of the API.
pub(crate) fn url(cluster: &str, namespace: &str) -> String {
    format!("http://{}.{namespace}.svc:{PORT}", common(cluster))
}

/// URL of one instance, which switches to `https` when it requires authentication.
pub(crate) fn instance_url(cluster: &str, namespace: &str, pod: &str) -> String {
    format!("http://{pod}.{}.{namespace}.svc:{PORT}", headless(cluster))
}
