//! The cluster's ACLs, read from its brokers when a request needs them.

use std::sync::Arc;
use std::time::Duration;

use client::{Client, ClientError};
use protocol::ErrorCode;
use security::acl::{AclFilter, AclIndex};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

/// How long ACLs that were read count.
const LIFETIME: Duration = Duration::from_secs(5);
/// How long the brokers are not asked again after a failure.
const FAILURE_LIFETIME: Duration = Duration::from_secs(1);
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// What the brokers have answered.
#[derive(Clone, Debug)]
pub(crate) enum Rules {
    Acls(Arc<AclIndex>),
    /// The cluster has no authorizer: who has logged in may do everything.
    NoAuthorizer,
    /// With the reason.
    Unknown(String),
}

#[derive(Debug)]
pub(crate) struct Rights {
    client: Client,
    /// With their end. It is locked while they are read, so that they are read once for all who wait.
    last: Mutex<Option<(Rules, Instant)>>,
}

impl Rights {
    pub(crate) fn new(client: Client) -> Rights {
        Rights { client, last: Mutex::default() }
    }

    pub(crate) async fn rules(&self) -> Rules {
        let mut last = self.last.lock().await;
        if let Some((rules, _)) = last.as_ref().filter(|(_, end)| Instant::now() < *end) {
            return rules.clone();
        }
        let rules = self.read().await;
        let lifetime = match &rules {
            Rules::Unknown(why) => {
                tracing::warn!(why, "failed to read the ACLs; only super users are authorized");
                FAILURE_LIFETIME
            }
            _ => LIFETIME,
        };
        *last = Some((rules.clone(), Instant::now() + lifetime));
        rules
    }

    async fn read(&self) -> Rules {
        let (admin, all) = (self.client.admin(), AclFilter::any());
        match timeout(READ_TIMEOUT, admin.describe_acls(&all)).await {
            Ok(Ok(acls)) => Rules::Acls(Arc::new(acls.into_iter().collect())),
            Ok(Err(error)) if has_no_authorizer(&error) => Rules::NoAuthorizer,
            Ok(Err(error)) => Rules::Unknown(error.to_string()),
            Err(_) => Rules::Unknown("no broker has answered in time".to_owned()),
        }
    }
}

fn has_no_authorizer(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::SECURITY_DISABLED)
}
