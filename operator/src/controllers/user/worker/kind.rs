//! Worker kinds and their server names.

use crds::user::resource::User;
use kube::ResourceExt as _;

use crate::controllers::user::cluster_namespace;
use crate::kubernetes::ownership::owner_of;
use crate::names;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Connect,
    StreamsApp,
    SchemaRegistry,
    /// Owned by a Cluster.
    RestProxy,
    /// Owned by a Cluster.
    Canary,
}

impl Kind {
    /// Returns whether a User with this name may be that of workers.
    pub(crate) fn may_own(user: &str) -> bool {
        let all =
            [Self::Connect, Self::StreamsApp, Self::SchemaRegistry, Self::RestProxy, Self::Canary];
        all.into_iter().any(|kind| user.ends_with(&kind.user_name("")))
    }

    /// The kind and name of the object whose workers log in as this User.
    pub(crate) fn of_user(user: &User) -> Option<(Self, &str)> {
        let (kind, owner) = owner_of(&user.metadata)?;
        let kind = match kind {
            "Connect" => Self::Connect,
            "StreamsApp" => Self::StreamsApp,
            "SchemaRegistry" => Self::SchemaRegistry,
            "Cluster" if user.name_any() == Self::Canary.user_name(owner) => Self::Canary,
            "Cluster" => Self::RestProxy,
            _ => return None,
        };
        let is_local = Some(cluster_namespace(user)) == user.namespace();
        (is_local && kind.user_name(owner) == user.name_any()).then_some((kind, owner))
    }

    /// Returns the User's name, which matches the StatefulSet's.
    pub(crate) fn user_name(self, owner: &str) -> String {
        match self {
            Self::Connect => names::connect::common(owner),
            Self::StreamsApp => names::streams_app::common(owner),
            Self::SchemaRegistry => names::schema_registry::common(owner),
            Self::RestProxy => names::rest_proxy::common(owner),
            Self::Canary => names::canary::common(owner),
        }
    }

    /// Returns the host names for the Service, the pods and `kubectl port-forward`. Not
    /// configurable.
    pub(crate) fn server_names(self, owner: &str, namespace: &str) -> Vec<String> {
        let common = self.user_name(owner);
        let (service, headless) = match self {
            Self::Connect => (common, names::connect::headless(owner)),
            Self::StreamsApp => (names::streams_app::query(owner), common),
            Self::SchemaRegistry => (common, names::schema_registry::headless(owner)),
            Self::RestProxy => (common, names::rest_proxy::headless(owner)),
            Self::Canary => return Vec::new(),
        };
        let mut names = vec![format!("{service}.{namespace}"), service.clone()];
        for name in [service, format!("*.{headless}")] {
            names.extend(
                ["", ".cluster.local"].map(|suffix| format!("{name}.{namespace}.svc{suffix}")),
            );
        }
        names.push("localhost".to_owned());
        names
    }
}
