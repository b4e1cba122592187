//! Maps store errors to Connect errors.

use connect_api::ConnectError;
use object_store::Error;

const MAX_CHARS: usize = 600;

pub(crate) type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// Returns whether the object is in an S3 Glacier class or Azure's archive tier.
pub fn is_archived(error: &Error) -> bool {
    let text = error.to_string();
    ["<Code>InvalidObjectState<", "<Code>BlobArchived<"].iter().any(|code| text.contains(code))
}

/// `what` follows "cannot". All error responses are retriable, since a missing permission or bucket
/// can be added while the task waits.
pub fn failure(what: &str, error: &Error) -> ConnectError {
    let message = format!("cannot {what}: {}", describe(error));
    match error {
        Error::InvalidPath { .. } | Error::NotSupported { .. } | Error::NotImplemented { .. } => {
            ConnectError::Fatal(message)
        }
        _ => ConnectError::Retriable(message),
    }
}

/// Keeps only the response's error code. The rest may echo headers that contain credentials.
pub(crate) fn describe(error: &Error) -> String {
    let message = error.to_string();
    let mut text: String =
        message.chars().take_while(|c| !"<{".contains(*c)).take(MAX_CHARS).collect();
    let code = message.split_once("<Code>").map_or_default(|(_, rest)| rest);
    text.extend(code.chars().take_while(char::is_ascii_alphanumeric).take(MAX_CHARS));
    let causes = std::iter::successors(std::error::Error::source(error), |cause| cause.source());
    if let Some(cause) = causes.filter_map(|cause| cause.downcast_ref::<std::io::Error>()).last() {
        text += &format!(" ({cause})");
    }
    text
}
