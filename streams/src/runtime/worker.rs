//! Worker startup and shutdown.

use super::config::{StartError, WorkerConfig};
use super::context::WorkerContext;
use super::guarantee::NAME_SUFFIX;
use super::rerouting::{Routes, existing_routes};
use super::shared_status::SharedStatus;
use super::status::{StandbyStatus, WorkerState, WorkerStatus};
use super::steps::{QueryPort, TopologyReport};
use super::thread::StreamThread;
use super::volume::StateDirectory;
use super::watermarks::EndOfInput;
use super::{admin_http, broker_check, lag};
use crate::platform::{Admin, Client, Handle, sleep};
use crate::query::{Answer, LocalStores, Peers, Queries, Query, QueryError, QueryListener};
use crate::topology::{GroupProtocol, Guarantee, RegistryFormats, check_name};
use crate::{DataProblems, Datum, DropCount, FjallStores, JoinCounts, RecordCounts, StoreError};
use client::{ClientConfig, ClientError, ClientSecurity};
use parking_lot::Mutex;
use protocol::{Str, Uuid};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio_util::sync::{CancellationToken, DropGuard};

/// A topology's nodes call each other by recursion.
const STACK_BYTES: usize = 16 * 1024 * 1024;
/// File with the directory's random id, which identifies the worker across restarts.
const PROCESS_FILE: &str = "process-id";
const MEMBER_FILE: &str = "member-id";
/// Databases use a separate directory so that it can be moved aside.
const STATE_DIR: &str = "state";

/// Starts workers.
#[derive(Debug)]
pub struct Worker;

/// A running worker, which stops on drop. Use [`WorkerHandle::shutdown`] to stop gracefully.
#[derive(Debug)]
pub struct WorkerHandle {
    shared_status: SharedStatus,
    client: Client,
    admin: Admin,
    application_id: String,
    inputs: Vec<String>,
    possible_routes: Routes,
    eager: Arc<AtomicBool>,
    end_of_input: Arc<EndOfInput>,
    admin_addr: Option<SocketAddr>,
    query_addr: Option<SocketAddr>,
    queries: Arc<Queries>,
    /// False once the thread has ended.
    alive: watch::Receiver<bool>,
    stop: DropGuard,
}

/// The worker stopped before the awaited condition was met.
#[derive(Debug, thiserror::Error)]
#[error("the worker has stopped{}", .0.as_ref().map_or_default(|reason| format!(": {reason}")))]
pub struct Stopped(Option<String>);

impl Worker {
    /// Opens the state and starts processing. If the cluster is unavailable, the worker waits and
    /// reports this in its status.
    pub async fn start(config: WorkerConfig) -> Result<WorkerHandle, StartError> {
        Worker::start_with_listener(config, None).await
    }

    /// [`Worker::start`] that serves the topology's queryable stores over HTTP. Other workers can
    /// only query the partitions of one that has a listener.
    pub async fn start_with_listener(
        config: WorkerConfig,
        query_listener: Option<QueryListener>,
    ) -> Result<WorkerHandle, StartError> {
        Worker::start_with_security(config, query_listener, ClientSecurity::default()).await
    }

