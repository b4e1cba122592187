//! The task that samples the node and evaluates its health.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use health::node::{Detector, DirectoryState, Finding, Latency, Observation, SAMPLE_INTERVAL};
use health::report::ClientTraffic;
use protocol::Uuid;
use protocol::latest::ApiKey;
use tokio::task::{JoinError, spawn_blocking};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::history::Interval;
use super::scan::{Locked, Scan};
use super::{Latest, Monitor};
use crate::cluster::Lifecycle;
use crate::config::keys;
use crate::listener::Listeners;
use crate::metrics::histogram::Snapshot;
use crate::metrics::requests::ApiLatency;
use crate::metrics::usage::Traffic;
use crate::partition::{Partitions, reports};
use crate::platform::Instant;

/// How long a sample waits for the file system before it uses the previous [`FileState`].
const FILE_TIMEOUT: Duration = Duration::from_secs(1);
const MAX_REPORTED_CLIENTS: usize = 100;

/// Samples the node until `shutdown`.
pub(crate) async fn run(
    monitor: Arc<Monitor>,
    listeners: Arc<Listeners>,
    lifecycle: Arc<Lifecycle>,
    shutdown: CancellationToken,
) {
    while let Some(Err(error)) =
        shutdown.run_until_cancelled(run_loop(&monitor, &listeners, &lifecycle)).await
    {
        tracing::error!(%error, "the health check failed; will retry");
        shutdown.run_until_cancelled(sleep(SAMPLE_INTERVAL)).await;
    }
}

async fn run_loop(
    monitor: &Arc<Monitor>,
    listeners: &Arc<Listeners>,
    lifecycle: &Lifecycle,
) -> Result<(), JoinError> {
    let mut sampler = Sampler::new(Arc::clone(monitor));
    let mut reading = None;
    loop {
        // A hung file system occupies only one thread.
        let read = reading.get_or_insert_with(|| {
            let partitions = Arc::clone(&monitor.partitions);
            let listeners = Arc::clone(listeners);
            spawn_blocking(move || FileState::read(&partitions, &listeners))
        });
        if let Ok(files) = timeout(FILE_TIMEOUT, read).await {
            sampler.files = files?;
            reading = None;
        }
        let is_starting = !lifecycle.is_serving();
        let sample = move || {
            sampler.sample(is_starting);
            sampler
        };
        sampler = spawn_blocking(sample).await?;
        sleep(SAMPLE_INTERVAL).await;
    }
}

/// The measurements that need the file system.
#[derive(Default)]
struct FileState {
    /// Total and free bytes, by directory id.
    space: BTreeMap<Uuid, (i64, i64)>,
    certificates: BTreeMap<String, i64>,
}

impl FileState {
    fn read(partitions: &Partitions, listeners: &Listeners) -> Self {
        let online = partitions.directories().open().iter().filter(|dir| !dir.has_failed());
        let space =
            online.filter_map(|dir| Some((dir.id, reports::disk_space(dir.log_dir.path())?)));
        let certificates = listeners.iter().filter_map(|listener| {
            Some((listener.name.to_string(), listener.acceptor.as_ref()?.certificate_expiry()?))
        });
        Self { space: space.collect(), certificates: certificates.collect() }
    }
}

/// The detector, and the readings of the previous sample.
struct Sampler {
    monitor: Arc<Monitor>,
    detector: Detector,
    files: FileState,
    sampled_at: Option<Instant>,
    locked: Locked,
    flushes: BTreeMap<Uuid, Snapshot>,
    produce_latency: Snapshot,
    bytes_in: u64,
    bytes_out: u64,
}

impl Sampler {
    fn new(monitor: Arc<Monitor>) -> Self {
        let warning_ms =
            monitor.cluster.configs.static_value(keys::SSL_CERTIFICATE_EXPIRY_WARNING_MS);
        let warning = Duration::from_millis(warning_ms.unsigned_abs());
        Self {
            detector: Detector::new(monitor.cluster.node_id, warning),
            monitor,
            files: FileState::default(),
            sampled_at: None,
            locked: Locked::new(),
            flushes: BTreeMap::new(),
            produce_latency: Snapshot::default(),
            bytes_in: 0,
            bytes_out: 0,
        }
    }

