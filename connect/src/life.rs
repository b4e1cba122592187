//! The life of a worker in a group: it reads its topics, joins, runs what it is assigned, and leaves.

use std::sync::Arc;
use std::time::Duration;

use client::{Client, ClientConfig, Producer};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::config::WorkerSettings;
use crate::config::worker::topics::{CONFIG_STORAGE, OFFSET_STORAGE, STATUS_STORAGE};
use crate::herder::cluster::Role;
use crate::herder::machine::{Event, Machine, Share};
use crate::herder::service::{Phase, Started};
use crate::kafka::topic_log::Reader;
use crate::kafka::{OffsetStore, StoreError, TopicLog, TopicSpec};
use crate::membership::{Admission, Membership, Names, OwnGroup};
use crate::runtime::overrides;
use crate::start::{Assembly, Running, Stores};
use crate::worker::WorkerConfig;

/// How long to wait before a start that failed (no broker yet) is tried again.
const START_BACK_OFF: Duration = Duration::from_secs(1);

/// How long the last records may take to be written when the worker ends: its brokers may be away.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// For how many times `worker.sync.timeout.ms` a worker stays out of a group whose offsets differ. Each attempt to join may stall
/// the group for that timeout.
const ABSENCE_IN_SYNC_TIMEOUTS: u32 = 10;

/// Why a worker leaves its group and joins again.
enum Departure {
    /// Another worker has joined under this one's name.
    Replaced,
    OtherOffsets,
}

/// What a worker has from its start to its end.
pub(crate) struct Life {
    pub(crate) config: WorkerConfig,
    pub(crate) settings: WorkerSettings,
    pub(crate) client_config: ClientConfig,
    pub(crate) names: Names,
    pub(crate) phase: watch::Sender<Phase>,
    pub(crate) changes: watch::Sender<u64>,
    /// Cancelled once connectors may run.
    pub(crate) may_run: CancellationToken,
}

impl Life {
    pub(crate) async fn run_in_group(self, stop: CancellationToken) {
        let client = Client::new(self.client_config.clone());
        let producer = Producer::new(&client, overrides::patient_producer());
        let own_group = OwnGroup::new(&self.config);
        let started = self.keep_trying(|| self.start(&client, &producer, &own_group));
        let membership = match stop.run_until_cancelled(started).await {
            Some(running) => self.serve(running, &own_group, &stop).await,
            None => None,
        };
        self.phase.send_replace(Phase::Closed);
        let left = async {
            if let Some(membership) = membership {
                membership.leave().await;
            }
        };
        tokio::join!(close(&producer), left);
    }

    /// Repeats a step of the start until it succeeds, and shows why it has not.
    pub(crate) async fn keep_trying<T, E: ToString, F: Future<Output = Result<T, E>>>(
        &self,
        step: impl Fn() -> F,
    ) -> T {
        loop {
            match step().await {
                Ok(done) => return done,
                Err(error) => self.show_waiting(&error.to_string()),
            }
            tokio::time::sleep(START_BACK_OFF).await;
        }
    }

    fn show_waiting(&self, why: &str) {
        tracing::warn!(why, "the worker does not run connectors yet; trying again");
        if !matches!(*self.phase.borrow(), Phase::Started(_)) {
            self.phase.send_replace(Phase::Starting(format!("Worker is still starting up: {why}")));
        }
    }

    /// Also for a worker that was admitted before: it runs nothing now.
    fn show_refused(&self, why: &str) {
        let why = format!("it cannot join the group.id {}: {why}", self.config.group_id);
        tracing::warn!(why, "the worker runs no connectors; trying again");
        self.phase.send_replace(Phase::Starting(format!("Worker is not in its group: {why}")));
    }

    /// Reads the three topics and starts the executor.
    async fn start(
        &self,
        client: &Client,
        producer: &Producer,
        own_group: &OwnGroup,
    ) -> Result<Running, StoreError> {
        let config = &self.config;
        let cluster_id = client.admin().describe_cluster().await?.cluster_id.unwrap_or_default();
        let spec = |keys, name, partitions| {
            self.settings
                .topic_spec(keys, TopicSpec::internal(name, partitions, config.replication_factor))
        };
        let machine = Machine::in_group(self.names.worker_id());
        let mut assembly = Assembly::new(machine, Role::not_joined());
        let skipped = assembly.skipped.of(&config.offset_topic);
        let of_statuses = assembly.status_reader(&config.status_topic);
        let mut to_herder = assembly.config_reader(&config.config_topic);
        let own_group = own_group.clone();
        let of_configs: Reader = Box::new(move |record| match own_group.take(&record) {
            true => Box::pin(std::future::ready(())),
            false => to_herder(record),
        });
        let opening = async {
            let of_offsets = spec(OFFSET_STORAGE, &config.offset_topic, config.offset_partitions);
            let offsets = OffsetStore::open(client, producer, &of_offsets, skipped).await?;
            // Before the statuses: the deletion of an earlier connector of the same name must not remove any.
            let configs = spec(CONFIG_STORAGE, &config.config_topic, 1);
            let configs = TopicLog::start(client, producer, &configs, of_configs).await?;
            configs.check_single_partition()?;
            let statuses = spec(STATUS_STORAGE, &config.status_topic, config.status_partitions);
            let statuses = Some(TopicLog::start(client, producer, &statuses, of_statuses).await?);
            let (client, producer) = (client.clone(), producer.clone());
            Ok::<_, StoreError>(Stores { client, producer, cluster_id, offsets, configs, statuses })
        };
        let stores = assembly.while_reading(opening).await?;
        Ok(assembly.launch(self, stores))
    }