    /// [`Worker::start_with_listener`] for brokers with TLS or SASL.
    pub async fn start_with_security(
        config: WorkerConfig,
        query_listener: Option<QueryListener>,
        security: ClientSecurity,
    ) -> Result<WorkerHandle, StartError> {
        let WorkerConfig { bootstrap, application_id, state_dir, topology, .. } = config;
        if check_name(&application_id).is_err() {
            return Err(StartError::ApplicationId(application_id));
        }
        for warning in &topology.warnings {
            tracing::warn!(app = %application_id, "{warning}");
        }
        let client_id = query_listener
            .as_ref()
            .map_or_else(|| application_id.clone(), |l| l.client_id(&application_id));
        let client_config = ClientConfig::new(&bootstrap).with_client_id(client_id);
        client_config.validate()?;
        let stop = CancellationToken::new();
        let shared_status = SharedStatus::default();
        shared_status.set_guarantee(topology.initial_guarantee());
        let listener = match config.admin_listen {
            Some(addr) => Some(
                tokio::net::TcpListener::bind(addr)
                    .await
                    .map_err(|source| StartError::AdminListen { addr, source })?,
            ),
            None => None,
        };
        let (engine, process_id) = open_state(&state_dir).await?;
        let admin_addr = listener.as_ref().and_then(|listener| listener.local_addr().ok());
        if let Some(listener) = listener {
            let queries = query_listener.as_ref().map(|queries| QueryPort {
                port: queries.addr().port(),
                tls: queries.requires_tls(),
            });
            let report = TopologyReport::new(&topology, &application_id, queries);
            tokio::spawn(admin_http::serve(listener, report, shared_status.clone(), stop.clone()));
        }
        let client = Client::with_security(client_config, security);
        let admin = client.admin();
        tokio::spawn(lag::watch(admin.clone(), shared_status.clone(), stop.clone()));
        if topology.group_protocol() == GroupProtocol::Streams {
            let check = broker_check::warn_of_kafka(admin.clone(), shared_status.clone());
            tokio::spawn(stop.clone().run_until_cancelled_owned(check));
        }
        let inputs: Vec<String> =
            topology.input_topics(&application_id).iter().map(ToString::to_string).collect();
        let possible_routes = topology.reroutable_sources(&application_id);
        let instance_id = instance_id(&application_id, &process_id, &inputs);
        let queried = Arc::new(LocalStores::default());
        let queries = Arc::new(Queries::new(
            &application_id,
            topology.clone(),
            queried.clone(),
            admin.clone(),
            query_listener.as_ref().map_or_else(Peers::plain, QueryListener::peers),
        ));
        let query_addr = query_listener.as_ref().map(QueryListener::addr);
        if let Some(listener) = query_listener {
            tokio::spawn(listener.serve(queries.clone(), stop.clone()));
        }
        let eager = Arc::new(AtomicBool::new(false));
        let end_of_input = Arc::new(EndOfInput::default());
        let thread = StreamThread {
            context: WorkerContext {
                runtime: Handle::current(),
                client: client.clone(),
                admin: admin.clone(),
                volume: Arc::new(StateDirectory {
                    engine,
                    member_file: state_dir.join(MEMBER_FILE),
                }),
                registry_formats: RegistryFormats::of(&topology, &application_id),
                topology,
                application_id: Str::copy(&application_id),
                shared_status: shared_status.clone(),
                queried,
                stop: stop.clone(),
                is_background: false,
            },
            process_id,
            instance_id,
            commit_interval: Duration::from_millis(config.commit_interval_ms),
            eager: eager.clone(),
            end_of_input: end_of_input.clone(),
            cross_session: Mutex::default(),
        };
        let alive = spawn(thread, shared_status.clone())?;
        let stop = stop.drop_guard();
        Ok(WorkerHandle {
            shared_status,
            client,
            admin,
            application_id,
            inputs,
            possible_routes,
            eager,
            end_of_input,
            admin_addr,
            query_addr,
            queries,
            alive,
            stop,
        })
    }
}

/// Starts the thread. The receiver turns `false` once it has exited and closed the state.
fn spawn(
    mut thread: StreamThread,
    shared_status: SharedStatus,
) -> Result<watch::Receiver<bool>, StartError> {
    /// Signals thread exit, including on panic.
    struct ExitGuard(watch::Sender<bool>, SharedStatus);
    impl Drop for ExitGuard {
        fn drop(&mut self) {
            if self.1.state() != WorkerState::NotRunning {
                let message = "the worker's thread has failed; see the log".to_owned();
                self.1.set_state(WorkerState::Error, Some(message));
            }
            self.0.send_replace(false);
        }
    }
    let (sender, receiver) = watch::channel(true);
    std::thread::Builder::new()
        .name(format!("streams-{}", thread.context.application_id))
        .stack_size(STACK_BYTES)
        .spawn(move || {
            let end = ExitGuard(sender, shared_status);
            thread.run();
            // Close the database before signaling, so that the directory can be reopened.
            drop(thread);
            drop(end);
        })
        .map_err(StartError::Thread)?;
    Ok(receiver)
}

/// Opens the database (on a thread that may block) and reads the worker's name.
async fn open_state(state_dir: &Path) -> Result<(FjallStores, String), StartError> {
    let path = state_dir.to_owned();
    let display_path = path.display().to_string();
    let opened = tokio::task::spawn_blocking(move || {
        std::fs::create_dir_all(&path).map_err(OpenError::Directory)?;
        let id = process_id(&path).map_err(OpenError::Directory)?;
        let engine = FjallStores::open(&path.join(STATE_DIR)).map_err(OpenError::Store)?;
        Ok((engine, id))
    });
    let opened = opened
        .await
        .unwrap_or_else(|e| Err(OpenError::Directory(std::io::Error::other(e.to_string()))));
    match opened {
        Ok(opened) => Ok(opened),
        Err(OpenError::Store(StoreError::Engine(fjall::Error::Locked))) => {
            Err(StartError::StateInUse { path: display_path })
        }
        Err(OpenError::Store(source)) => Err(StartError::State { path: display_path, source }),
        Err(OpenError::Directory(source)) => {
            Err(StartError::StateDirectory { path: display_path, source })
        }
    }
}

enum OpenError {
    Directory(std::io::Error),
    Store(StoreError),
}

/// Returns the static member id. A returning static member gets its old partitions regardless of
/// its subscription (KIP-345), so the id must change with the input topics.
pub(super) fn instance_id(application_id: &str, process_id: &str, inputs: &[String]) -> String {
    let topics = crc_fast::crc32_iscsi(inputs.join(",").as_bytes());
    format!("{application_id}-{process_id}-{topics:08x}{NAME_SUFFIX}")
}

