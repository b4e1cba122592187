//! Whether a request may be handled. The table of APIs names a rule for each, which is applied before the handler.
//!
//! * [`audit`]: the log of denials and changes.
//! * [`catch_up`]: when a node that has started knows the ACLs.
//!
//! Invariant: until a node knows the ACLs that there were at its start, it allows nothing to anybody but super users.

pub(crate) mod audit;
mod catch_up;

use std::sync::Arc;

use security::acl::{Authorizer, Operation, ResourceType};

use crate::config::{Configs, super_users};
use crate::image_cell::ImageCell;
use crate::session::{Identity, Proof};

pub(crate) use audit::Denials;
pub(crate) use catch_up::catch_up;

/// A node's authorizer, if it has one.
#[derive(Debug)]
pub(crate) struct Authorization {
    authorizer: Option<Authorizer>,
    caught_up: catch_up::CaughtUp,
    pub(crate) denials: Denials,
    image: Arc<ImageCell>,
}

impl Authorization {
    /// The configs have been checked: a class that is not known has refused the start.
    pub(crate) fn of(configs: &Configs, image: Arc<ImageCell>) -> Self {
        let is_on = !configs.static_text("authorizer.class.name").trim().is_empty();
        let authorizer = is_on.then(|| {
            let users = configs.static_text("super.users");
            let is_open = configs.static_bool("allow.everyone.if.no.acl.found");
            Authorizer::new(super_users(&users).flatten(), is_open)
        });
        Self { authorizer, caught_up: Default::default(), denials: Default::default(), image }
    }

    pub(crate) fn is_on(&self) -> bool {
        self.authorizer.is_some()
    }

    /// The authorizer that a request has to pass.
    pub(crate) fn authorizer_for(&self, identity: &Identity) -> Option<&Authorizer> {
        self.authorizer.as_ref().filter(|_| identity.proof != Proof::ThisNode)
    }

    /// False while this node may not know all ACLs, unless they do not concern this client.
    pub(crate) fn can_decide(&self, identity: &Identity) -> bool {
        self.authorizer_for(identity).is_none_or(|authorizer| {
            self.caught_up.is_set() || authorizer.is_super_user(&identity.principal)
        })
    }

    /// Whether a client may do an operation on a resource; true without an authorizer. Nothing is logged.
    pub(crate) fn allows(
        &self,
        identity: &Identity,
        operation: Operation,
        of: ResourceType,
        name: &str,
    ) -> bool {
        self.authorizer_for(identity).is_none_or(|authorizer| {
            let (image, address) = (self.image.load(), identity.peer.ip());
            let acls = image.acls().index();
            self.can_decide(identity)
                && authorizer.allows(acls, &identity.principal, address, operation, of, name)
        })
    }
}
