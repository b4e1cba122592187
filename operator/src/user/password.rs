//! Pure: a user's password and its rotation.
//!
//! Everything is kept in the user's Secret and written there before the brokers get it, so the operator may end at any step:
//! 1. The Secret gets the next password beside the one that clients use.
//! 2. The brokers get the present one as the previous, and then the next one.
//! 3. Once all brokers accept the next one, it becomes the one that clients use, and the overlap begins.
//! 4. The Secret notes the end of the overlap, and then the brokers lose the previous one.

use std::fmt::Write as _;

use k8s_openapi::jiff::Timestamp;
use ring::rand::{SecureRandom as _, SystemRandom};

/// Random bytes in a password that the operator makes up.
const RANDOM_BYTES: usize = 24;
const MAX_BYTES: usize = 1024;

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Password {
    /// The one that clients use.
    pub(super) current: String,
    /// The one that they will use once all brokers accept it.
    pub(super) next: Option<String>,
    /// Until when the one before `current` works.
    pub(super) overlap_end: Option<Timestamp>,
}

/// What the brokers should accept beside [`Password::newest`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Previous<'a> {
    Nothing,
    This(&'a str),
    /// The one that they have. The Secret does not keep it.
    Unchanged,
}

impl Password {
    pub(super) fn new(current: String) -> Self {
        Self { current, next: None, overlap_end: None }
    }

    pub(super) fn newest(&self) -> &str {
        self.next.as_ref().unwrap_or(&self.current)
    }

    pub(super) fn previous(&self) -> Previous<'_> {
        match (&self.next, self.overlap_end) {
            (Some(_), _) => Previous::This(&self.current),
            (None, Some(_)) => Previous::Unchanged,
            (None, None) => Previous::Nothing,
        }
    }

    /// Whether no rotation is under way.
    pub(super) fn is_stable(&self) -> bool {
        self.next.is_none() && self.overlap_end.is_none()
    }

    /// Step 1, unless that is the newest password already. It ends the overlap of an earlier rotation.
    pub(super) fn change_to(&mut self, next: &str) {
        if self.newest() != next {
            (self.next, self.overlap_end) = (Some(next.to_owned()), None);
        }
    }

    /// Step 3. Returns whether there was a next password.
    pub(super) fn publish(&mut self, overlap_end: Timestamp) -> bool {
        let Some(next) = self.next.take() else { return false };
        (self.current, self.overlap_end) = (next, Some(overlap_end));
        true
    }

    /// Step 4, if it is time.
    pub(super) fn end_overlap(&mut self, now: Timestamp) {
        self.overlap_end.take_if(|end| *end <= now);
    }
}

/// `None` if the system has no random numbers.
pub(super) fn generate() -> Option<String> {
    let mut bytes = [0; RANDOM_BYTES];
    SystemRandom::new().fill(&mut bytes).ok()?;
    Some(bytes.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    }))
}

/// Whether every client reads a password alike from its file: they differ in encodings, and in what they trim.
pub(super) fn is_portable(password: &str) -> bool {
    (1..=MAX_BYTES).contains(&password.len())
        && password.trim() == password
        && password.bytes().all(|byte| byte.is_ascii_graphic() || byte == b' ')
}
