//! The Secret that stores a CA. No pod mounts it, and it has no owner, so it is retained like the
//! volumes.

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::jiff::Timestamp;
use kube::Client;

use super::{Authority, CERTIFICATE_KEY, CertificateInfo, Phase, Signer, TRUSTED_KEY};
use crate::kubernetes::{KubeError, api};

const CERTIFICATE: &str = "authority.crt";
const KEY: &str = "authority.key";
const NEXT_CERTIFICATE: &str = "next.crt";
const NEXT_KEY: &str = "next.key";
const PREVIOUS_CERTIFICATE: &str = "previous.crt";
const VERIFIED_AT: &str = "verifiedAt";
const RENEWED_FOR: &str = "renewedFor";
const REPLACED_FOR: &str = "replacedFor";
const PROVIDED: &str = "given";
const NEXT_PROVIDED: &str = "nextGiven";

pub(crate) fn secret_name(cluster: &str) -> String {
    format!("{cluster}-authority-key")
}

/// The value of a key of any Secret.
pub(crate) fn secret_text<'a>(secret: &'a Secret, key: &str) -> Option<&'a str> {
    std::str::from_utf8(&secret.data.as_ref()?.get(key)?.0).ok()
}

impl Authority {
    /// The authority of a cluster, if it has one.
    pub(crate) async fn load(
        client: &Client,
        namespace: &str,
        cluster_name: &str,
    ) -> Result<Option<Self>, KubeError> {
        let secret = api::get::<Secret>(client, namespace, &secret_name(cluster_name)).await?;
        Ok(secret.as_ref().and_then(Self::of_secret))
    }

    /// Parses a Secret built by [`Self::secret`]. Returns `None` if it is invalid.
    pub(crate) fn of_secret(secret: &Secret) -> Option<Self> {
        let text = |key| secret_text(secret, key);
        let signer = |certificate, key| Signer::read(text(certificate)?, text(key)?).ok();
        let phase = match (text(NEXT_CERTIFICATE), text(PREVIOUS_CERTIFICATE)) {
            (Some(_), _) => Phase::Trusting(signer(NEXT_CERTIFICATE, NEXT_KEY)?),
            (None, Some(previous)) => Phase::Issuing(previous.to_owned()),
            (None, None) => Phase::Stable,
        };
        let signer = signer(CERTIFICATE, KEY)?;
        Some(Self {
            verified_at: text(VERIFIED_AT).and_then(|at| at.parse().ok()),
            renewed_for: text(RENEWED_FOR).map(str::to_owned),
            replaced_for: text(REPLACED_FOR).map(str::to_owned),
            is_provided: text(PROVIDED).is_some(),
            is_next_provided: text(NEXT_PROVIDED).is_some(),
            ..Self::of(signer.clone()).with_phase(signer, phase)
        })
    }

    /// Returns whether the brokers' Secret is consistent with this CA. It is not if one of the two
    /// was restored from before a replacement.
    pub(crate) fn matches(&self, keystore: &Secret) -> bool {
        let certificate = secret_text(keystore, CERTIFICATE_KEY).unwrap_or_default();
        let trusted = secret_text(keystore, TRUSTED_KEY).unwrap_or_default();
        let is_usable = CertificateInfo::read(certificate)
            .is_some_and(|info| info.not_after > Timestamp::now());
        match &self.phase {
            _ if !is_usable => true,
            Phase::Issuing(previous) => trusted.contains(previous.trim()),
            Phase::Stable | Phase::Trusting(_) => self.signer.has_signed(certificate),
        }
    }

    pub(crate) fn secret(&self, metadata: ObjectMeta) -> Secret {
        let (next, previous) = match &self.phase {
            Phase::Stable => (None, None),
            Phase::Trusting(next) => (Some(next), None),
            Phase::Issuing(previous) => (None, Some(previous.as_str())),
        };
        let verified_at = self.verified_at.map(|at| at.to_string());
        let all = [
            (CERTIFICATE, Some(self.signer.certificate_pem())),
            (KEY, Some(self.signer.key_pem())),
            (NEXT_CERTIFICATE, next.map(Signer::certificate_pem)),
            (NEXT_KEY, next.map(Signer::key_pem)),
            (PREVIOUS_CERTIFICATE, previous),
            (VERIFIED_AT, verified_at.as_deref()),
            (RENEWED_FOR, self.renewed_for.as_deref()),
            (REPLACED_FOR, self.replaced_for.as_deref()),
            (PROVIDED, self.is_provided.then_some("true")),
            (NEXT_PROVIDED, self.is_next_provided.then_some("true")),
        ];
        let entry = |(key, value): (&str, Option<&str>)| {
            Some((key.to_owned(), ByteString(value?.as_bytes().to_vec())))
        };
        let data = all.into_iter().filter_map(entry).collect();
        Secret { metadata, data: Some(data), ..Default::default() }
    }
}
