//! Writes administrative changes and their outcomes to the audit log.
//!
//! The node that runs the handler logs the change, so a request that is forwarded to the active
//! controller is logged once, there, with the client's identity. The API's rule has already removed
//! and logged the denied parts.

mod changes;
mod cluster;
mod credentials;
mod groups;
mod topics;

use std::any::Any;
use std::time::Duration;

use protocol::latest::messages::*;
use protocol::latest::{ApiKey, Request};

use crate::cluster::to_controller::{self, NoController};
use crate::context::Broker;
use crate::quotas::is_from_node;
use crate::session::{AuthMethod, RequestContext};
use changes::Changes;

/// A request that can make administrative changes.
trait Audited: Request {
    /// Adds the requested changes. They must not include secrets or config values.
    fn describe(&self, broker: &Broker, changes: &mut Changes);

    /// Records their results.
    fn record(response: &Self::Response, changes: &mut Changes);
}

/// The changes of a request whose handler is running.
pub(crate) struct Pending {
    changes: Changes,
    record: fn(&dyn Any, &mut Changes),
}

impl Pending {
    fn new<R: Audited>(broker: &Broker, ctx: &RequestContext, request: &R) -> Option<Self> {
        if ctx.identity.auth_method == AuthMethod::Internal || !is_enabled() {
            return None;
        }
        let mut changes = Changes::new(&ctx.identity, R::KEY);
        changes.is_from_node = is_from_node(&broker.authorization, ctx);
        request.describe(broker, &mut changes);
        let record = |response: &dyn Any, changes: &mut Changes| {
            if let Some(response) = response.downcast_ref() {
                R::record(response, changes);
            }
        };
        (!changes.is_empty()).then_some(Self { changes, record })
    }

    /// Logs the changes with their results in the handler's response.
    pub(crate) fn finish(mut self, response: &dyn Any) {
        (self.record)(response, &mut self.changes);
    }
}

macro_rules! audited {
    ($($request:ident,)*) => {
        #[cfg(test)]
        pub(crate) const APIS: &[ApiKey] = &[$($request::KEY),*];

        /// Returns the changes that an authorized request asks for, if any.
        pub(crate) fn begin(broker: &Broker, ctx: &RequestContext, request: &dyn Any) -> Option<Pending> {
            $(if let Some(request) = request.downcast_ref::<$request>() {
                return Pending::new(broker, ctx, request);
            })*
            None
        }
    };
}

audited! {
    AddRaftVoterRequest,
    AlterClientQuotasRequest,
    AlterConfigsRequest,
    AlterPartitionReassignmentsRequest,
    AlterReplicaLogDirsRequest,
    AlterShareGroupOffsetsRequest,
    AlterUserScramCredentialsRequest,
    CreateAclsRequest,
    CreateDelegationTokenRequest,
    CreatePartitionsRequest,
    CreateTopicsRequest,
    DeleteAclsRequest,
    DeleteGroupsRequest,
    DeleteRecordsRequest,
    DeleteShareGroupOffsetsRequest,
    DeleteTopicsRequest,
    ElectLeadersRequest,
    ExpireDelegationTokenRequest,
    IncrementalAlterConfigsRequest,
    LeaveGroupRequest,
    OffsetCommitRequest,
    OffsetDeleteRequest,
    RemoveRaftVoterRequest,
    RenewDelegationTokenRequest,
    UnregisterBrokerRequest,
    UnregisterControllerRequest,
    UpdateFeaturesRequest,
    WriteTxnMarkersRequest,
}

/// Creates topics for a client's request to `api`, and logs them with the client's identity. The
/// controller sees only this broker.
pub(super) async fn auto_create(
    broker: &Broker,
    ctx: &RequestContext,
    api: ApiKey,
    request: &CreateTopicsRequest,
    timeout: Duration,
) -> Result<CreateTopicsResponse, NoController> {
    let mut changes = Changes::new(&ctx.identity, api);
    request.describe(broker, &mut changes);
    let response = to_controller::call(&broker.cluster, request, timeout).await?;
    CreateTopicsRequest::record(&response, &mut changes);
    Ok(response)
}

fn is_enabled() -> bool {
    tracing::enabled!(target: "audit", tracing::Level::INFO)
}
