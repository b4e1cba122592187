//! Checks that CRDs are installed, since a watch on an unknown kind only logs errors.

use std::time::Duration;

use kube::api::ListParams;

use crate::kubernetes::api::Namespaced;
use crate::kubernetes::watches::Scope;

/// Retry interval for a missing CRD.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Fails if objects of this kind cannot be listed.
pub(crate) async fn check<K: Namespaced>(scope: &Scope) -> Result<(), Box<kube::Error>> {
    scope.api::<K>().list(&ListParams::default().limit(1)).await.map(drop).map_err(Box::new)
}

/// Waits for a CRD added in a later release, since manually managed CRDs and RBAC may be upgraded
/// after the operator.
pub(crate) async fn wait_for<K: Namespaced>(scope: &Scope) {
    let Err(error) = check::<K>(scope).await else { return };
    tracing::warn!(
        kind = %K::kind(&()), %error,
        "objects of this kind wait until they can be listed: upgrade the chart or `kubectl apply -f crds/`; other kinds are not affected"
    );
    while check::<K>(scope).await.is_err() {
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}
