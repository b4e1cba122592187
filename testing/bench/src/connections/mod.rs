//! Cost of idle connections, connection storms and incomplete requests.

mod storm;
mod unfinished;

use std::time::Duration;

use anyhow::Result;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::runtime::Runtime;
use transport::Stream;

use crate::crowd::Crowd;
use crate::figures::Figures;
use crate::first;
use crate::listeners::{Access, Listeners};
use crate::server::{Cluster, Plan};

const IDLE: u64 = 10_000;
/// Our default. Kafka has no limit by default, and the unfinished requests are larger than its
/// heap.
const REQUEST_BUDGET: &str = "268435456";
/// Settling time after startup or the last connection.
const PAUSE: Duration = Duration::from_secs(1);

/// Each case uses a new broker, because a process retains freed memory.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Case {
    /// Followed by the connection storm.
    IdlePlain,
    IdleTls,
    Unfinished,
}

impl Case {
    pub(crate) const ALL: [Self; 3] = [Self::IdlePlain, Self::IdleTls, Self::Unfinished];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::IdlePlain => "idle plain connections",
            Self::IdleTls => "idle TLS connections",
            Self::Unfinished => "unfinished requests",
        }
    }
}

pub(crate) fn plan(listeners: &Listeners) -> Plan {
    listeners.plan(&[("queued.max.request.bytes", REQUEST_BUDGET)])
}

pub(crate) fn text() -> String {
    format!(
        "Each memory measurement uses a new broker (the JVM is not warmed up) and excludes \
         kernel socket buffers. An idle connection has sent one Metadata request. In the storm, \
         {} additional clients repeatedly connect over TLS, send a request and disconnect, while \
         requests on an established plaintext connection are timed. An unfinished request is up \
         to {} MB of a {} MB frame, sent for {} s. Both brokers have \
         `queued.max.request.bytes={REQUEST_BUDGET}`, Vltava's default. Kafka's default is \
         unlimited.",
        storm::CLIENTS,
        unfinished::SENT_MB,
        unfinished::FRAME_MB,
        unfinished::SENDING.as_secs(),
    )
}

/// Measures a broker of [`plan`] that has just been started.
pub(crate) fn measure(
    cluster: &mut Cluster,
    (case, listeners, shrink): (Case, &Listeners, u64),
    (figures, subject): (&mut Figures, usize),
) -> Result<()> {
    let most = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: most, maximum: most })?;
    first::acknowledged(cluster)?;
    std::thread::sleep(PAUSE);
    let runtime = Runtime::new()?;
    let mut stage = Stage { cluster, runtime: &runtime, case, shrink, figures, subject };
    match case {
        Case::IdlePlain => {
            let _open = stage.idle(&Access::plain(&cluster.bootstrap))?;
            storm::measure(&mut stage, &Crowd::new(&listeners.tls())?)?;
        }
        Case::IdleTls => drop(stage.idle(&listeners.tls())?),
        Case::Unfinished => unfinished::measure(&mut stage)?,
    }
    cluster.check_alive()
}

struct Stage<'a> {
    cluster: &'a Cluster,
    runtime: &'a Runtime,
    case: Case,
    shrink: u64,
    figures: &'a mut Figures,
    subject: usize,
}

impl Stage<'_> {
    fn idle(&mut self, access: &Access) -> Result<Vec<Stream>> {
        let (count, before) = (self.shrunk(IDLE), self.cluster.rss_bytes()?);
        let open = self.runtime.block_on(Crowd::new(access)?.open(count))?;
        std::thread::sleep(PAUSE);
        self.add_memory(count, "RSS", before, self.cluster.rss_bytes()?);
        Ok(open)
    }

    fn shrunk(&self, connections: u64) -> usize {
        connections.div_ceil(self.shrink) as usize
    }

    fn add_memory(&mut self, connections: usize, what: &str, before: u64, after: u64) {
        let name = format!("{connections} {}: {what}", self.case.name());
        let more = (format!("{name}, more than before"), after.saturating_sub(before));
        for (name, bytes) in [(name, after), more] {
            self.figures.add(name, 1e-6, 1, " MB", self.subject, bytes as f64);
        }
    }
}
