//! The listener that verifies the tokens of the console's or the SQL endpoint's users. No I/O.

use crds::cluster::listener::{ListenerType, OAuth};
use crds::cluster::resource::ClusterSpec;
use crds::cluster::security::{ListenerAuthentication, SecurityStatus};

#[derive(Clone, Copy, Debug)]
pub(crate) struct TokenListener<'a> {
    pub(crate) name: &'a str,
    pub(crate) oauth: &'a OAuth,
}

impl<'a> TokenListener<'a> {
    pub(crate) fn of_console(spec: &'a ClusterSpec) -> Option<Self> {
        Self::find(spec, &spec.console.as_ref()?.single_sign_on.as_ref()?.listener)
    }

    pub(crate) fn of_sql_endpoint(spec: &'a ClusterSpec) -> Option<Self> {
        Self::find(spec, spec.sql.as_ref()?.token_listener.as_ref()?)
    }

    /// Returns the listener with this name, if the operator's pods can reach and trust it.
    fn find(spec: &'a ClusterSpec, name: &'a str) -> Option<Self> {
        let listener = spec.listeners.iter().find(|listener| listener.name == name)?;
        let is_usable = matches!(listener.type_, ListenerType::Internal | ListenerType::ClusterIp)
            && listener.has_tls()
            && listener.certificate_secret.is_none();
        is_usable.then_some(Self { name, oauth: listener.oauth.as_ref()? })
    }

    /// Returns the listener's address once the status reports it.
    pub(crate) fn bootstrap(self, status: &SecurityStatus) -> Option<&str> {
        let listener = status.listeners.iter().find(|listener| listener.name == self.name)?;
        (listener.authentication == ListenerAuthentication::Oauth)
            .then_some(listener.bootstrap.as_str())
    }

    pub(crate) fn user_claim(self) -> &'a str {
        self.oauth.user_claim.as_deref().unwrap_or("sub")
    }
}
