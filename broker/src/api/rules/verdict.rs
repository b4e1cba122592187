//! [`Verdict`]: what a rule decides about a request.

use protocol::{ErrorCode, Request};

use super::Access;

/// Takes out of a request what is not allowed, and says what becomes of the rest.
pub(crate) type Rule<R> = fn(&Access<'_>, &mut R) -> Verdict<<R as Request>::Response>;

/// Adds refusals to a handler's response, and takes out of it what the client may not see.
type Amendment<A> = Box<dyn FnOnce(&Access<'_>, &mut A) + Send>;

/// `A` is the response.
pub(crate) enum Verdict<A> {
    /// The handler answers.
    Serve,
    /// The handler answers, and its response is changed.
    Amend(Amendment<A>),
    /// This is the response: the handler is not called.
    Refuse(A),
}

impl<A: Default + 'static> Verdict<A> {
    pub(crate) fn amend(change: impl FnOnce(&Access<'_>, &mut A) + Send + 'static) -> Self {
        Self::Amend(Box::new(change))
    }

    /// For a request that is served or refused as a whole.
    pub(crate) fn whole(right: Result<(), ErrorCode>, refusal: impl FnOnce(i16) -> A) -> Self {
        right.map_or_else(|code| Self::Refuse(refusal(code.0)), |()| Self::Serve)
    }

    /// For a request whose items are served or refused one by one. `refusal` gives the result of an item that is refused, and `results`
    /// is where the response has them.
    pub(crate) fn each<T, U: Send + 'static>(
        items: &mut Vec<T>,
        results: fn(&mut A) -> &mut Vec<U>,
        refusal: impl FnMut(&T) -> Option<U>,
    ) -> Self {
        let refused = take_refused(items, refusal);
        Self::with_refused(refused, items.is_empty(), results)
    }

    /// The same where the refused items have been taken out.
    pub(crate) fn with_refused<U: Send + 'static>(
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

    /// Changes the handler's response before the refusals are added to it.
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

/// Takes out the items for which `refusal` gives a result, and returns these. Allocates nothing where it gives none.
pub(super) fn take_refused<T, U>(
    items: &mut Vec<T>,
    mut refusal: impl FnMut(&T) -> Option<U>,
) -> Vec<U> {
    let mut refused = Vec::new();
    items.retain(|item| refusal(item).map(|result| refused.push(result)).is_none());
    refused
}
