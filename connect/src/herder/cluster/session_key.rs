//! The key with which workers sign their requests to each other (KIP-507). The leader writes it to
//! the config topic, as `session-key`:
//! `{"key":"<base64>","algorithm":"HmacSHA256","creation-timestamp":ms}`.

use std::sync::Arc;

use axum::http::HeaderMap;
use connect_group::session_key::{KeyInUse, KeyPolicy};
use parking_lot::Mutex;
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};
use serde_json::{Value as Json, json};

use crate::api::base64;
use crate::herder::HerderError;
use crate::kafka::LogRecord;

const RECORD_KEY: &str = "session-key";
const ALGORITHM: &str = "HmacSHA256";
const KEY_BYTES: usize = 32;
const SIGNATURE_HEADER: &str = "x-connect-authorization";
const ALGORITHM_HEADER: &str = "x-connect-request-signature-algorithm";

/// `Debug` of the key shows only its algorithm.
#[derive(Debug)]
struct SessionKey {
    key: hmac::Key,
    created_ms: i64,
}

#[derive(Debug)]
pub(crate) struct Signature {
    algorithm: String,
    base64: String,
}

impl Signature {
    pub(crate) fn from_headers(headers: &HeaderMap) -> Option<Signature> {
        let header = |name| Some(headers.get(name)?.to_str().ok()?.to_owned());
        Some(Signature { algorithm: header(ALGORITHM_HEADER)?, base64: header(SIGNATURE_HEADER)? })
    }

    pub(super) fn into_headers(self) -> [(&'static str, String); 2] {
        [(ALGORITHM_HEADER, self.algorithm), (SIGNATURE_HEADER, self.base64)]
    }
}

/// The latest key in the config topic. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct SessionKeys(Arc<Mutex<Option<SessionKey>>>);

impl SessionKeys {
    /// Applies a config topic record. Returns `false` if it is not a session key.
    pub(crate) fn apply(&self, record: &LogRecord) -> bool {
        if record.key.as_deref() != Some(RECORD_KEY.as_bytes()) {
            return false;
        }
        match record.value.as_deref().and_then(parse) {
            Some(key) => *self.0.lock() = Some(key),
            None => tracing::warn!("skipping a session key that is not in Kafka's format"),
        }
        true
    }

    pub(crate) fn exists(&self) -> bool {
        self.0.lock().is_some()
    }

    /// Returns a new key record if the key is missing or older than `ttl_ms`. 0 disables expiry.
    pub(super) fn rotation_record(
        &self,
        now_ms: i64,
        ttl_ms: u64,
    ) -> Option<(String, Option<String>)> {
        let policy = KeyPolicy { algorithm: ALGORITHM.to_owned(), size_bits: None, ttl_ms };
        let created_ms = self.0.lock().as_ref().map(|key| key.created_ms);
        let in_use =
            |created_ms| KeyInUse { algorithm: ALGORITHM, size_bits: KEY_BYTES * 8, created_ms };
        if policy.rotate_in_ms(created_ms.map(in_use), now_ms) != Some(0) {
            return None;
        }
        let mut key = [0; KEY_BYTES];
        SystemRandom::new().fill(&mut key).ok()?;
        let key = base64::encode(&key);
        let value = json!({ "key": key, "algorithm": ALGORITHM, "creation-timestamp": now_ms });
        Some((RECORD_KEY.to_owned(), Some(value.to_string())))
    }

    pub(super) fn sign(&self, body: &[u8]) -> Option<Signature> {
        let tag = hmac::sign(&self.0.lock().as_ref()?.key, body);
        Some(Signature { algorithm: ALGORITHM.to_owned(), base64: base64::encode(tag.as_ref()) })
    }

    pub(crate) fn verify(
        &self,
        body: &[u8],
        signature: Option<&Signature>,
    ) -> Result<(), HerderError> {
        let Some(signature) = signature else {
            let reason = "This request is for workers of the group, and has no signature";
            return Err(HerderError::BadRequest(reason.to_owned()));
        };
        if signature.algorithm != ALGORITHM {
            return Err(HerderError::BadRequest(format!(
                "Unsupported signature algorithm; set inter.worker.signature.algorithm to {ALGORITHM}"
            )));
        }
        let current = self.0.lock();
        let tag = base64::decode(&signature.base64).unwrap_or_default();
        if current.as_ref().is_some_and(|current| hmac::verify(&current.key, body, &tag).is_ok()) {
            return Ok(());
        }
        Err(HerderError::Forbidden("The request is not signed with the session key".to_owned()))
    }
}

fn parse(value: &[u8]) -> Option<SessionKey> {
    let json: Json = serde_json::from_slice(value).ok()?;
    let key = hmac::Key::new(hmac::HMAC_SHA256, &base64::decode(json.get("key")?.as_str()?)?);
    Some(SessionKey { key, created_ms: json.get("creation-timestamp")?.as_i64()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn apply(keys: &SessionKeys, (key, value): (String, Option<String>)) {
        assert!(keys.apply(&LogRecord { key: Some(key.into()), value: value.map(Into::into) }));
    }

    #[test]
    fn signature_is_valid_for_its_body_until_key_rotation() {
        let keys = SessionKeys::default();
        assert!(keys.sign(b"[]").is_none());
        apply(&keys, keys.rotation_record(1000, 60).unwrap());
        let signature = keys.sign(b"[]");
        keys.verify(b"[]", signature.as_ref()).unwrap();
        assert!(matches!(keys.verify(b"[{}]", signature.as_ref()), Err(HerderError::Forbidden(_))));
        assert!(matches!(keys.verify(b"[]", None), Err(HerderError::BadRequest(_))));
        assert_eq!((keys.rotation_record(1059, 60), keys.rotation_record(9999, 0)), (None, None));
        apply(&keys, keys.rotation_record(1060, 60).unwrap());
        assert!(keys.verify(b"[]", signature.as_ref()).is_err());
    }
}
