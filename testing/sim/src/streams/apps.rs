//! The simulated apps, their input and reference implementations of their results.

use std::collections::BTreeMap;
use std::error::Error;
use std::time::Duration;

use bytes::Bytes;
use streams::{Input, JoinWindows, Output, StreamsBuilder, TimeWindows, Topology, Windowed};

const WINDOW_MS: i64 = 2_000;
const WINDOW: Duration = Duration::from_millis(WINDOW_MS as u64);
const JOIN_MS: i64 = 400;
/// Longer than a run: no record is late, so the results do not depend on the order of the input.
const GRACE: Duration = Duration::from_secs(3_600);
const WORDS: [&str; 12] = ["a", "bb", "c", "dd", "e", "f", "ggg", "h", "i", "jjj", "k", "l"];

/// Key and value of each record.
pub(super) type Results = Vec<(String, String)>;
pub(super) type Counts = BTreeMap<String, i64>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum App {
    /// Copies a topic. Without state, only the group fences workers.
    Notes,
    /// An order-dependent table join, and a windowed count that drops late records.
    Clicks,
    /// A stream self-join: each origin reaches a task through two repartition topics.
    Payments,
    /// A count and a windowed count in one task, followed by a count of the counts.
    Words,
}

pub(super) fn text(bytes: &Option<Bytes>) -> String {
    String::from_utf8_lossy(bytes.as_deref().unwrap_or_default()).into_owned()
}

fn payee(payment: &str) -> String {
    format!("user{}", payment.bytes().last().unwrap_or(0) % 4)
}

fn in_window(at: Windowed<String>, count: i64) -> (String, String) {
    (format!("{}@{}", at.key, at.window.start_ms), count.to_string())
}

impl App {
    pub(super) const ALL: [App; 4] = [App::Notes, App::Clicks, App::Payments, App::Words];

    pub(super) fn topology(self) -> Result<Topology, Box<dyn Error>> {
        let builder = StreamsBuilder::new();
        let stream = |topic| builder.stream::<String, String>(topic);
        let windows = TimeWindows::tumbling(WINDOW)?;
        match self {
            App::Notes => stream("notes").to("copies"),
            App::Clicks => {
                let regions = builder.table::<String, String>("users", "regions");
                let located = stream("clicks").join_table("locate", &regions, |_, _, at| at);
                let by_region = located.group_by("by-region", |user, at: String| (at, user));
                by_region.windowed_by(windows).count("views").to_stream().map(in_window).to("out");
            }
            App::Payments => {
                let payments = stream("payments");
                let by_payer = payments.select_key(|payer, _| payer);
                let by_payee = payments.select_key(|_, payment| payee(&payment));
                let soon = JoinWindows::within(Duration::from_millis(JOIN_MS as u64));
                let both = |_, a, b| format!("{a} {b}");
                by_payer.join("chain", &by_payee, soon.with_grace(GRACE), both).to("chains");
            }
            App::Words => {
                let split = |line: String| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
                let words = stream("lines").flat_map_values(split);
                let words = words.group_by("by-word", |user, word: String| (word, user));
                let recent = words.windowed_by(windows.with_grace(GRACE)?).count("recent");
                recent.to_stream().map(in_window).to("recent-counts");
                let by_count = |_: String, count: i64| (count.to_string(), count);
                words.count("counts").group_by("by-count", by_count).count("count-counts");
            }
        }
        Ok(builder.build()?)
    }

    /// The input record with this number. Timestamps are out of order.
    pub(super) fn input(self, number: usize, now_ms: u64, random: &mut fastrand::Rng) -> Output {
        let (topic, value) = match self {
            App::Notes => ("notes", number.to_string()),
            App::Clicks if random.u8(..4) == 0 => ("users", format!("region{}", random.u8(..3))),
            App::Clicks => ("clicks", number.to_string()),
            App::Payments => ("payments", number.to_string()),
            App::Words => ("lines", [(); 3].map(|()| WORDS[random.usize(..WORDS.len())]).join(" ")),
        };
        Output {
            topic: topic.into(),
            partition: None,
            timestamp_ms: now_ms as i64 + random.i64(0..500),
            key: Some(format!("user{}", random.u8(..4)).into()),
            value: Some(value.into()),
            headers: Vec::new(),
        }
    }

    /// Returns a topic and its distinct expected results, if they are independent of input order.
    pub(super) fn results(
        self,
        read: impl Fn(&str) -> Vec<Input>,
    ) -> Option<(&'static str, Results)> {
        match self {
            App::Clicks => None,
            App::Notes => {
                let notes = read("notes").into_iter();
                Some(("copies", notes.map(|note| (text(&note.key), text(&note.value))).collect()))
            }
            App::Payments => Some(("chains", chains(&read("payments")))),
            App::Words => Some(("recent-counts", recent_counts(&read("lines")))),
        }
    }

    /// The counts above 0 in the last subtopology's store, if they do not depend on the order of
    /// the input.
    pub(super) fn last_counts(self, read: impl Fn(&str) -> Vec<Input>) -> Option<Counts> {
        (self == App::Words).then(|| {
            let lines: Vec<String> = read("lines").iter().map(|line| text(&line.value)).collect();
            let words = count(lines.iter().flat_map(|line| line.split(' ')).map(str::to_owned));
            count(words.values().map(i64::to_string))
        })
    }
}

fn count(keys: impl Iterator<Item = String>) -> Counts {
    let mut counts = Counts::new();
    keys.for_each(|key| *counts.entry(key).or_default() += 1);
    counts
}

fn chains(payments: &[Input]) -> Results {
    let mut chains = Results::new();
    for a in payments {
        for b in payments.iter().filter(|b| (a.timestamp_ms - b.timestamp_ms).abs() <= JOIN_MS) {
            if text(&a.key) == payee(&text(&b.value)) {
                chains.push((text(&a.key), format!("{} {}", text(&a.value), text(&b.value))));
            }
        }
    }
    chains
}

fn recent_counts(lines: &[Input]) -> Results {
    let (mut counts, mut results) = (BTreeMap::new(), Results::new());
    for line in lines {
        for word in text(&line.value).split(' ') {
            let key = format!("{word}@{}", line.timestamp_ms / WINDOW_MS * WINDOW_MS);
            let count = counts.entry(key.clone()).or_insert(0);
            *count += 1;
            results.push((key, count.to_string()));
        }
    }
    results
}
