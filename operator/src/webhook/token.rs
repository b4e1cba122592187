//! Authenticates the API server by a token in the webhook's path, because it sends no credentials.
//!
//! The token is a hash of the serving key, so replicas share it and it changes on renewal.

use axum::http::Uri;
use ring::digest::{SHA256, digest};

use crate::pki::{Material, Serving};

/// The message for a caller without the token.
pub(super) const MISSING: &str = "the request lacks the webhook's current token; retry if the operator was just upgraded or renewed its certificate";

/// Returns the token, which is a DNS label as Kubernetes requires of the path's segments.
pub(super) fn of(material: &Material) -> String {
    let hash = digest(&SHA256, material.key.as_bytes());
    let bits =
        hash.as_ref().iter().take(16).fold(0_u128, |bits, &byte| (bits << 8) | u128::from(byte));
    format!("{bits:032x}")
}

/// Returns whether the path ends with the current token.
pub(super) fn is_in(uri: &Uri, serving: &Serving) -> bool {
    // Compare hashes, so that the response time reveals nothing about the token.
    let hash = |token: &str| digest(&SHA256, token.as_bytes()).as_ref().to_vec();
    let provided = uri.path().rsplit('/').next().unwrap_or_default();
    serving.material().is_some_and(|material| hash(&of(&material)) == hash(provided))
}
