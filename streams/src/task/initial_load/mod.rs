//! Applies a table's initial load before the first event that looks the table up.
//!
//! A snapshot or a lookup file has the timestamps of the time when it was copied, so in timestamp
//! order, older events would find an empty table. Until its first event, a task therefore prefers
//! the table's input for as long as that continues the load. Neither timestamps nor the order within
//! an input change. A detected load ends before the first update, so it only turns misses into
//! matches. The end is committed with the state.
//!
//! * `boundary`: decides where the load ends, and how long to wait for it.
//! * `table`: compares a record with the table.

mod boundary;
mod table;
#[cfg(test)]
mod tests;

use super::{InputQueues, Task};
use crate::Input;
use crate::record::Record;
use crate::state::VersionedStore;
use crate::store::StoreError;
use crate::topology::{InitialLoad, Subtopology, Topology};
use boundary::{Boundary, Effect, Row, Rules};
use protocol::Str;
use table::TableLoad;

/// The loads that have not ended.
#[derive(Debug, Default)]
pub(super) struct Loads {
    tables: Vec<TableLoad>,
    globals: Vec<GlobalLoad>,
    /// Whether the current input overtakes an event. It must then not advance stream time.
    pub is_ahead: bool,
    /// The tables that have had no record since an event stopped waiting for them.
    timed_out: Vec<Str>,
}

impl Loads {
    /// Logs a warning if `input`, which was read as `record`, shows that a load ended too early.
    #[inline]
    pub(super) fn warn_if_late(&mut self, input: &Input, record: &Record) {
        if self.is_late_snapshot(&input.topic, record) {
            tracing::warn!(topic = %input.topic, partition = input.partition, offset = input.offset,
                "the table's snapshot arrived after its join had stopped waiting, so earlier events \
                 missed these rows; reset the app after the snapshot to join them again, and raise \
                 processing.initialLoadTimeoutMs");
        }
    }

    #[inline]
    fn is_late_snapshot(&mut self, topic: &Str, record: &Record) -> bool {
        let Some(at) = self.timed_out.iter().position(|other| other == topic) else { return false };
        self.timed_out.swap_remove(at);
        table::is_snapshot(record) == Some(true)
    }
}

/// A global table has no order to change, but the first event waits if it is empty.
#[derive(Debug)]
struct GlobalLoad {
    /// Index into the topology's global tables.
    table: usize,
    /// The table's progress at the last check.
    offsets: Option<i64>,
    boundary: Boundary,
}

impl GlobalLoad {
    fn holds_back(&mut self, offsets: i64, now_ms: i64) -> bool {
        self.boundary.set_event(0, now_ms);
        let row = Row { time_ms: now_ms, effect: Effect::Insert, is_snapshot: None };
        let is_loading = match self.offsets.replace(offsets) {
            None => offsets == 0,
            Some(before) => before == offsets || self.boundary.admit(row, now_ms),
        };
        is_loading && self.boundary.holds_back(now_ms)
    }
}

impl Task {
    pub(super) fn configure_loads(&mut self, topology: &Topology, part: &Subtopology, app: &str) {
        let timeout_ms = topology.initial_load_timeout_ms();
        let topic_of = |id| Some(topology.node(id).source_topic()?.full_name(app));
        for (source, mode) in topology.table_sources(part) {
            let Some(topic) = topic_of(source.node) else { continue };
            let step = &topology.node(source.node).name;
            let [has_ended, last_row] = ["ended", "last-row"]
                .map(|name| self.stores.variables.named(&format!("{step}/load/{name}")));
            // An earlier release or version of the app has read the table without the variable.
            let was_read = self.position(&topic, self.id.partition).is_some_and(|next| next > 0);
            crate::platform::planted!(RestartEndsLoad if was_read => continue);
            if self.stores.variables.get(has_ended).map_or(was_read, |flag| flag == 1) {
                continue;
            }
            let rules = Rules {
                includes_updates: mode == InitialLoad::All,
                has_event_time: source.has_event_time,
                timeout_ms,
            };
            let boundary = Boundary::new(rules, self.stores.variables.get(last_row));
            let index = |store| part.stores.iter().position(|other| other == store);
            let stores: Vec<_> = source.stores.iter().filter_map(index).collect();
            let versioned = stores.iter().filter_map(|store| {
                Some(VersionedStore::new(&mut self.stores, *store).ok()?.loaded_until())
            });
            let last_row = versioned.chain([last_row]).collect();
            let readers = source.readers.iter().copied().filter_map(topic_of).collect();
            let load = TableLoad {
                topic,
                readers,
                stores,
                boundary,
                is_plain: false,
                has_ended,
                last_row,
            };
            self.event_time.loads.tables.push(load);
        }
        for &(reader, table) in &topology.globals.readers {
            let mode = topology.initial_load(&topology.globals.tables[table].topic);
            if part.nodes.contains(&reader) && mode != InitialLoad::None {
                let rules = Rules { includes_updates: true, has_event_time: false, timeout_ms };
                let boundary = Boundary::new(rules, None);
                self.event_time.loads.globals.push(GlobalLoad { table, offsets: None, boundary });
            }
        }
    }