    fn sample(&mut self, is_starting: bool) {
        let monitor = Arc::clone(&self.monitor);
        let end_ms = monitor.cluster.clock.now_ms();
        let length = self.sampled_at.replace(Instant::now()).map(|previous| previous.elapsed());
        let clients = length.map(|length| self.sample_traffic(Interval { end_ms, length }));
        let clients = clients.unwrap_or_default();
        let busiest_clients = clients.iter().take(MAX_REPORTED_CLIENTS).cloned().collect();

        let mut scan = Scan::default();
        for topic in monitor.partitions.view().topics() {
            scan.add(topic, &self.locked, length.unwrap_or(SAMPLE_INTERVAL));
        }
        self.locked = scan.locked;
        monitor.metrics.leadership.under_min_isr.set(scan.under_min_isr);
        let image = monitor.cluster.image();
        for (id, follower) in &mut scan.followers {
            follower.is_active = image.broker(*id).is_some_and(|broker| broker.is_active());
        }

        let certificates = self.files.certificates.clone();
        let remaining = certificates.iter().map(|(name, end)| (name.clone(), end - end_ms / 1_000));
        let observation = Observation {
            has_controller: monitor.cluster.has_controller(),
            is_starting,
            directories: self.sample_directories(&scan.pending_writes),
            offline_logs: monitor.metrics.offline_partitions.get().unsigned_abs(),
            followers: scan.followers,
            busiest_partitions: scan.busiest_partitions,
            clients,
            certificates: remaining.collect(),
        };
        let mut findings = self.detector.observe(observation);
        findings.extend(monitor.metrics.damage.findings(monitor.cluster.node_id));
        findings.extend(monitor.archiver.iter().flat_map(|archiver| archiver.sample()));
        findings.extend(monitor.shares.sample());
        log_changes(&monitor.latest().findings, &findings);
        *monitor.latest.lock() = Arc::new(Latest {
            is_conclusive: self.detector.is_conclusive(),
            findings,
            busiest_clients,
            topic_sizes: scan.topic_sizes,
            replica_lags: scan.replica_lags,
            certificates,
        });
    }

    /// Extends the histories and returns the clients' traffic.
    fn sample_traffic(&mut self, interval: Interval) -> Vec<ClientTraffic> {
        let monitor = &self.monitor;
        let metrics = &self.monitor.metrics;
        let increase = |previous: &mut u64, total: u64| total - std::mem::replace(previous, total);
        let traffic = Traffic {
            bytes_in: increase(&mut self.bytes_in, metrics.bytes_in.get()),
            bytes_out: increase(&mut self.bytes_out, metrics.bytes_out.get()),
            ..Traffic::default()
        };
        let latency = metrics.latency.get(ApiKey::Produce).map(ApiLatency::latency);
        let latency = self.produce_latency.advance_to(latency.unwrap_or_default());
        monitor.history.lock().push(interval, traffic, latency);
        monitor.collect();
        let view = monitor.partitions.view();
        monitor.topics.lock().end_interval(&view, interval);
        monitor.clients.lock().end_interval(interval.length)
    }

    fn sample_directories(
        &mut self,
        pending_writes: &BTreeMap<Uuid, Duration>,
    ) -> BTreeMap<String, DirectoryState> {
        let directories = self.monitor.partitions.directories();
        let open = directories.open().iter().map(|dir| {
            let previous = self.flushes.entry(dir.id).or_default();
            let flushes = previous.advance_to(dir.flush_latency.snapshot());
            let pending = pending_writes.get(&dir.id).copied().unwrap_or_default();
            let state = DirectoryState {
                has_failed: dir.has_failed(),
                was_full: dir.take_was_full(),
                space: self.files.space.get(&dir.id).copied(),
                flushes: Latency { count: flushes.count(), total: flushes.sum(), pending },
            };
            (dir.name.clone(), state)
        });
        let failed = DirectoryState { has_failed: true, ..DirectoryState::default() };
        open.chain(directories.closed().iter().map(|dir| (dir.name.clone(), failed))).collect()
    }
}

fn log_changes(before: &[Finding], after: &[Finding]) {
    let is_in = |all: &[Finding], one: &Finding| {
        let key = (one.cause, one.broker, &one.subject);
        all.iter().any(|other| (other.cause, other.broker, &other.subject) == key)
    };
    for finding in after.iter().filter(|new| !is_in(before, new)) {
        tracing::warn!(
            cause = finding.cause.name(),
            broker = finding.broker,
            group = finding.group(),
            evidence = finding.message,
            "detected a problem"
        );
    }
    for Finding { cause, broker, subject, .. } in before.iter().filter(|old| !is_in(after, old)) {
        tracing::info!(cause = cause.name(), broker, subject, "a problem has cleared");
    }
}
