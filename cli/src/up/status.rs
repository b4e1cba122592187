//! Object status, named after the Kubernetes conditions.

use std::collections::BTreeMap;

use super::object::{ObjectKey, ValidationError};

/// An object's state. `Stalled` needs user action, while `Reconciling` resolves automatically.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum State {
    Reconciling,
    Ready,
    Stalled(ValidationError),
}

impl State {
    pub(crate) fn as_str(&self) -> &'static str {
        match self {
            Self::Reconciling => "Reconciling",
            Self::Ready => "Ready",
            Self::Stalled(_) => "Stalled",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Status {
    pub(crate) state: State,
    /// Short detail, such as a wait reason or record count.
    pub(crate) detail: String,
    /// Detail to report even if the state is unchanged.
    pub(crate) note: Option<String>,
    /// The object without which this one cannot start.
    pub(crate) waits_for: Option<Box<ObjectKey>>,
}

impl Status {
    pub(crate) fn ready(detail: impl Into<String>) -> Self {
        Self { state: State::Ready, detail: detail.into(), note: None, waits_for: None }
    }

    pub(crate) fn reconciling(detail: impl Into<String>) -> Self {
        Self { state: State::Reconciling, detail: detail.into(), note: None, waits_for: None }
    }

    pub(crate) fn waiting_for(dependency: ObjectKey) -> Self {
        let status = Self::reconciling(format!("waiting for {dependency}"));
        Self { waits_for: Some(Box::new(dependency)), ..status }
    }

    pub(crate) fn stalled(error: ValidationError) -> Self {
        Self {
            detail: error.to_string(),
            state: State::Stalled(error),
            note: None,
            waits_for: None,
        }
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.state == State::Ready
    }
}

/// Stalls the objects that wait for a stalled one, directly or not.
pub(crate) fn stall_dependents(statuses: &mut BTreeMap<ObjectKey, Status>) {
    // A stalled object waits for nothing, so each is found once.
    while let Some((key, error)) = find_blocked(statuses) {
        statuses.insert(key, Status::stalled(error));
    }
}

fn find_blocked(statuses: &BTreeMap<ObjectKey, Status>) -> Option<(ObjectKey, ValidationError)> {
    statuses.iter().find_map(|(key, status)| {
        let dependency = status.waits_for.as_deref()?;
        let State::Stalled(cause) = &statuses.get(dependency)?.state else { return None };
        let message = format!("{key} cannot start without {dependency}; correct that first");
        Some((key.clone(), ValidationError::new(cause.location.clone(), message)))
    })
}

/// Formats a count: `1 partition`, `2 partitions`.
pub(crate) fn count(number: u64, noun: &str) -> String {
    if number == 1 { format!("1 {noun}") } else { format!("{} {noun}s", group_digits(number)) }
}

/// Formats a number with thousands separators.
pub(crate) fn group_digits(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::with_capacity(digits.len() + digits.len() / 3);
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_numbers() {
        assert_eq!(count(1, "record"), "1 record");
        assert_eq!(count(0, "record"), "0 records");
        assert_eq!(count(1234567, "record"), "1,234,567 records");
        assert_eq!(group_digits(999), "999");
    }
}
