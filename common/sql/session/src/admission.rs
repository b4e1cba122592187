//! Limits the number of concurrent queries, per user and in total.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use sql_types::{Error, Result, SqlState};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::Limits;

/// A dashboard sends all of its queries at the same time, so a query waits briefly for a slot.
const MAX_WAIT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Admission {
    total: Slots,
    subscriptions: Slots,
    queries_per_user: usize,
    /// The slots of the users that have a session or a running query.
    users: Mutex<HashMap<String, Weak<Semaphore>>>,
}

/// The slots that one session competes for.
#[derive(Clone, Debug)]
pub(crate) struct UserSlots {
    user: Slots,
    total: Slots,
    subscriptions: Slots,
}

#[derive(Clone, Debug)]
struct Slots {
    free: Arc<Semaphore>,
    limit: usize,
}

/// The right to run one query, until it is dropped.
#[derive(Debug)]
pub(crate) struct Slot {
    _permits: [OwnedSemaphorePermit; 2],
    _subscription: Option<OwnedSemaphorePermit>,
}

impl Admission {
    pub(crate) fn new(limits: &Limits) -> Self {
        // A subscription never ends, so half of the slots are reserved for other queries.
        let subscriptions = limits.queries.div_ceil(2);
        Self {
            subscriptions: Slots { free: semaphore(subscriptions), limit: subscriptions },
            total: Slots { free: semaphore(limits.queries), limit: limits.queries },
            queries_per_user: limits.queries_per_user,
            users: Mutex::default(),
        }
    }

    pub(crate) fn slots_of(&self, user: &str) -> UserSlots {
        let mut users = self.users.lock();
        let free = users.get(user).and_then(Weak::upgrade).unwrap_or_else(|| {
            users.retain(|_, slots| slots.strong_count() > 0);
            let free = semaphore(self.queries_per_user);
            users.insert(user.to_owned(), Arc::downgrade(&free));
            free
        });
        UserSlots {
            user: Slots { free, limit: self.queries_per_user },
            total: self.total.clone(),
            subscriptions: self.subscriptions.clone(),
        }
    }
}

impl UserSlots {
    /// Takes the user's slot first, so that a user at the limit does not delay the others.
    pub(crate) async fn acquire(&self, is_subscription: bool) -> Result<Slot> {
        let user = self.user.acquire("queries per user").await?;
        let mut subscription = None;
        if is_subscription {
            subscription = Some(self.subscriptions.acquire("subscriptions of all users").await?);
        }
        let total = self.total.acquire("queries of all users").await?;
        Ok(Slot { _permits: [user, total], _subscription: subscription })
    }
}

impl Slots {
    async fn acquire(&self, subject: &str) -> Result<OwnedSemaphorePermit> {
        let permit = tokio::time::timeout(MAX_WAIT, Arc::clone(&self.free).acquire_owned()).await;
        if let Ok(Ok(permit)) = permit {
            return Ok(permit);
        }
        let message = format!("the limit of {} concurrent {subject} is reached", self.limit);
        Err(Error::new(SqlState::ConfigurationLimitExceeded, message)
            .with_hint("retry later, or end a subscription or a query whose result is not read"))
    }
}

fn semaphore(permits: usize) -> Arc<Semaphore> {
    Arc::new(Semaphore::new(permits.min(Semaphore::MAX_PERMITS)))
}
