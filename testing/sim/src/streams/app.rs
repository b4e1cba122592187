//! The simulated app and its versions.
//!
//! An input value is a unique number and the names of the stores that it updates, such as `17xz`.
//! A store appends the value to its key's row and emits the row, so any lost, repeated or
//! resurrected update shows in the next result. A value that ends with [`DELETE`] deletes the row.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use streams::record::Record;
use streams::{
    Context, Datum, Guarantee, JoinWindows, KStream, ProcessError, Processor, Serde,
    StreamsBuilder, TimeWindows, Topology, Value, Windowed,
};

use super::{one_in, pick};

pub(super) const MAIN: &str = "main";
/// An input that edits add and remove.
pub(super) const OPTIONAL: &str = "optional";
/// The input of the [`Extra`] pipeline.
pub(super) const EVENTS: &str = "events";
pub(super) const TABLE: &str = "table";
pub(super) const OUTPUT: &str = "output";
pub(super) const DELETE: char = '!';
pub(super) const WINDOW_MS: u64 = 1_000;
/// Longer than a run, so that the join's results do not depend on the order of its input.
const JOIN_GRACE: Duration = Duration::from_secs(3_600);
/// The store after a repartition topic.
const REPARTITIONED: &str = "r";
/// Each store and its input.
pub(super) const STORES: [(&str, &str); 4] =
    [("x", MAIN), ("y", MAIN), (REPARTITIONED, MAIN), ("z", OPTIONAL)];

/// A pipeline that all versions have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Extra {
    /// Looks up each key in a global table.
    Lookup,
    /// Counts in windows and drops late records, which depends on the restored stream time.
    Windows,
    /// Joins the stream with itself through two repartition topics.
    Join,
}

/// The settings that all versions share.
#[derive(Debug, Clone, Copy)]
pub(super) struct Settings {
    pub guarantee: Option<Guarantee>,
    pub extra: Option<Extra>,
    /// Selects a streams group instead of a classic one.
    has_standbys: bool,
}

impl Settings {
    pub(super) fn random() -> Settings {
        let exact = Some(Guarantee::ExactlyOnceV2);
        let plain = Some(Guarantee::AtLeastOnce);
        Settings {
            guarantee: pick(&[exact, exact, plain, plain, None]),
            extra: (!one_in(3))
                .then(|| pick(&[Extra::Lookup, Extra::Lookup, Extra::Windows, Extra::Join])),
            has_standbys: one_in(2),
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Version {
    pub settings: Settings,
    /// Their order determines the numbers of the subtopologies.
    pub inputs: Vec<&'static str>,
    stores: Vec<(&'static str, &'static str)>,
    /// Whether one subtopology reads both inputs.
    is_merged: bool,
}

impl Version {
    pub(super) fn random(settings: Settings) -> Version {
        let inputs = pick(&[&[MAIN][..], &[MAIN, OPTIONAL], &[OPTIONAL, MAIN]]).to_vec();
        let mut stores = STORES.to_vec();
        stores.retain(|(_, input)| inputs.contains(input) && !one_in(3));
        fastrand::shuffle(&mut stores);
        // A task with two inputs is not repeatable, so only transactions make its readers exact.
        let may_merge = settings.guarantee == Some(Guarantee::ExactlyOnceV2)
            || !stores.contains(&(REPARTITIONED, MAIN));
        Version { settings, inputs, stores, is_merged: may_merge && one_in(2) }
    }

    /// Returns another version, which often has no store in common with this one.
    pub(super) fn edited(&self) -> Version {
        let mut next = Version::random(self.settings);
        if one_in(2) {
            next.stores.retain(|store| !self.stores.contains(store));
        }
        next
    }

    pub(super) fn stores_of(&self, input: &str) -> Vec<&'static str> {
        self.stores.iter().filter(|(_, of)| *of == input).map(|(store, _)| *store).collect()
    }

    /// Returns whether the task that reads `input` certainly has state.
    pub(super) fn is_stateful(&self, input: &str) -> bool {
        self.stores_of(input).iter().any(|store| *store != REPARTITIONED)
    }

    pub(super) fn topology(&self) -> Result<Topology, Box<dyn Error>> {
        let builder = StreamsBuilder::new();
        let streams: Vec<KStream<String, String>> =
            self.inputs.iter().map(|input| builder.stream(input)).collect();
        match &streams[..] {
            [first, second] if self.is_merged => first.merge(second).to(OUTPUT),
            all => all.iter().for_each(|stream| stream.to(OUTPUT)),
        }
        for (input, stream) in self.inputs.iter().zip(&streams) {
            for store in self.stores_of(input) {
                builder.add_store(store, Serde::String, Serde::String);
                let mut updates = stream.select_key(move |key, _| format!("{store}/{key}"));
                if store == REPARTITIONED {
                    updates = updates.repartition("by-row", None);
                }
                let step = format!("append-{store}");
                updates
                    .process::<String, String>(
                        &step,
                        Arc::new(move || Box::new(Append(store))),
                        &[store],
                    )
                    .to(OUTPUT);
            }
        }
        if let Some(extra) = self.settings.extra {
            extra.results(&builder)?.to(OUTPUT);
        }
        let mut topology = builder.build()?;
        if let Some(guarantee) = self.settings.guarantee {
            topology = topology.with_guarantee(guarantee);
        }
        Ok(if self.settings.has_standbys { topology.with_standby_replicas(1) } else { topology })
    }
}

impl Extra {
    fn results(self, builder: &StreamsBuilder) -> Result<KStream<String, String>, Box<dyn Error>> {
        let events = builder.stream::<String, String>(EVENTS);
        let window = Duration::from_millis(WINDOW_MS);
        Ok(match self {
            Extra::Lookup => {
                let table = builder.global_table::<String, String>(TABLE, "rows");
                events.left_join_global(
                    &table,
                    |key, _| Some(key),
                    |_, event, row| format!("{event} {row:?}"),
                )
            }
            Extra::Windows => {
                let windows =
                    events.group_by_key("by-key").windowed_by(TimeWindows::tumbling(window)?);
                let show = |at: Windowed<String>, count: i64| {
                    (at.key, format!("{}: {count}", at.window.start_ms))
                };
                windows.count("windows").to_stream().map(show)
            }
            Extra::Join => {
                let [left, right] = [(); 2].map(|()| events.select_key(|key, _| key));
                let windows = JoinWindows::within(window).with_grace(JOIN_GRACE);
                left.join("pairs", &right, windows, |_, left, right| format!("{left}+{right}"))
            }
        })
    }
}

#[derive(Debug)]
struct Append(&'static str);

impl Processor for Append {
    fn process(&mut self, context: &mut Context<'_>, record: Record) -> Result<(), ProcessError> {
        let text = |value: &Value| String::from_value(value).unwrap_or_default();
        let update = text(&record.value);
        if !update.contains(self.0) {
            return Ok(());
        }
        let row = context.get(0, &record.key)?.map_or_default(|(row, _)| text(&row));
        let value = Value::text(&format!("{row} {update}"));
        let stored = if update.ends_with(DELETE) { &Value::Null } else { &value };
        context.put(0, &record.key, stored, record.timestamp_ms)?;
        context.forward(Record { value, ..record });
        Ok(())
    }
}
