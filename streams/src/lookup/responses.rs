//! The responses that lookup steps can use for the current record.

use super::LookupError;
use super::backend::Outcome;
use crate::Value;
use crate::json::{self, JsonError};
use bytes::Bytes;
use indexmap::IndexMap;

/// Maximum size of a request's parameters, as JSON.
pub(super) const MAX_REQUEST_BYTES: usize = 1024 * 1024;
/// Maximum distinct requests for one input record, whose responses are in memory together.
const MAX_REQUESTS_PER_RECORD: usize = 10_000;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Request {
    /// Index into the topology's lookups.
    pub step: usize,
    /// A JSON object.
    pub params: Bytes,
}

/// A response in an app's test.
#[derive(Clone, Debug)]
pub(crate) struct Declared {
    pub step: usize,
    pub params: Value,
    pub outcome: Outcome,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ResponseError {
    #[error("its parameters: {0}")]
    Params(#[from] JsonError),
    #[error(transparent)]
    Failed(#[from] LookupError),
    #[error("the test has no response for the parameters {0}: add one to its `lookups`")]
    NotDeclared(Value),
    #[error("only a worker sends the requests of a lookup")]
    NotFetched,
    #[error(
        "one record needs more than {MAX_REQUESTS_PER_RECORD} requests: put a step \
         {{repartition: {{}}}} before the lookup"
    )]
    TooMany,
}

#[derive(Debug, Default)]
pub(crate) struct Responses {
    /// `None` for a request that has no response yet.
    fetched: IndexMap<Request, Option<Outcome>>,
    declared: Option<Vec<Declared>>,
}

impl Responses {
    pub(crate) fn for_test(declared: Vec<Declared>) -> Responses {
        Responses { declared: Some(declared), ..Responses::default() }
    }

    /// Returns the result of a request. Without a response, adds it to [`Responses::missing`].
    pub(crate) fn get(&mut self, step: usize, params: Value) -> Result<Value, ResponseError> {
        let request = Request { step, params: json::write(&params, MAX_REQUEST_BYTES)?.into() };
        if let Some(declared) = &self.declared {
            let found = declared.iter().find(|it| it.step == step && it.params.equals(&params));
            return Ok(found.ok_or(ResponseError::NotDeclared(params))?.outcome.clone()?);
        }
        if self.fetched.len() >= MAX_REQUESTS_PER_RECORD && !self.fetched.contains_key(&request) {
            return Err(ResponseError::TooMany);
        }
        Ok(self.fetched.entry(request).or_default().clone().ok_or(ResponseError::NotFetched)??)
    }

    pub(crate) fn missing(&self) -> impl Iterator<Item = &Request> {
        self.fetched.iter().filter(|(_, outcome)| outcome.is_none()).map(|(request, _)| request)
    }

    pub(super) fn insert(&mut self, request: Request, outcome: Outcome) {
        self.fetched.insert(request, Some(outcome));
    }
}
