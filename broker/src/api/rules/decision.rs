//! [`Decision`]: the result of an authorization rule.

use protocol::ErrorCode;
use protocol::latest::Request;

use super::Access;

/// Removes the unauthorized parts of a request and decides how to handle the rest.
pub(crate) type Rule<R> = fn(&Access<'_>, &mut R) -> Decision<<R as Request>::Response>;

/// Adds denials to a response and removes entries that the client may not see.
type Amendment<A> = Box<dyn FnOnce(&Access<'_>, &mut A) + Send>;

/// The result of a rule, for response type `A`.
pub(crate) enum Decision<A> {
    /// Call the handler.
    Allow,
    /// Call the handler and modify its response.
    Amend(Amendment<A>),
    /// Return this response without calling the handler.
    Deny(A),
}

impl<A: Default + 'static> Decision<A> {
    pub(crate) fn amend(change: impl FnOnce(&Access<'_>, &mut A) + Send + 'static) -> Self {
        Self::Amend(Box::new(change))
    }

    /// Allows or denies the whole request.
    pub(crate) fn for_request(
        authorized: Result<(), ErrorCode>,
        error_response: impl FnOnce(i16) -> A,
    ) -> Self {
        authorized.map_or_else(|code| Self::Deny(error_response(code.0)), |()| Self::Allow)
    }

    /// Allows or denies each item. `error_response` builds a denied item's result, and `results` selects
    /// the response's result list.
    pub(crate) fn for_each_item<T, U: Send + 'static>(
        items: &mut Vec<T>,
        results: fn(&mut A) -> &mut Vec<U>,
        error_response: impl FnMut(&T) -> Option<U>,
    ) -> Self {
        let denied_results = take_denied_results(items, error_response);
        Self::with_denied(denied_results, items.is_empty(), results)
    }

    /// Adds the results of denied items that were already removed.
    pub(crate) fn with_denied<U: Send + 'static>(
        denied_results: Vec<U>,
        is_fully_denied: bool,
        results: fn(&mut A) -> &mut Vec<U>,
    ) -> Self {
        if denied_results.is_empty() {
            Self::Allow
        } else if is_fully_denied {
            let mut response = A::default();
            *results(&mut response) = denied_results;
            Self::Deny(response)
        } else {
            Self::amend(move |_, response| results(response).extend(denied_results))
        }
    }

    /// Filters the handler's response before denials are added.
    pub(crate) fn filtered(
        self,
        change: impl FnOnce(&Access<'_>, &mut A) + Send + 'static,
    ) -> Self {
        match self {
            Self::Allow => Self::amend(change),
            Self::Amend(add) => Self::amend(move |access, response| {
                change(access, response);
                add(access, response);
            }),
            denied_results @ Self::Deny(_) => denied_results,
        }
    }
}

/// Removes denied items and returns their results. Does not allocate if there are none.
pub(super) fn take_denied_results<T, U>(
    items: &mut Vec<T>,
    mut error_response: impl FnMut(&T) -> Option<U>,
) -> Vec<U> {
    let mut denied_results = Vec::new();
    items.retain(|item| error_response(item).map(|result| denied_results.push(result)).is_none());
    denied_results
}