fn process_id(dir: &Path) -> std::io::Result<String> {
    let path = dir.join(PROCESS_FILE);
    match std::fs::read_to_string(&path) {
        Ok(text) if text.trim().parse::<Uuid>().is_ok() => return Ok(text.trim().to_owned()),
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let id = Uuid::from_random(fastrand::u128(..)).to_string();
    std::fs::write(&path, &id)?;
    Ok(id)
}

impl WorkerHandle {
    /// Returns the current status.
    pub fn status(&self) -> WorkerStatus {
        self.shared_status.snapshot()
    }

    /// Returns the status of this worker's standby tasks.
    pub fn standby_tasks(&self) -> Vec<StandbyStatus> {
        self.shared_status.standbys().tasks
    }

    /// The guarantee in use, which may change from
    /// [`Topology::initial_guarantee`](crate::Topology::initial_guarantee).
    pub fn guarantee(&self) -> Guarantee {
        self.shared_status.guarantee()
    }

    /// Returns the dead-letter topic once it has been written to.
    pub fn dead_letter_topic(&self) -> Option<String> {
        self.shared_status.dead_letter_topic()
    }

    /// Describes the first dead letter since this worker started. The text can quote the record.
    #[doc(hidden)]
    pub fn first_dead_letter(&self) -> Option<String> {
        self.shared_status.first_dead_letter()
    }

    /// Returns the address of `/livez` and the other admin endpoints.
    pub fn admin_addr(&self) -> Option<SocketAddr> {
        self.admin_addr
    }

    /// Returns the address of the HTTP query listener.
    pub fn query_addr(&self) -> Option<SocketAddr> {
        self.query_addr
    }

    /// Reads committed rows of a queryable store ([`crate::Topology::with_queryable_store`]) from
    /// the workers that own them.
    pub async fn query<K: Datum, V: Datum>(
        &self,
        store: &str,
        query: Query<K>,
    ) -> Result<Answer<K, V>, QueryError> {
        self.queries.run(store, query).await
    }

    /// Returns the counts that this worker has committed since it started.
    pub fn record_counts(&self) -> RecordCounts {
        self.shared_status.record_counts()
    }

    /// Returns the records that each step has dropped since this worker started.
    pub fn drops(&self) -> Vec<DropCount> {
        self.shared_status.drops()
    }

    /// Returns the data problems of this worker's partitions, including those of earlier runs.
    pub fn data_problems(&self) -> DataProblems {
        self.shared_status.ledger().all()
    }

    /// Returns the counts of each join, by step name.
    pub fn join_counts(&self) -> BTreeMap<String, JoinCounts> {
        self.shared_status.join_counts()
    }

    /// Declares that the source topics are complete. After processing them, the worker emits the
    /// results of open windows, joins and `suppress`, and [`WorkerHandle::caught_up`] waits for
    /// that. Stream time does not change, so later input can still update those windows.
    ///
    /// Call it directly after the start, on the app's only worker.
    pub fn end_input(&self) {
        self.end_of_input.is_declared.store(true, Ordering::Relaxed);
    }

    /// Waits until the group has processed and committed all current input, including internal
    /// topics, and has completed any rebuild. During the wait, the worker commits whenever it is
    /// idle.
    pub async fn caught_up(&self) -> Result<(), Stopped> {
        self.eager.store(true, Ordering::Relaxed);
        let mut alive = self.alive.clone();
        let EndOfInput { is_declared, is_reached } = &*self.end_of_input;
        is_reached.store(false, Ordering::Relaxed);
        let caught_up = async {
            while !self.shared_status.is_state_current() {
                sleep(Duration::from_millis(20)).await;
            }
            while is_declared.load(Ordering::Relaxed) && !is_reached.load(Ordering::Relaxed) {
                sleep(Duration::from_millis(20)).await;
            }
            loop {
                match self.await_committed_inputs().await {
                    Ok(()) => return,
                    // For example, missing topics or a restarting broker.
                    Err(error) => tracing::debug!(%error, "waiting to catch up"),
                }
                sleep(Duration::from_millis(100)).await;
            }
        };
        let outcome = tokio::select! {
            () = caught_up => Ok(()),
            _ = alive.wait_for(|alive| !alive) => Err(Stopped(self.status().message)),
        };
        self.eager.store(false, Ordering::Relaxed);
        outcome
    }

    /// Repeats the wait if more inputs turn out to be rerouted.
    async fn await_committed_inputs(&self) -> Result<(), ClientError> {
        let mut inputs = self.inputs.clone();
        let mut candidates = self.possible_routes.clone();
        loop {
            lag::caught_up(&self.admin, &self.application_id, &inputs).await?;
            let routes = existing_routes(self.admin.clone(), candidates.clone()).await?;
            if routes.is_empty() {
                return Ok(());
            }
            candidates.retain(|topic, _| !routes.contains_key(topic));
            inputs.extend(routes.keys().map(ToString::to_string));
        }
    }

    /// Commits, closes the state and waits for the worker to exit.
    pub async fn shutdown(self) {
        let WorkerHandle { client: _client, mut alive, stop, .. } = self;
        drop(stop);
        // An error means that the thread is gone.
        let _ = alive.wait_for(|alive| !alive).await;
    }
}
