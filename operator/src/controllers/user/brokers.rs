//! Reads and alters a principal's state on the brokers.

use std::collections::BTreeSet;
use std::time::Duration;

use client::{Admin, ClientError, ClientSecurity, Node};
use crds::cluster::resource::Cluster;
use futures_util::future::join_all;
use kube::ResourceExt as _;
use protocol::ErrorCode;
use security::Principal;
use security::acl::{Acl, AclFilter};
use security::sasl::scram::{DEFAULT_ITERATIONS, PREVIOUS};
use tokio::net::TcpStream;
use transport::ConnectError;

use super::plan::{Change, Seen, Slot};
use crate::clients::kafka::{self, KafkaFailure, within};
use crate::reconciler::context::Context;

const LOGIN_TIMEOUT: Duration = Duration::from_secs(5);
const ACLS_AT_ONCE: usize = 1000;

/// One principal in one cluster.
pub(super) struct Brokers<'a> {
    admin: Admin,
    principal: &'a Principal,
}

/// A test login with the newest password, the only way to check that a broker has it.
pub(super) struct Trial {
    pub(super) security: ClientSecurity,
    /// Port of the password listener on every broker, unless it is the operator's listener.
    pub(super) port: Option<u16>,
}

impl<'a> Brokers<'a> {
    pub(super) async fn of(
        ctx: &Context,
        cluster: &Cluster,
        principal: &'a Principal,
    ) -> Result<Self, KafkaFailure> {
        let (namespace, name) = (cluster.namespace().unwrap_or_default(), cluster.name_any());
        let address = ctx.kafka.prepare(&ctx.client, &namespace, &name).await?;
        Ok(Self::at(ctx, &address, principal))
    }

    /// Uses the client that has been prepared for `address`.
    pub(super) fn at(ctx: &Context, address: &str, principal: &'a Principal) -> Self {
        Self { admin: ctx.kafka.admin(address), principal }
    }

    pub(super) async fn partitions(&self, prefix: &str) -> Result<i32, KafkaFailure> {
        kafka::partitions(&self.admin, prefix).await
    }

    /// An external cluster may have no authorizer, and then has no ACLs.
    async fn acls_at(&self, broker: i32) -> Result<Vec<Acl>, ClientError> {
        match self.admin.describe_acls_at(broker, &AclFilter::of_principal(self.principal)).await {
            Err(ClientError::Api(error)) if error.code == ErrorCode::SECURITY_DISABLED => {
                Ok(Vec::new())
            }
            result => result,
        }
    }

    pub(super) async fn look(&self, trial: Option<&Trial>) -> Result<Seen, KafkaFailure> {
        let (newest, previous) = (self.name(Slot::Newest), self.name(Slot::Previous));
        let names = [newest.as_str(), &previous];
        let (cluster, credentials, quotas) = tokio::try_join!(
            within(self.admin.describe_cluster()),
            within(self.admin.describe_scram_credentials(&names)),
            within(self.admin.user_quotas(&newest)),
        )?;
        let mut seen = Seen { quotas, ..Seen::default() };
        for (name, hashes) in credentials {
            let slot = if name == newest { Slot::Newest } else { Slot::Previous };
            seen.credentials.extend(hashes.into_keys().map(|hash| (slot, hash)));
        }
        let ask = |broker: &Node| within(self.acls_at(broker.id));
        let answers = join_all(cluster.brokers.iter().map(ask)).await;
        for (broker, answer) in cluster.brokers.iter().zip(answers) {
            match answer {
                Ok(acls) => seen.acls.push(BTreeSet::from_iter(acls)),
                Err(KafkaFailure::Later(why)) => seen.silent = Some(silent(broker, &why)),
                Err(refused) => return Err(refused),
            }
        }
        if seen.acls.is_empty() {
            return Err(KafkaFailure::Later(seen.silent.unwrap_or_else(|| "none runs".to_owned())));
        }
        if let Some(trial) = trial.filter(|_| seen.has(Slot::Newest)) {
            let logins = join_all(cluster.brokers.iter().map(|broker| trial.at(broker))).await;
            let mut accepted = Vec::new();
            for (broker, login) in cluster.brokers.iter().zip(logins) {
                match login {
                    Ok(is_accepted) => accepted.push(is_accepted),
                    Err(KafkaFailure::Later(why)) => seen.silent = Some(silent(broker, &why)),
                    Err(refused) => return Err(refused),
                }
            }
            seen.accepts_password = accepted.contains(&true) && !accepted.contains(&false);
        }
        Ok(seen)
    }

    pub(super) async fn topics(&self) -> Result<BTreeSet<String>, KafkaFailure> {
        Ok(within(self.admin.list_topics()).await?.into_iter().map(|topic| topic.name).collect())
    }

    /// Both credentials of a user must have the same `salt`.
    pub(super) async fn change(
        &self,
        change: &Change<'_>,
        salt: &[u8],
    ) -> Result<(), KafkaFailure> {
        let admin = &self.admin;
        match change {
            Change::CreateAcls(acls) => {
                // The brokers create the valid ACLs of a request, so continue after a rejection.
                let mut result = Ok(());
                for acls in acls.chunks(ACLS_AT_ONCE) {
                    match within(admin.create_acls(acls)).await {
                        Err(rejected @ KafkaFailure::Refused(_)) => result = Err(rejected),
                        other => other?,
                    }
                }
                result
            }
            Change::DeleteAcls(acls) => {
                for acls in acls.chunks(ACLS_AT_ONCE) {
                    let filters: Vec<_> = acls.iter().map(AclFilter::exactly).collect();
                    within(admin.delete_acls(&filters)).await?;
                }
                Ok(())
            }
            Change::SetQuotas(values) => {
                within(admin.set_user_quotas(self.principal.name(), values)).await
            }
            Change::SetPassword(slot, hash, password) => {
                let (name, iterations) = (self.name(*slot), DEFAULT_ITERATIONS);
                within(admin.upsert_scram_credential(&name, *hash, iterations, salt, password))
                    .await
            }
            Change::DeletePassword(slot, hash) => {
                within(admin.delete_scram_credential(&self.name(*slot), *hash)).await
            }
        }
    }

    fn name(&self, slot: Slot) -> String {
        let end = if slot == Slot::Previous { PREVIOUS } else { "" };
        format!("{}{end}", self.principal.name())
    }
}

impl Trial {
    /// Returns whether the broker accepts the password, or why the check failed.
    async fn at(&self, broker: &Node) -> Result<bool, KafkaFailure> {
        let port = self.port.or(u16::try_from(broker.port).ok()).unwrap_or_default();
        let login = async {
            let tcp = TcpStream::connect((broker.host.as_str(), port)).await;
            match self
                .security
                .secure(tcp.map_err(|error| KafkaFailure::Later(error.to_string()))?, &broker.host)
                .await
            {
                Ok(_) => Ok(true),
                Err(ConnectError::Login {
                    code: ErrorCode::UNSUPPORTED_SASL_MECHANISM, ..
                }) => {
                    let text = "the listener does not offer this spec.authentication.type";
                    Err(KafkaFailure::Refused(text.to_owned()))
                }
                Err(ConnectError::Login { .. }) => Ok(false),
                Err(error) => Err(KafkaFailure::Later(error.to_string())),
            }
        };
        let answer = tokio::time::timeout(LOGIN_TIMEOUT, login).await;
        answer.unwrap_or_else(|_| Err(KafkaFailure::Later("a login takes too long".to_owned())))
    }
}

fn silent(broker: &Node, why: &str) -> String {
    format!("broker {}: {why}", broker.id)
}
