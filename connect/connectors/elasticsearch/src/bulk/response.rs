//! Parsing and classification of bulk responses.

use std::fmt;

use serde::Deserialize;

use super::item::ItemResponse;

/// Length limit of a reason, which may quote a whole document.
const MAX_REASON_BYTES: usize = 400;

#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) body: Vec<u8>,
}

/// An error object in a response.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct Cause {
    #[serde(rename = "type", default)]
    pub(crate) type_: String,
    pub(super) reason: Option<String>,
    /// For a data stream, the backing index.
    pub(crate) index: Option<String>,
    pub(super) caused_by: Option<Box<Cause>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Index,
    Create,
    Update,
    Delete,
}

/// Outcome of a bulk request.
#[derive(Debug)]
pub(crate) enum Outcome {
    /// Per-item results in request order.
    Items(Vec<ItemResponse>),
    /// No record is at fault, and any may have been written.
    Failed(String),
    /// Nothing was written. A smaller request may succeed later.
    Overloaded(String),
    TooLarge(String),
    /// The server cannot parse the request, and has written nothing. Only an upsert can be at
    /// fault.
    Invalid(String),
}

impl Response {
    /// Returns the server's error, or `None` for a proxy's error page.
    pub(crate) fn cause(&self) -> Option<Cause> {
        #[derive(Deserialize)]
        struct Failure {
            error: Cause,
        }
        serde_json::from_slice(&self.body).ok().map(|failure: Failure| failure.error)
    }

    /// Classifies the response to a bulk request of `records` records.
    pub(crate) fn outcome(&self, records: usize) -> Outcome {
        match self.status {
            200 => match self.items() {
                Some(items) if items.len() == records => Outcome::Items(items),
                _ => Outcome::Failed("the response is not a bulk response".to_owned()),
            },
            413 => Outcome::TooLarge(self.to_string()),
            429 => Outcome::Overloaded(self.to_string()),
            400 => match self.cause().filter(|cause| cause.type_.contains("pars")) {
                Some(cause) => Outcome::Invalid(cause.summary(self.status)),
                None => Outcome::Failed(self.to_string()),
            },
            _ => Outcome::Failed(self.to_string()),
        }
    }

    fn items(&self) -> Option<Vec<ItemResponse>> {
        #[derive(Deserialize)]
        struct Item {
            #[serde(alias = "create", alias = "update", alias = "delete")]
            index: ItemResponse,
        }
        #[derive(Deserialize)]
        struct Bulk {
            items: Vec<Item>,
        }
        let bulk: Bulk = serde_json::from_slice(&self.body).ok()?;
        Some(bulk.items.into_iter().map(|item| item.index).collect())
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.type_)?;
        let causes = [Some(self), self.caused_by.as_deref()].into_iter().flatten();
        causes.filter_map(|cause| cause.reason.as_deref()).try_for_each(|reason| {
            let truncated = &reason[..reason.floor_char_boundary(MAX_REASON_BYTES)];
            write!(f, ": {}", truncated.replace(char::is_control, " "))
        })
    }
}

pub(super) fn describe(
    f: &mut fmt::Formatter<'_>,
    status: u16,
    cause: Option<&Cause>,
) -> fmt::Result {
    write!(f, "the server returned {status}")?;
    match (status, cause) {
        // The reason may quote the credentials.
        (401, _) => f.write_str(": it does not accept the user, the password or the API key"),
        (_, Some(cause)) => write!(f, ": {cause}"),
        (_, None) => Ok(()),
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        describe(f, self.status, self.cause().as_ref())
    }
}
