//! [`Verdict`]: the result of an authorization rule.

use protocol::{ErrorCode, Request};

use super::Access;

/// Removes the unauthorized parts of a request and decides how to handle the rest.
pub(crate) type Rule<R> = fn(&Access<'_>, &mut R) -> Verdict<<R as Request>::Response>;

/// Adds denials to a response and removes entries that the client may not see.
type Amendment<A> = Box<dyn FnOnce(&Access<'_>, &mut A) + Send>;

/// The result of a rule, for response type `A`.
pub(crate) enum Verdict<A> {
    /// Call the handler.
    Serve,
    /// Call the handler and modify its response.
    Amend(Amendment<A>),
    /// Return this response without calling the handler.
    Refuse(A),
}

impl<A: Default + 'static> Verdict<A> {
    pub(crate) fn amend(change: impl FnOnce(&Access<'_>, &mut A) + Send + 'static) -> Self {
        Self::Amend(Box::new(change))
    }

    /// Allows or denies the whole request.
    pub(crate) fn whole(right: Result<(), ErrorCode>, refusal: impl FnOnce(i16) -> A) -> Self {
        right.map_or_else(|code| Self::Refuse(refusal(code.0)), |()| Self::Serve)
    }

    /// Allows or denies each item. `refusal` builds a denied item's result, and `results` selects
    /// the response's result list.
    pub(crate) fn each<T, U: Send + 'static>(
        items: &mut Vec<T>,
        results: fn(&mut A) -> &mut Vec<U>,
        refusal: impl FnMut(&T) -> Option<U>,
    ) -> Self {
        let refused = take_rejected(items, refusal);
        Self::with_rejected(refused, items.is_empty(), results)
    }

    /// Adds the results of denied items that were already removed.
    pub(crate) fn with_rejected<U: Send + 'static>(
        refused: Vec<U>,
        is_nothing_left: bool,
        results: fn(&mut A) -> &mut Vec<U>,
    ) -> Self {
        if refused.is_empty() {
            Self::Serve
        } else if is_nothing_left {
            let mut response = A::default();
            *results(&mut response) = refused;
            Self::Refuse(response)
        } else {
            Self::amend(move |_, response| results(response).extend(refused))
        }
    }

    /// Filters the handler's response before denials are added.
    pub(crate) fn filtered(
        self,
        change: impl FnOnce(&Access<'_>, &mut A) + Send + 'static,
    ) -> Self {
        match self {
            Self::Serve => Self::amend(change),
            Self::Amend(add) => Self::amend(move |access, response| {
                change(access, response);
                add(access, response);
            }),
            refused @ Self::Refuse(_) => refused,
        }
    }
}

/// Removes denied items and returns their results. Does not allocate if there are none.
pub(super) fn take_rejected<T, U>(
    items: &mut Vec<T>,
    mut refusal: impl FnMut(&T) -> Option<U>,
) -> Vec<U> {
    let mut refused = Vec::new();
    items.retain(|item| refusal(item).map(|result| refused.push(result)).is_none());
    refused
}
