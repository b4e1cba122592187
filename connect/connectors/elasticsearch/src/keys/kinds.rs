//! The kinds of keys.

pub(super) use connect_api::config::keys::{flag, number, optional, text};

pub(super) const UNSUPPORTED_AUTH: &str = "use a password, an API key or a certificate.";

/// Defines an unsupported key. Values that enable it are rejected with the given alternative.
///
/// This is a macro because a validator cannot capture variables.
macro_rules! missing {
    ($name:literal, $type:expr, $instead:expr $(,)?) => {{
        use connect_api::config::{ConfigKey, Importance, Validator};
        let reject = |text: &str| match text.to_ascii_lowercase().as_str() {
            "" | "none" | "false" => Ok(()),
            _ => Err(format!("This key is not supported; {}", $instead)),
        };
        ConfigKey::optional($name, $type)
            .doc(Importance::Low, format!("Missing: {}", $instead))
            .check(Validator::Custom(reject))
    }};
}
pub(super) use missing;