    /// Returns whether the choice of the next record depends on the state. Each record must then be
    /// processed before the next is taken.
    #[inline]
    pub(crate) fn is_loading(&self) -> bool {
        let loads = &self.event_time.loads;
        !loads.tables.is_empty() || !loads.globals.is_empty()
    }

    /// Takes the record that must be processed next from `queues`, with its leader epoch. Returns
    /// `None` if there is none, or the task has to wait.
    #[inline]
    pub(crate) fn next_input(
        &mut self,
        queues: &mut InputQueues,
        now_ms: i64,
    ) -> Result<Option<(Input, Option<i32>)>, StoreError> {
        if !self.is_loading() {
            return Ok(queues.next(now_ms));
        }
        if !queues.is_empty() && self.awaits_globals(queues.is_bounded, now_ms) {
            return Ok(None);
        }
        Ok(self.select_while_loading(queues, now_ms)?.and_then(|index| queues.pop(index)))
    }

    fn awaits_globals(&mut self, is_bounded: bool, now_ms: i64) -> bool {
        let stores = self.stores.globals.as_ref().filter(|_| !is_bounded);
        let loads = &mut self.event_time.loads.globals;
        loads.retain_mut(|load| {
            stores.is_some_and(|stores| load.holds_back(stores.offsets_read(load.table), now_ms))
        });
        !loads.is_empty()
    }

    /// Returns the index of the queue with the next record.
    fn select_while_loading(
        &mut self,
        queues: &mut InputQueues,
        now_ms: i64,
    ) -> Result<Option<usize>, StoreError> {
        let Loads { tables, is_ahead, timed_out, .. } = &mut self.event_time.loads;
        *is_ahead = false;
        for load in tables.iter_mut() {
            if let Some(time_ms) = queues.earliest_ms(&load.readers) {
                load.boundary.set_event(time_ms, now_ms);
            }
        }
        // Each further round follows the end of a load.
        while let Some(index) = queues.select(now_ms, |topic| position(tables, topic).is_some())
            && let Some(input) = queues.head(index)
            && let Some(source) = self.graph.source(&input.topic)
        {
            let Some(at) = position(tables, &input.topic) else {
                let is_read = |load: &TableLoad| load.readers.contains(&input.topic);
                let holds_back =
                    |load: &TableLoad| is_read(load) && load.boundary.holds_back(now_ms);
                if !queues.is_bounded && tables.iter().any(holds_back) {
                    break;
                }
                for load in tables.extract_if(.., |load| is_read(load)) {
                    self.stores.variables.set(load.has_ended, Some(1));
                    timed_out.push(load.topic);
                }
                return Ok(Some(index));
            };
            let load = &mut tables[at];
            if load.admit(input, source, &mut self.stores, now_ms)? {
                let time_ms = queues.earliest_ms(std::slice::from_ref(&load.topic));
                *is_ahead = time_ms.is_some_and(|time_ms| load.boundary.overtakes(time_ms));
                return Ok(Some(index));
            }
            self.stores.variables.set(tables.remove(at).has_ended, Some(1));
        }
        Ok(None)
    }
}

fn position(loads: &[TableLoad], topic: &Str) -> Option<usize> {
    loads.iter().position(|load| load.topic == *topic)
}
