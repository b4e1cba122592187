//! Interprets the client's errors.
//!
//! The client's error variants follow the HTTP status alone, so a missing bucket looks like a missing
//! object. Only its messages have the response's error code.

use std::error::Error as StdError;
use std::fmt;

use archive_api::store::StoreError;
use object_store::Error;
use object_store::client::HttpError;
use reqwest::StatusCode;
use url::Url;

use super::identity::IdentityError;
use crate::error::describe;

const MAX_CODE_CHARS: usize = 64;

/// A failed request, without the response's body, which may echo credentials. Repeated failures have
/// the same text, so that a status that shows one does not change with each retry.
#[derive(Debug)]
pub(super) enum Failure {
    Response { server: String, status: StatusCode, code: Option<String> },
    Redirect { server: String },
    Connection { server: String, cause: String },
    Other(String),
}

impl Failure {
    pub(super) fn is_missing_object(&self) -> bool {
        matches!(self.response(), Some((404, "NoSuchKey" | "BlobNotFound")))
    }

    pub(super) fn is_missing_bucket(&self) -> bool {
        matches!(self.response(), Some((404, "NoSuchBucket" | "ContainerNotFound")))
    }

    /// Returns whether a conditional write has found the key. S3's 409 only means that another write
    /// was in progress, which may have failed too.
    pub(super) fn is_existing_object(&self) -> bool {
        matches!(self.response(), Some((304 | 412, _) | (409, "BlobAlreadyExists")))
    }

    /// Returns whether a retention policy, a hold or a permission protects an existing object. S3's Object
    /// Lock adds a version or a delete marker instead.
    pub(super) fn is_locked_object(&self) -> bool {
        matches!(
            self.response(),
            Some(
                (
                    403,
                    "RetentionPolicyNotMet" | "ObjectUnderActiveHold" | "UnauthorizedBlobOverwrite"
                ) | (403 | 409, "ObjectLockedByBucketPolicy")
                    | (409, "BlobImmutableDueToPolicy" | "BlobImmutableDueToLegalHold")
            )
        )
    }

    /// Returns whether the object is in a storage class such as Glacier or Azure's archive tier.
    pub(super) fn is_cold_object(&self) -> bool {
        matches!(
            self.response(),
            Some((403, "InvalidObjectState") | (409, "BlobArchived" | "BlobBeingRehydrated"))
        )
    }

    pub(super) fn is_denied(&self) -> bool {
        matches!(self.response(), Some((403, "AccessDenied" | "")))
    }

    pub(super) fn is_throttled(&self) -> bool {
        matches!(self.response(), Some((429, _) | (503, "SlowDown" | "ServerBusy")))
    }

    pub(super) fn is_range_past_end(&self) -> bool {
        matches!(self.response(), Some((416, _)))
    }

    fn response(&self) -> Option<(u16, &str)> {
        let Self::Response { status, code, .. } = self else { return None };
        Some((status.as_u16(), code.as_deref().unwrap_or_default()))
    }
}

impl From<&Error> for Failure {
    fn from(error: &Error) -> Self {
        let causes = || std::iter::successors(error.source(), |&cause| cause.source());
        if let Some(error) = causes().find_map(|cause| cause.downcast_ref::<IdentityError>()) {
            return Self::Other(error.to_string());
        }
        let message = error.to_string();
        let server = server(&message);
        if let Some((_, response)) = message.split_once("non-2xx status code: ")
            && let Some(Ok(status)) = response.get(..3).map(str::parse)
        {
            return Self::Response { server, status, code: error_code(response) };
        }
        if message.contains("redirect without LOCATION") {
            return Self::Redirect { server };
        }
        match causes().skip_while(|cause| !cause.is::<HttpError>()).last() {
            Some(cause) => Self::Connection { server, cause: cause.to_string() },
            None => Self::Other(describe(error)),
        }
    }
}

impl From<Failure> for StoreError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure.to_string())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Response { server, status, code: None } => {
                write!(f, "{server} returned {status}")
            }
            Self::Response { server, status, code: Some(code) } => {
                write!(f, "{server} returned {status} ({code})")
            }
            Self::Redirect { server } => {
                write!(f, "{server} redirected the request; check the bucket's region")
            }
            Self::Connection { server, cause } => {
                write!(f, "a request to {server} failed: {cause}")
            }
            Self::Other(description) => f.write_str(description),
        }
    }
}

/// Returns the origin of the URL in `Error performing METHOD URL`.
fn server(message: &str) -> String {
    // The same words also introduce a step, as in `Error performing list request:`.
    let requests = message.split("Error performing ").skip(1);
    let mut urls = requests.filter_map(|request| Url::parse(request.split(' ').nth(1)?).ok());
    let url = urls.find(Url::has_host);
    url.map_or_else(|| "the server".to_owned(), |url| url.origin().ascii_serialization())
}

/// Returns the code of a store's XML error, or of an OAuth error.
fn error_code(body: &str) -> Option<String> {
    let (_, rest) = body.split_once("<Code>").or_else(|| body.split_once(r#""error":""#))?;
    let (code, _) = rest.split_once(['<', '"'])?;
    let is_name = code.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    (is_name && code.len() <= MAX_CODE_CHARS).then(|| code.to_owned())
}
