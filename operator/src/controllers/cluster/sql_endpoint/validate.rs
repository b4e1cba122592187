//! Validates `spec.sql`. No I/O.

use crds::cluster::resource::{ClusterSpec, ClusterStatus};
use crds::cluster::security::SecurityMode;
use crds::cluster::sql_endpoint::{EffectiveLimits, SqlEndpoint};

use crate::cluster_info::token_listener::TokenListener;
use crate::kubernetes::Health;
use crate::workload::whole_units;

/// Memory for the process, its connections and their clients.
const BASE_MEMORY_BYTES: u64 = 256 << 20;

pub(super) struct Desired<'a> {
    pub(super) limits: EffectiveLimits,
    /// Memory of an instance whose queries all reach their limit.
    pub(super) memory_mib: u64,
    pub(super) token_listener: Option<TokenListener<'a>>,
}

pub(super) fn validate<'a>(
    cluster: &'a ClusterSpec,
    spec: &SqlEndpoint,
    status: &ClusterStatus,
) -> Result<Desired<'a>, Health> {
    let limits =
        spec.effective_limits().map_err(|error| Health::invalid_spec(error.to_string()))?;
    let memory_bytes = limits
        .query_memory_bytes
        .saturating_mul(limits.queries.into())
        .saturating_add(limits.index_memory_bytes)
        .saturating_add(BASE_MEMORY_BYTES);
    let memory_mib = memory_bytes.div_ceil(1 << 20);
    // The kernel would end every session of the instance, instead of the query that is too large.
    if let Some(limit) = spec.resources.as_ref().and_then(|it| it.limits.get("memory"))
        && whole_units(limit).is_none_or(|bytes| bytes < memory_bytes)
    {
        return Err(Health::invalid_spec(format!(
            "spec.sql.resources.limits.memory is {limit}, but the queries may need {memory_mib}Mi: \
             raise it, or lower queries, queryMemory or indexMemory in spec.sql.limits"
        )));
    }

    let token_listener = TokenListener::of_sql_endpoint(cluster);
    // In other modes, the listener is unused and its absence must not keep the port open.
    let has_logins = status.security.as_ref().is_some_and(|it| it.mode == SecurityMode::Required);
    if has_logins && spec.token_listener.is_some() && token_listener.is_none() {
        return Err(Health::invalid_spec(
            "spec.sql.tokenListener must name an internal or clusterIP listener with \
             authentication: oauth, with TLS, and without certificateSecret; remove it for SCRAM \
             passwords",
        ));
    }
    Ok(Desired { limits, memory_mib, token_listener })
}
