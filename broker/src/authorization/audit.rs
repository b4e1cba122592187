//! The `audit` log target, which records denials and allowed changes.

use std::fmt::Display;

use parking_lot::Mutex;
use protocol::ApiKey;
use security::acl::{Operation, ResourceType};

use crate::session::Identity;

/// Rate limit for logged denials, so that retrying clients cannot fill the disk.
const DENIALS_PER_SECOND: u32 = 20;
/// Maximum characters of client-supplied text to log.
const MAX_CHARACTERS: usize = 2_048;

/// Limits how many denials are logged.
#[derive(Debug, Default)]
pub(crate) struct Denials(Mutex<Window>);

#[derive(Debug, Default)]
struct Window {
    second: u64,
    logged: u32,
    suppressed: u64,
}

impl Denials {
    /// If this denial may be logged, returns the number suppressed since the last one.
    pub(crate) fn admit(&self, now_ms: u64) -> Option<u64> {
        let mut window = self.0.lock();
        if now_ms / 1_000 > window.second {
            (window.second, window.logged) = (now_ms / 1_000, 0);
        }
        if window.logged == DENIALS_PER_SECOND {
            window.suppressed += 1;
            return None;
        }
        window.logged += 1;
        Some(std::mem::take(&mut window.suppressed))
    }
}

pub(crate) fn denied(
    identity: &Identity,
    api: ApiKey,
    operation: Operation,
    (resource_type, name): (ResourceType, &str),
    suppressed: u64,
) {
    tracing::info!(
        target: "audit", principal = %escaped(&identity.principal), address = %identity.peer.ip(), api = api.name(),
        ?operation, resource = %escaped(format_args!("{resource_type:?}:{name}")), left_out = Some(suppressed).filter(|count| *count > 0),
        "denied"
    );
}

pub(crate) fn allowed(identity: &Identity, api: ApiKey, resource: impl Display) {
    tracing::info!(
        target: "audit", principal = %escaped(&identity.principal), address = %identity.peer.ip(), api = api.name(),
        resource = %escaped(&resource), "allowed"
    );
}

/// Quotes and escapes `text` to prevent log injection.
fn escaped(text: impl Display) -> String {
    let shortened: String = text.to_string().chars().take(MAX_CHARACTERS).collect();
    format!("{shortened:?}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn denials_beyond_the_rate_are_counted_in_the_next_entry() {
        let denials = Denials::default();
        assert_eq!((0..25).filter_map(|ms| denials.admit(ms)).count(), 20);
        assert_eq!((denials.admit(1_000), denials.admit(1_001)), (Some(5), Some(0)));
    }

    #[test]
    fn escapes_names() {
        assert_eq!(escaped("a\" api=b\n\u{1b}"), r#""a\" api=b\n\u{1b}""#);
        assert_eq!(escaped("a".repeat(5_000)).len(), MAX_CHARACTERS + 2);
    }
}
