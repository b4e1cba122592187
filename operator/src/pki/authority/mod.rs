//! The certificate authority of one cluster. It signs the certificates of brokers, workers, Users
//! and the operator.
//!
//! [`signer`] issues certificates, [`info`] parses them, [`secret`] persists the CA in a Secret
//! that no pod mounts, and [`rotation`] renews or replaces it.

mod info;
mod key;
mod rotation;
mod secret;
mod signer;

use k8s_openapi::jiff::Timestamp;

pub(crate) use self::info::CertificateInfo;
pub(crate) use self::rotation::{Progress, Requests};
pub(crate) use self::secret::{secret_name, secret_text};
pub(crate) use self::signer::{IssueError, Signer};
use crate::kubernetes::labels::{HOLDER_CLUSTER, HOLDER_NAMESPACE, Map};

/// Key of the trusted certificates in a Secret or a ConfigMap.
pub(crate) const TRUSTED_KEY: &str = "ca.crt";
/// Key of the certificate in a Secret.
pub(crate) const CERTIFICATE_KEY: &str = "tls.crt";
/// Key of the private key in a Secret.
pub(crate) const PRIVATE_KEY: &str = "tls.key";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Subject {
    /// The name of its principal.
    pub(crate) common_name: String,
    /// Subject alternative names. Empty for a client-only certificate.
    pub(crate) server_names: Vec<String>,
}

/// A certificate and its key.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Issued {
    pub(crate) certificate_pem: String,
    /// PKCS#8.
    pub(crate) key_pem: String,
}

impl std::fmt::Debug for Issued {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Issued").finish_non_exhaustive()
    }
}

/// The active CA, and the additional CA trusted during a replacement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Authority {
    signer: Signer,
    phase: Phase,
    /// When the current phase was first verified.
    verified_at: Option<Timestamp>,
    /// The last handled annotation values.
    renewed_for: Option<String>,
    replaced_for: Option<String>,
    /// Whether the signer is user-provided, and therefore not renewed by the operator.
    is_provided: bool,
    /// Whether the signer in [`Phase::Trusting`] is user-provided.
    is_next_provided: bool,
    trusted_pem: String,
}

/// The phase of a CA replacement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// No replacement is in progress.
    Stable,
    /// The new CA is being distributed, but does not sign yet.
    Trusting(Signer),
    /// Certificates are being reissued. This old CA certificate is still trusted.
    Issuing(String),
}

impl Phase {
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Stable => "Stable",
            Self::Trusting(_) => "Trusting",
            Self::Issuing(_) => "Issuing",
        }
    }
}

impl Authority {
    /// Returns the current trust bundle.
    pub(crate) fn trusted_pem(&self) -> &str {
        &self.trusted_pem
    }

    /// Generates a key and issues a certificate for it.
    pub(crate) fn issue(&self, subject: &Subject, now: Timestamp) -> Result<Issued, IssueError> {
        self.signer.issue(subject, now)
    }

    /// Returns `false` if a certificate is near expiry, from another CA, or has different names.
    pub(crate) fn is_current(
        &self,
        certificate_pem: &str,
        subject: &Subject,
        now: Timestamp,
    ) -> bool {
        let Some(info) = CertificateInfo::read(certificate_pem) else { return false };
        let issuer = self.signer.info();
        // Certificates cannot outlive their CA, so reissuing would not extend this one.
        let is_long_lived = !info.is_due(now) || info.not_after >= issuer.not_after;
        is_long_lived
            && info.not_before >= issuer.not_before
            && info.is_for(subject)
            && self.signer.has_signed(certificate_pem)
    }

    pub(crate) fn signer(&self) -> &Signer {
        &self.signer
    }

    pub(crate) fn phase(&self) -> &Phase {
        &self.phase
    }

    fn with_phase(self, signer: Signer, phase: Phase) -> Self {
        let other = match &phase {
            Phase::Stable => "",
            Phase::Trusting(next) => next.certificate_pem(),
            Phase::Issuing(previous) => previous,
        };
        let trusted_pem = format!("{}{other}", signer.certificate_pem());
        Self { signer, phase, trusted_pem, verified_at: None, is_next_provided: false, ..self }
    }

    /// An authority that is not being replaced.
    fn of(signer: Signer) -> Self {
        Self {
            trusted_pem: signer.certificate_pem().to_owned(),
            signer,
            phase: Phase::Stable,
            verified_at: None,
            renewed_for: None,
            replaced_for: None,
            is_provided: false,
            is_next_provided: false,
        }
    }
}

/// The labels of every Secret that holds a cluster's `ca.crt`. A replacement of the authority waits
/// for all of them.
pub(crate) fn holder_labels(namespace: &str, cluster_name: &str) -> Map {
    Map::from([
        (HOLDER_CLUSTER.to_owned(), cluster_name.to_owned()),
        (HOLDER_NAMESPACE.to_owned(), namespace.to_owned()),
    ])
}

#[cfg(test)]
mod tests;
