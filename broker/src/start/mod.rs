//! Broker startup.
//!
//! Startup first validates configs and binds ports, which fail fast. It then locks the directory,
//! replays the metadata and joins the quorum. Logs are opened after registration, and client
//! requests wait until the broker is unfenced. `/livez` responds throughout, and `/readyz` reports
//! the remaining steps.

mod copies;
mod data_dir;
pub(crate) mod directories;
mod error;
mod handle;
mod open;
pub(crate) mod salvage;
mod settings;

use std::sync::Arc;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::admin::{self, Readiness};
use crate::archiving::Stores;
use crate::authentication::{self, SaslSettings};
use crate::authorization;
use crate::broker_config::BrokerConfig;
use crate::cluster::isr::IsrToController;
use crate::cluster::startup_mode::StartupMode;
use crate::cluster::{bootstrap, periodic, watchdog};
use crate::compaction;
use crate::config::{Configs, PropertiesError};
use crate::context::Broker;
use crate::descriptors;
use crate::elections;
use crate::housekeeping::{self, Maintenance};
use crate::integrity::Integrity;
use crate::listener;
use crate::metrics::Metrics;
use crate::monitor::sampler;
use crate::replication::{Replication, ReplicationSettings};
use crate::roles::Roles;
use crate::voters::StaticVoters;
use open::Parts;
use settings::{check_links, expose_arguments, limits, peer_settings};

pub use error::StartError;
pub use handle::BrokerHandle;

impl Broker {
    /// Starts a broker and returns once it accepts requests.
    ///
    /// # Errors
    /// See [`StartError`].
    pub async fn start(config: BrokerConfig) -> Result<BrokerHandle, StartError> {
        Self::start_unless(CancellationToken::new(), config).await
    }

    /// Like [`Self::start`], but cancelling `stop` ends the wait for a locked directory or for
    /// the registration.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub async fn start_unless(
        stop: CancellationToken,
        config: BrokerConfig,
    ) -> Result<BrokerHandle, StartError> {
        let descriptors = descriptors::raise_limit();
        let mut configs = Configs::new(config.node_id, &config.properties)?;
        let roles = Roles::from_configs(&configs);
        let stores = Stores::open(&configs)?;
        let voters = StaticVoters::from_configs(&configs)?;
        let (listeners, sockets) = listener::open(&config, roles, &voters).await?;
        let addr = listeners.primary().addr;
        let listeners = Arc::new(listeners);
        let sasl = SaslSettings::from_configs(&configs, &listeners)?;
        let mut additional = Vec::new();
        if roles.broker {
            additional = directories::additional(&configs, &config.data_dir);
        }
        expose_arguments(&mut configs, &config, &additional, &listeners);

        let shutdown = CancellationToken::new();
        let tasks = TaskTracker::new();
        let readiness = Arc::new(Readiness::default());
        let metrics = Arc::new(Metrics::new());
        let mut admin_addr = None;
        if let Some(address) = config.admin_listen {
            let access = crate::safety::Access::for_request(listeners.primary(), address)
                .map_err(|error| PropertiesError(vec![format!("the admin port: {error}")]))?;
            let admin = listener::bind(address).await?;
            admin_addr = admin.local_addr().ok();
            tasks.spawn(admin::serve(
                admin,
                descriptors::admin_connections(descriptors),
                access,
                Arc::clone(&readiness),
                Arc::clone(&metrics),
                shutdown.clone(),
            ));
        }

        let (failed, failure) = watch::channel(None);
        let background = (tasks.clone(), shutdown.clone());
        let mut servers = bootstrap::servers(&configs)?;
        if bootstrap::lists_only_this_node(&servers, &listeners) {
            if !servers.is_empty() {
                tracing::warn!(
                    "controller.quorum.bootstrap.servers lists only this node, so it bootstraps \
                     a new cluster if its disk is empty: list the other nodes too, if there are \
                     any"
                );
            }
            servers.clear();
        }
        roles.check(config.node_id, &voters, !servers.is_empty())?;
        check_links(&listeners, roles, voters.is_sole_voter(config.node_id) && servers.is_empty())?;
        let settings = peer_settings(&configs, config.node_id, &listeners.to_controllers);
        let startup_mode =
            StartupMode::detect(&config, &configs, &voters, &servers, settings.clone()).await?;
        let parts = Parts {
            roles,
            sasl,
            stores,
            startup_mode,
            voters,
            servers: servers.clone(),
            additional,
            config,
            configs: Arc::new(configs),
            listeners,
            metrics,
            failed: Arc::new(failed),
            descriptors,
            background,
            stop: stop.clone(),
            runtime: tokio::runtime::Handle::current(),
        };
        let opened = tokio::task::spawn_blocking(move || parts.open())
            .await
            .map_err(|error| StartError::Thread(std::io::Error::other(error)))?;
        let (broker, threads) = match opened {
            Ok(opened) => opened,
            Err(error) => {
                shutdown.cancel();
                return Err(error);
            }
        };
        let limits = limits(&broker.configs, &broker.metrics.network);
        listener::serve(
            &broker,
            &broker.listeners,
            &broker.metrics,
            sockets,
            &limits,
            (&tasks, &shutdown),
        );
        let controlled_shutdown = CancellationToken::new();
        if roles.broker {
            let archiver = broker.archiver.clone();
            let lifecycle =
                Arc::clone(&broker.lifecycle).run(controlled_shutdown.clone(), shutdown.clone());
            let stopping = controlled_shutdown.clone();
            let stopped = shutdown.clone();
            tasks.spawn(async move {
                if let Some(archiver) = archiver {
                    let read = stopping.run_until_cancelled(archiver.read_archived_ends());
                    stopped.run_until_cancelled(read).await;
                }
                lifecycle.await;
            });
            replication(&broker).start(&tasks, &shutdown);
            tasks.spawn(elections::reports::run(
                Arc::clone(&broker.cluster),
                Arc::clone(&broker.partitions),
                shutdown.clone(),
            ));
        } else {
            broker.lifecycle.start_as_controller();
        }
        if !servers.is_empty() {
            let discovery = bootstrap::Discovery {
                servers,
                settings,
                quorum: broker.cluster.quorum.clone(),
                peers: Arc::clone(&broker.cluster.controllers),
            };
            tasks.spawn(discovery.run(shutdown.clone()));
        }
        tasks.spawn(watchdog::run(Arc::clone(&broker.cluster), shutdown.clone()));
        tasks.spawn(periodic::run(Arc::clone(&broker.cluster), shutdown.clone()));
        tasks.spawn(elections::run(
            Arc::clone(&broker.cluster),
            Arc::clone(&broker.log_reports),
            shutdown.clone(),
        ));
        tasks.spawn(authentication::periodic::run(
            Arc::clone(&broker.authenticator),
            shutdown.clone(),
        ));
        tasks.spawn(sampler::run(
            Arc::clone(&broker.monitor),
            Arc::clone(&broker.listeners),
            Arc::clone(&broker.lifecycle),
            shutdown.clone(),
        ));
        if let Some(archiver) = &broker.archiver {
            tasks.spawn(Arc::clone(archiver).run(shutdown.clone()));
        }
        tasks.spawn(serve_when_ready(Arc::clone(&broker), readiness, shutdown.clone()));
        let handle = BrokerHandle {
            broker,
            addr,
            admin_addr,
            controlled_shutdown,
            shutdown,
            tasks,
            threads,
            failure,
        };
        if startup_mode == StartupMode::BootstrapStandalone {
            // Readiness does not depend on any other node.
            let Some(ready) = stop.run_until_cancelled(handle.ready()).await else {
                handle.shutdown().await?;
                return Err(StartError::Failed("it was stopped before it served".into()));
            };
            ready?;
        }
        Ok(handle)
    }
}

