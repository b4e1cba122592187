//! The User that workers of a protected cluster log in as. It has their name, belongs to their object, and has a certificate.
//!
//! [`Found`] decides whether they log in, [`Login`] is what their pods get for it, and [`apply`] keeps the User.

mod account;
mod held_back;
mod kind;
mod pods;

use crds::cluster::resource::Cluster;
use crds::cluster::security::SecurityMode;
use crds::user::resource::User;
use k8s_openapi::api::apps::v1::StatefulSet;

pub(crate) use self::account::{Step, apply, has_rights, rights_of};
pub(crate) use self::kind::Kind;
pub(super) use self::pods::is_still_needed;
pub(crate) use self::pods::{Login, VOLUME, public_url, too_old};
use super::validate::{MTLS_LISTENER, security_of, stays_open};
use crate::api::{self, ApiFailure};
use crate::context::Context;

/// What is there.
#[derive(Debug, Default)]
pub(crate) struct Found {
    /// Name of the User and of its Secret.
    name: String,
    cluster: Option<Cluster>,
    /// The User of that name, whoever owns it.
    pub(crate) user: Option<User>,
}

impl Found {
    pub(crate) async fn read(
        ctx: &Context,
        kind: Kind,
        namespace: &str,
        owner: &str,
        cluster: &str,
    ) -> Result<Self, ApiFailure> {
        let name = kind.user_name(owner);
        let (cluster, user) = tokio::try_join!(
            api::get(&ctx.client, namespace, cluster),
            api::get(&ctx.client, namespace, &name),
        )?;
        Ok(Self { name, cluster, user })
    }

    /// How the workers of this StatefulSet are to log in; `None` if they are to connect without. They follow the Cluster's status.
    pub(crate) fn login(&self, set: Option<&StatefulSet>) -> Option<Login> {
        let cluster = self.cluster.as_ref()?;
        let Some(security) = security_of(cluster) else {
            // A Cluster that was made anew has no status yet.
            return set.and_then(Login::of).filter(|_| !stays_open(cluster));
        };
        let listener = security.listeners.iter().find(|listener| listener.name == MTLS_LISTENER);
        let is_optional = security.mode == SecurityMode::Optional;
        let login =
            listener.map(|listener| Login::new(&self.name, &listener.bootstrap, is_optional));
        login.or_else(|| set.and_then(Login::of))
    }

    /// The StatefulSet whose default image the workers keep. Those that begin to log in restart anyway, and an earlier image may know
    /// no TLS: they get the operator's.
    pub(crate) fn image_source<'a>(&self, set: Option<&'a StatefulSet>) -> Option<&'a StatefulSet> {
        set.filter(|set| self.login(Some(set)).is_none() || Login::of(set).is_some())
    }

    /// A client with the operator's certificate, if some of the workers may ask for it.
    pub(crate) async fn https(&self, ctx: &Context) -> Result<Option<reqwest::Client>, ApiFailure> {
        match (&self.cluster, self.user.as_ref().and_then(Kind::of_user)) {
            (Some(cluster), Some(_)) => ctx.https(cluster).await,
            _ => Ok(None),
        }
    }
}
