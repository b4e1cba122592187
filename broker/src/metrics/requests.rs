//! Request latency by API and phase.

use std::ops::{Index, IndexMut};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use protocol::latest::ApiKey;

use super::MAX_API_KEY;
use super::histogram::{Histogram, Snapshot};

/// Copies of each histogram, so that threads rarely write to the same cache line.
const SHARDS: usize = 16;
const PHASES: usize = Phase::Send as usize + 1;

/// A part of the time from reading a request to writing its response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// Waiting for other requests of the connection, or for its task to run again.
    Queue,
    Append,
    Flush,
    /// Waiting for followers after the local flush.
    Replication,
    /// The work of any API but Produce.
    Handle,
    /// An intentional wait, such as a long poll.
    Wait,
    Send,
}

impl Phase {
    /// Returns the phases of an API's requests.
    pub(crate) fn all_of(api: ApiKey) -> &'static [Self] {
        use Phase::{Append, Flush, Handle, Queue, Replication, Send, Wait};
        match api {
            ApiKey::Produce => &[Queue, Append, Flush, Replication, Send],
            ApiKey::Fetch
            | ApiKey::ShareFetch
            | ApiKey::JoinGroup
            | ApiKey::SyncGroup
            | ApiKey::QuorumMessage => &[Queue, Handle, Wait, Send],
            _ => &[Queue, Handle, Send],
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Queue => "queue",
            Self::Append => "append",
            Self::Flush => "flush",
            Self::Replication => "replication",
            Self::Handle => "handle",
            Self::Wait => "wait",
            Self::Send => "send",
        }
    }
}

/// The time that a request has spent in each phase.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct PhaseTimes([Duration; PHASES]);

impl PhaseTimes {
    /// Returns the total without intentional waits.
    pub(crate) fn latency(&self) -> Duration {
        self.0.iter().sum::<Duration>() - self[Phase::Wait]
    }
}

impl Index<Phase> for PhaseTimes {
    type Output = Duration;

    fn index(&self, phase: Phase) -> &Duration {
        &self.0[phase as usize]
    }
}

impl IndexMut<Phase> for PhaseTimes {
    fn index_mut(&mut self, phase: Phase) -> &mut Duration {
        &mut self.0[phase as usize]
    }
}

/// Passes the phases that only a handler can measure to its connection.
///
/// A deferred reply sets them in its last poll, and the connection takes them directly after that
/// poll. One instance per connection therefore serves pipelined requests too.
#[derive(Debug, Default)]
pub(crate) struct ReportedPhases([AtomicU64; PHASES]);

impl ReportedPhases {
    pub(crate) fn set(&self, phase: Phase, time: Duration) {
        self.0[phase as usize].store(time.as_nanos() as u64, Relaxed);
    }

    pub(crate) fn take(&self, phase: Phase) -> Duration {
        let time = Duration::from_nanos(self.0[phase as usize].load(Relaxed));
        self.set(phase, Duration::ZERO);
        time
    }
}

#[derive(Debug, Default)]
#[repr(align(64))]
struct Shard {
    latency: Histogram,
    phases: [Histogram; PHASES],
}

/// The histograms of one API.
#[derive(Debug, Default)]
pub(crate) struct ApiLatency([OnceLock<Box<Shard>>; SHARDS]);

impl ApiLatency {
    pub(crate) fn latency(&self) -> Snapshot {
        self.merged(|shard| &shard.latency)
    }

    pub(crate) fn phase(&self, phase: Phase) -> Snapshot {
        self.merged(|shard| &shard.phases[phase as usize])
    }

    fn merged(&self, select: impl Fn(&Shard) -> &Histogram) -> Snapshot {
        let shards = self.0.iter().filter_map(OnceLock::get);
        shards.map(|shard| select(shard).snapshot()).fold(Snapshot::default(), Snapshot::merge)
    }
}

/// Histograms by API key.
#[derive(Debug)]
pub(crate) struct RequestLatency(Vec<ApiLatency>);

impl RequestLatency {
    pub(super) fn new() -> Self {
        Self((0..=MAX_API_KEY).map(|_| ApiLatency::default()).collect())
    }

    /// Returns `None` for the APIs that only Vltava's nodes use.
    pub(crate) fn get(&self, api: ApiKey) -> Option<&ApiLatency> {
        self.0.get(usize::try_from(i16::from(api)).ok()?)
    }

    pub(crate) fn observe(&self, api: ApiKey, times: &PhaseTimes) {
        static THREADS: AtomicUsize = AtomicUsize::new(0);
        thread_local!(static SHARD: usize = THREADS.fetch_add(1, Relaxed) % SHARDS);

        let Some(ApiLatency(shards)) = self.get(api) else { return };
        let shard = shards[SHARD.with(|shard| *shard)].get_or_init(Box::default);
        shard.latency.observe(times.latency());
        for &phase in Phase::all_of(api) {
            shard.phases[phase as usize].observe(times[phase]);
        }
    }

    /// Returns the APIs that have received a request.
    pub(crate) fn used(&self) -> impl Iterator<Item = (ApiKey, &ApiLatency)> {
        let used = (0_i16..).zip(&self.0).filter(|(_, api)| api.latency().count() > 0);
        used.filter_map(|(key, api)| Some((ApiKey::try_from(key).ok()?, api)))
    }
}
