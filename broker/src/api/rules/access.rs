//! [`Access`]: the permissions of a request's client.

use std::fmt::Display;
use std::sync::Arc;

use protocol::{ApiKey, ErrorCode, Str};
use quorum::MetadataImage;
use security::acl::Operation::{
    self, Alter, AlterConfigs, ClusterAction, Create, Delete, Describe, DescribeConfigs,
    IdempotentWrite, Read, Write,
};
use security::acl::{Authorizer, CLUSTER, ResourceType};

use crate::authorization::audit;
use crate::context::Broker;
use crate::session::{Identity, RequestContext};

/// The authorization context of one request. All its decisions use the same image.
pub(crate) struct Access<'a> {
    pub(super) broker: &'a Broker,
    pub(super) image: Arc<MetadataImage>,
    pub(super) version: i16,
    api: ApiKey,
    pub(super) identity: &'a Identity,
    authorizer: &'a Authorizer,
    can_decide: bool,
}

impl<'a> Access<'a> {
    /// Returns `None` if there is no authorizer or the request is internal to this node.
    pub(crate) fn of(broker: &'a Broker, ctx: &'a RequestContext, api: ApiKey) -> Option<Self> {
        let identity = &*ctx.identity;
        let authorizer = broker.authorization.authorizer_for(identity)?;
        // Check before loading the image, so that the image is at least as recent.
        let can_decide = broker.authorization.can_decide(identity);
        let (image, version) = (broker.image(), ctx.api_version);
        Some(Self { broker, image, version, api, identity, authorizer, can_decide })
    }

    /// Checks a permission without logging a denial. For filtering listings and for alternative
    /// permissions.
    pub(crate) fn allows(&self, operation: Operation, of: ResourceType, name: &str) -> bool {
        let (acls, Identity { principal, peer, .. }) = (self.image.acls().index(), self.identity);
        self.can_decide && self.authorizer.allows(acls, principal, peer.ip(), operation, of, name)
    }

    pub(super) fn allows_on_cluster(&self, operation: Operation) -> bool {
        self.allows(operation, ResourceType::Cluster, CLUSTER)
    }

    pub(super) fn allows_on_any(&self, operation: Operation, of: ResourceType) -> bool {
        let (acls, Identity { principal, peer, .. }) = (self.image.acls().index(), self.identity);
        self.can_decide && self.authorizer.allows_on_any(acls, principal, peer.ip(), operation, of)
    }

    /// Requires a permission. A denial is logged, counted and returned as the resource type's error
    /// code.
    pub(crate) fn require(
        &self,
        operation: Operation,
        of: ResourceType,
        name: &str,
    ) -> Result<(), ErrorCode> {
        if self.allows(operation, of, name) {
            return Ok(());
        }
        self.broker.metrics.denial(self.api);
        let denials = &self.broker.authorization.denials;
        if let Some(left_out) = denials.admit(self.broker.clock.monotonic_ms()) {
            audit::denied(self.identity, self.api, operation, (of, name), left_out);
        }
        Err(match of {
            ResourceType::Topic => ErrorCode::TOPIC_AUTHORIZATION_FAILED,
            ResourceType::Group => ErrorCode::GROUP_AUTHORIZATION_FAILED,
            ResourceType::TransactionalId => ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
            ResourceType::DelegationToken | ResourceType::User => {
                ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED
            }
            _ => ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
        })
    }

    pub(super) fn require_on_cluster(&self, operation: Operation) -> Result<(), ErrorCode> {
        self.require(operation, ResourceType::Cluster, CLUSTER)
    }

    /// Like [`Self::require`], but also logs an allowed change.
    pub(super) fn require_for_change(
        &self,
        operation: Operation,
        of: ResourceType,
        name: &str,
    ) -> Result<(), ErrorCode> {
        self.require(operation, of, name)
            .inspect(|()| self.log_change(format_args!("{of:?}:{name}")))
    }

    /// Requires Create on the topic or the cluster.
    pub(crate) fn require_to_create(&self, topic: &str) -> Result<(), ErrorCode> {
        if self.allows_on_cluster(Create) {
            return Ok(());
        }
        self.require(Create, ResourceType::Topic, topic)
    }

    /// Returns whether the client is connected to a broker rather than a controller.
    pub(super) fn is_at_broker(&self) -> bool {
        self.broker.is_broker_to(self.identity)
    }

    /// Logs that the client was allowed to change a resource.
    pub(crate) fn log_change(&self, resource: impl Display) {
        audit::allowed(self.identity, self.api, resource);
    }

    /// Logs that the client was allowed to create or change topics.
    pub(crate) fn log_topics<'n>(&self, names: impl IntoIterator<Item = &'n Str>) {
        for name in names {
            self.log_change(format_args!("Topic:{name}"));
        }
    }

    /// Returns the authorized operations as a bit field (KIP-430).
    pub(super) fn operations(&self, of: ResourceType, name: &str) -> i32 {
        let own: &[Operation] = match of {
            ResourceType::Topic => &[Read, Write, Create, Delete, Alter],
            ResourceType::Group => &[Read, Delete],
            ResourceType::Cluster => &[Create, Alter, ClusterAction, IdempotentWrite],
            _ => return 0,
        };
        let all = own.iter().chain(&[Describe, DescribeConfigs, AlterConfigs]);
        all.filter(|one| self.allows(**one, of, name)).fold(0, |bits, one| bits | (1 << one.code()))
    }
}
