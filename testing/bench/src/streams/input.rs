//! Deterministic input, apart from its start time. Timestamps are monotonic per topic.

use bytes::Bytes;
use fastrand::Rng;

use super::nexmark;

const SEED: u64 = 2017;
const WORDS_PER_LINE: usize = 10;
const VOCABULARY: u32 = 50_000;
const USERS: u64 = 10_000;
/// Records in a millisecond of event time.
const PER_MS: u64 = 10;
/// Number of orders between an order and its payment.
const PAYMENT_DELAY: u64 = 100;

/// A set of topics.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Input {
    Lines,
    /// Users, and then their clicks.
    Clicks,
    /// Orders, each with a payment.
    Orders,
    Nexmark,
    /// For the queries that read no bids.
    NexmarkWithoutBids,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Event {
    /// One of [`Input::topics`].
    pub(super) topic: &'static str,
    pub(super) key: Option<Bytes>,
    pub(super) value: Bytes,
    pub(super) timestamp_ms: i64,
}

impl Input {
    pub(super) fn topics(self) -> &'static [&'static str] {
        match self {
            Self::Lines => &["lines"],
            Self::Clicks => &["users", "clicks"],
            Self::Orders => &["orders", "payments"],
            Self::Nexmark | Self::NexmarkWithoutBids => &["persons", "auctions", "bids"],
        }
    }

    /// Returns an infinite stream of events.
    pub(super) fn events(self, first_ms: i64) -> Box<dyn Iterator<Item = Event>> {
        let mut rng = Rng::with_seed(SEED);
        let simple = match self {
            Self::Lines => line,
            Self::Clicks => user_or_click,
            Self::Orders => order_or_payment,
            Self::Nexmark => return Box::new(nexmark::events(rng, first_ms, true)),
            Self::NexmarkWithoutBids => return Box::new(nexmark::events(rng, first_ms, false)),
        };
        Box::new((0..).map(move |number| {
            let (topic, key, value) = simple(&mut rng, number);
            let timestamp_ms = first_ms + (number / PER_MS) as i64;
            Event { topic, key: key.map(Bytes::from), value: value.into(), timestamp_ms }
        }))
    }
}

/// Topic, key and value.
type Simple = (&'static str, Option<String>, String);

pub(super) fn letters(rng: &mut Rng, length: usize) -> String {
    (0..length).map(|_| rng.lowercase()).collect()
}

pub(super) fn one_of(rng: &mut Rng, texts: &[&'static str]) -> &'static str {
    texts[rng.usize(..texts.len())]
}

/// A word is about as frequent as the inverse of its rank (Zipf's law).
fn line(rng: &mut Rng, _: u64) -> Simple {
    let word = |_| format!("Word{}", f64::from(VOCABULARY).powf(rng.f64()) as u32);
    ("lines", None, (0..WORDS_PER_LINE).map(word).collect::<Vec<_>>().join(" "))
}

/// The first millisecond has only users, and each later one adds a user until all exist. Users
/// never change. Clicks refer to users from an earlier millisecond.
fn user_or_click(rng: &mut Rng, number: u64) -> Simple {
    let ms = number / PER_MS;
    let earlier = if ms == 0 { number } else { (PER_MS + ms - 1).min(USERS) };
    if ms == 0 || (number.is_multiple_of(PER_MS) && earlier < USERS) {
        let name = letters(rng, 12);
        let region = rng.u32(..50);
        let plan = one_of(rng, &["free", "team", "company"]);
        let user = format!(r#"{{"name":"{name}","region":"region-{region}","plan":"{plan}"}}"#);
        return ("users", Some(format!("user-{earlier}")), user);
    }
    let status = if rng.u32(..20) == 0 { 404 } else { 200 };
    ("clicks", Some(format!("user-{}", rng.u64(..earlier))), click(rng, status))
}

pub(super) fn click(rng: &mut Rng, status: u32) -> String {
    let page = rng.u32(..1_000);
    let duration = rng.u32(..5_000);
    let agent = letters(rng, 30);
    format!(
        r#"{{"page":"/articles/{page}","status":{status},"durationMs":{duration},"agent":"{agent}"}}"#
    )
}

fn order_or_payment(rng: &mut Rng, number: u64) -> Simple {
    let amount = rng.u32(100..100_000);
    if number.is_multiple_of(2) {
        let item = letters(rng, 20);
        let quantity = rng.u32(1..10);
        let order = format!(r#"{{"item":"{item}","quantity":{quantity},"amount":{amount}}}"#);
        return ("orders", Some(format!("order-{}", number / 2 + PAYMENT_DELAY)), order);
    }
    let method = one_of(rng, &["card", "transfer", "voucher"]);
    let payment = format!(r#"{{"method":"{method}","amount":{amount}}}"#);
    ("payments", Some(format!("order-{}", number / 2)), payment)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::streams::rows;

    #[test]
    fn each_user_is_written_once_and_before_its_clicks() {
        let mut users = BTreeMap::new();
        for event in Input::Clicks.events(0).take(110_000) {
            match event.topic {
                "users" => assert_eq!(users.insert(event.key, event.timestamp_ms), None),
                _ => assert!(users[&event.key] < event.timestamp_ms),
            }
        }
        assert_eq!(users.len() as u64, USERS);
    }

    #[test]
    fn input_is_deterministic_and_ordered() {
        for row in &rows::ALL {
            let events = || row.input.events(0).take(500).collect::<Vec<_>>();
            let first = events();
            assert_eq!(first, events());
            assert!(first.is_sorted_by_key(|event| event.timestamp_ms), "{}", row.app);
            assert!(first.iter().all(|event| row.input.topics().contains(&event.topic)));
            assert!(row.reads.iter().all(|read| first.iter().any(|event| event.topic == *read)));
        }
    }
}