fn replication(broker: &Arc<Broker>) -> Replication {
    Replication {
        node_id: broker.cluster.node_id,
        partitions: Arc::clone(&broker.partitions),
        image: Arc::clone(&broker.image),
        peers: Arc::clone(&broker.cluster.peers),
        clock: Arc::clone(&broker.clock),
        epoch: Arc::clone(&broker.cluster.broker_epoch),
        configs: Arc::clone(&broker.configs),
        settings: ReplicationSettings::from_configs(&broker.configs),
        changes: Arc::new(IsrToController(Arc::clone(&broker.cluster))),
    }
}

/// Starts the tasks that run once the broker is serving.
async fn serve_when_ready(
    broker: Arc<Broker>,
    readiness: Arc<Readiness>,
    shutdown: CancellationToken,
) {
    tokio::select! {
        () = broker.lifecycle.serving() => {}
        () = shutdown.cancelled() => return,
    }
    let has_sasl = broker.authenticator.sasl.is_enabled();
    let caught_up = authorization::catch_up(
        &broker.authorization,
        &broker.cluster,
        &broker.lifecycle,
        has_sasl,
    );
    shutdown.run_until_cancelled(caught_up).await;
    if !broker.cluster.roles.broker {
        // A dedicated controller has no logs or groups, and is ready once it knows the leader.
        shutdown.run_until_cancelled(broker.cluster.quorum.wait_for_leader()).await;
        return readiness.mark_recovered(&broker);
    }
    broker.groups.start();
    broker.share_groups.start();
    broker.transactions.start();
    readiness.mark_recovered(&broker);
    let logs = Arc::new(Maintenance {
        partitions: Arc::clone(&broker.partitions),
        configs: Arc::clone(&broker.configs),
        image: Arc::clone(&broker.image),
        clock: Arc::clone(&broker.clock),
        metrics: Arc::clone(&broker.metrics),
    });
    let compacting = compaction::run(Arc::clone(&logs), shutdown.clone());
    let integrity = Integrity {
        cluster: Arc::clone(&broker.cluster),
        partitions: Arc::clone(&broker.partitions),
        archiver: broker.archiver.clone(),
        metrics: Arc::clone(&broker.metrics),
    };
    tokio::join!(integrity.run(shutdown.clone()), housekeeping::run(logs, shutdown), compacting);
}