    /// Takes part in the group until `stop`, and then closes the herder. Returns the membership that is left to end.
    async fn serve(
        &self,
        running: Running,
        own_group: &OwnGroup,
        stop: &CancellationToken,
    ) -> Option<Membership> {
        let (worker, mut names) = (Arc::clone(&running.worker), self.names.clone());
        let mut moves = own_group.is_in_use.subscribe();
        loop {
            let has_moved = *moves.borrow_and_update();
            names.group.clone_from(if has_moved { &own_group.id } else { &self.names.group });
            if has_moved {
                own_group.warn();
            }
            // Transactional ids must not be those of the workers that have this one's `group.id`.
            self.settings.tasks.group_id.lock().clone_from(&names.group);
            let joined = self.keep_trying(|| async { Membership::join(&worker, names.clone()) });
            let Some(membership) = stop.run_until_cancelled(joined).await else {
                running.close().await;
                return None;
            };
            let mut absence = Duration::ZERO;
            tokio::select! {
                () = stop.cancelled() => {
                    // Heartbeats go on meanwhile, so that tasks may commit.
                    running.close().await;
                    return Some(membership);
                }
                () = membership.serve(self.changes.subscribe()) => {}
                _ = moves.changed() => {}
                departure = self.follow_admissions(&membership, &worker, own_group) => match departure {
                    Departure::Replaced => names = names.renamed(),
                    Departure::OtherOffsets => absence = self.absence(),
                },
            }
            self.release_everything(&worker).await;
            membership.leave().await;
            stop.run_until_cancelled(tokio::time::sleep(absence)).await;
        }
    }

    fn absence(&self) -> Duration {
        Duration::from_millis(self.settings.group().sync_timeout_ms.into())
            * ABSENCE_IN_SYNC_TIMEOUTS
    }

    /// Acts on what the group answers, until the worker has to leave it.
    async fn follow_admissions(
        &self,
        membership: &Membership,
        worker: &Arc<Started>,
        own: &OwnGroup,
    ) -> Departure {
        let (group, mut admissions) = (&self.config.group_id, membership.admission());
        loop {
            let admission = admissions.borrow_and_update().clone();
            match admission {
                Admission::Pending => {}
                Admission::Admitted => {
                    self.phase.send_replace(Phase::Started(Arc::clone(worker)));
                }
                Admission::Replaced => return Departure::Replaced,
                Admission::Refused(why) => {
                    self.show_refused(&why);
                    tokio::time::sleep(START_BACK_OFF).await;
                    membership.try_again();
                }
                Admission::OtherOffsets(protocol) if own.may_leave_workers_behind(protocol) => {
                    self.show_refused(
                        "its workers do not all have the same config.storage.topic; give each set of topics its own group.id",
                    );
                    return Departure::OtherOffsets;
                }
                Admission::OtherConfigTopic | Admission::OtherOffsets(_) => {
                    tracing::warn!(
                        "workers with another config.storage.topic use the group.id {group}; this one uses {} instead",
                        own.id
                    );
                    self.keep_trying(|| worker.write_encoded(vec![own.record()])).await;
                }
            }
            if admissions.changed().await.is_err() {
                return Departure::Replaced;
            }
        }
    }

    async fn release_everything(&self, worker: &Started) {
        if worker.handle(Event::Assigned(Share::default())).await.is_ok() {
            let mut changes = self.changes.subscribe();
            // The sender is this worker's own.
            let _ = changes.wait_for(|_| worker.machine.lock().has_released()).await;
        }
    }
}

/// Writes what is left, if the brokers are there to take it.
pub(crate) async fn close(producer: &Producer) {
    match tokio::time::timeout(CLOSE_TIMEOUT, producer.close()).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => tracing::warn!(%error, "the last statuses may not be written"),
        Err(_) => {
            tracing::warn!("the last statuses are not written: no broker has taken them in time");
        }
    }
}
