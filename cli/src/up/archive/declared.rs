//! Validates the declared archive, backups and restores.

use std::collections::BTreeMap;

use crds::cluster::archive::{ArchiveError, BrokerSettings, RECOVERY_URL, URL};
use crds::cluster::resource::ClusterSpec;
use crds::{BackupSpec, LocalRef, RestoreSpec, ScheduledBackupSpec};

use crate::up::desired::Desired;
use crate::up::load::absolute;
use crate::up::object::{Declared, Kind, ObjectKey, ValidationError};
use crate::up::references::{References, check_unique};
use crate::up::settings::Config;

/// The objects that use the archive, in the order of their files.
#[derive(Debug, Default)]
pub(crate) struct LoadedArchive {
    pub(crate) backups: Vec<Declared<BackupSpec>>,
    pub(crate) schedules: Vec<Declared<ScheduledBackupSpec>>,
    pub(crate) restores: Vec<Declared<RestoreSpec>>,
    /// Whether the files may have a `spec.archive` or `spec.bootstrap.recovery`, even an invalid one.
    pub(crate) may_be_declared: bool,
}

/// The valid objects that use the archive, by name.
#[derive(Debug, Default)]
pub(crate) struct DesiredArchive {
    pub(crate) backups: BTreeMap<String, Declared<BackupSpec>>,
    pub(crate) schedules: BTreeMap<String, Declared<ScheduledBackupSpec>>,
    pub(crate) restores: BTreeMap<String, Declared<RestoreSpec>>,
    /// Whether the files may have a `spec.archive` or `spec.bootstrap.recovery`, even an invalid one.
    pub(crate) may_be_declared: bool,
}

impl DesiredArchive {
    pub(crate) fn keys(&self) -> impl Iterator<Item = ObjectKey> {
        let key = |kind| move |name: &String| ObjectKey::new(kind, name);
        let backups = self.backups.keys().map(key(Kind::Backup));
        let schedules = self.schedules.keys().map(key(Kind::ScheduledBackup));
        backups.chain(schedules).chain(self.restores.keys().map(key(Kind::Restore)))
    }
}

impl Desired {
    pub(crate) fn add_archive_objects(
        &mut self,
        loaded: LoadedArchive,
        references: &mut References,
    ) {
        let LoadedArchive { backups, schedules, restores, may_be_declared } = loaded;
        self.archive = DesiredArchive {
            backups: self.accept(Kind::Backup, backups, references, |it| &it.cluster_ref),
            schedules: self
                .accept(Kind::ScheduledBackup, schedules, references, |it| &it.cluster_ref),
            restores: self.accept(Kind::Restore, restores, references, |it| &it.cluster_ref),
            may_be_declared,
        };
    }

    /// Rejects duplicates and references to another cluster, and returns the other objects.
    fn accept<S>(
        &mut self,
        kind: Kind,
        objects: Vec<Declared<S>>,
        references: &mut References,
        cluster_ref: fn(&S) -> &LocalRef,
    ) -> BTreeMap<String, Declared<S>> {
        let mut accepted = BTreeMap::new();
        for object in objects {
            let location = object.origin.at(&["spec", "clusterRef", "name"]);
            if let Err(duplicate) = check_unique(kind, &object, &accepted) {
                self.unidentified.push(duplicate);
            } else if let Err(error) = references.cluster(&cluster_ref(&object.spec).name, location)
            {
                self.reject(ObjectKey::new(kind, object.name), error);
            } else {
                accepted.insert(object.name.clone(), object);
            }
        }
        accepted
    }

    /// Adds the Cluster's archive and recovery to its `spec.config`, or rejects the Cluster.
    pub(crate) fn configure_archive(&mut self) {
        let Some(mut cluster) = self.cluster.take() else { return };
        match broker_config(&cluster) {
            Ok(config) => {
                cluster.spec.config.extend(config);
                self.cluster = Some(cluster);
            }
            Err(error) => self.reject(ObjectKey::new(Kind::Cluster, cluster.name), error),
        }
    }
}

/// Returns the broker configs, with absolute directories. Secrets are not available here, so a
/// cloud store to recover from gets its credentials from the environment.
fn broker_config(cluster: &Declared<ClusterSpec>) -> Result<Config, ValidationError> {
    if cluster.spec.standby.is_some() {
        let message = "vltava up does not run standby clusters; remove spec.standby, or run plain \
                       brokers with archive.peer.url and use `vltava standby`";
        return Err(cluster.reject(&["standby"], message));
    }
    let rejected = |error: ArchiveError| {
        let message = error.to_string();
        match &error {
            ArchiveError::ManagedConfig(key) => cluster.reject(&["config", key], message),
            _ if message.starts_with("spec.bootstrap") => cluster.reject(&["bootstrap"], message),
            _ => cluster.reject(&["archive"], message),
        }
    };
    let settings = BrokerSettings::of(&cluster.spec).map_err(rejected)?;
    let [own, source] = [URL, RECOVERY_URL]
        .map(|key| Some(absolute(&cluster.origin.dir().join(settings.directory(key)?))));
    if own.is_none() && cluster.spec.archive.is_some() {
        // A trial of production manifests must not claim the production bucket.
        let message =
            "vltava up writes its archive only to a directory; write one, such as 'archive'";
        return Err(cluster.reject(&["archive", "url"], message));
    }
    if own.is_some() && own == source {
        return Err(rejected(ArchiveError::SameLocation));
    }
    let mut config = settings.config;
    for (key, directory) in [(URL, own), (RECOVERY_URL, source)] {
        config.extend(directory.map(|it| (key.to_owned(), it.display().to_string())));
    }
    Ok(config)
}
