//! Replicas and folders that are not a broker's any more, as `broker::partition::registry` removes them.

use protocol::{ErrorCode, Str, Uuid};
use quorum::MetadataImage;
use replica::Changed;
use storage::{DiskError, Folder};

use super::Mistake;
use super::apply::BY_NAME;
use super::hosted::Hosted;
use super::message::Key;
use super::world::World;

impl World {
    /// Puts the folders aside that a process has found and no topic of `image` claims, as `broker::partition::housekeeping` does.
    pub(super) fn put_strays_aside(
        &mut self,
        machine: usize,
        image: &MetadataImage,
    ) -> Result<(), DiskError> {
        let forgets = self.has(Mistake::DeletionForgotten);
        let by_name = self.has(Mistake::FoldersByName);
        let keeps = self.has(Mistake::RemovedStayInCheckpoints);
        let id = machine as i32;
        let Some(process) = self.process(machine) else { return Ok(()) };
        let log_dir = &process.log_dir;
        let mut strays = if forgets { Vec::new() } else { log_dir.folders()? };
        strays.retain(|Folder { topic, partition, topic_id }| {
            let by_id = topic_id.as_deref().filter(|_| !by_name);
            !image.claims(id, topic, *partition, by_id)
        });
        if !keeps {
            log_dir.forget_others(|topic, partition| image.claims(id, topic, partition, None))?;
        }
        worst(log_dir.put_all_aside(&strays))?;
        let mut names = log_dir.disk().list(log_dir.path())?;
        names.retain(|name| name.ends_with("-stray"));
        process.strays = names;
        process.opened = true;
        Ok(())
    }

    /// Replicas that are not this node's any more end, and their folders go: first of all, because others may take their names.
    pub(super) fn remove_what_leaves(
        &mut self,
        machine: usize,
        image: &MetadataImage,
    ) -> Result<(), DiskError> {
        let by_name = self.has(Mistake::OpensBeforeRemoving);
        let of_any_id = self.has(Mistake::FoldersByName);
        let id = machine as i32;
        let Some(process) = self.process(machine) else { return Ok(()) };
        let offline = process.offline.extract_if(.., |key, _| !image.hosts(id, &key.0, key.1));
        let offline: Vec<Key> = offline.map(|(key, _)| key).collect();
        let leaves = process.partitions.extract_if(.., |key, _| !image.hosts(id, &key.0, key.1));
        let mut leaves: Vec<(Key, Hosted)> = leaves.collect();
        let mut folders = Vec::new();
        for key in offline {
            if let Some(topic) = process.applied.topic_by_id(&key.0) {
                folders.push(folder(&topic.name, key, key.0.to_string()));
            }
        }
        for (key, hosted) in &mut leaves {
            // Who waits is told below.
            let _: Changed = hosted.replica.remove();
            let name = image.topic(&hosted.topic).filter(|_| by_name);
            let topic_id = name.map_or(key.0, |topic| topic.id).to_string();
            let topic_id = if of_any_id { BY_NAME.to_owned() } else { topic_id };
            folders.push(folder(&hosted.topic, *key, topic_id));
        }
        if !folders.is_empty() {
            worst(process.log_dir.remove_logs(&folders))?;
        }
        for (key, mut hosted) in leaves {
            self.say(|| format!("{machine} removes {}-{} of {}", hosted.topic, key.1, key.0));
            let waits = std::mem::take(&mut hosted.waits);
            if let Some(process) = self.process(machine) {
                process.keep_former(key, hosted);
            }
            self.fail_waits(machine, key, waits, ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        Ok(())
    }

    /// Coordinators forget what was committed for topics that are gone since the last image.
    pub(super) fn forget_deleted(&mut self, machine: usize, image: &MetadataImage) {
        let Some(process) = self.process(machine) else { return };
        let before = process.applied.topics().iter();
        let deleted = before.filter(|topic| image.topic_by_id(&topic.id).is_none());
        let deleted: Vec<(Str, Uuid)> =
            deleted.map(|topic| (topic.name.clone(), topic.id)).collect();
        if !deleted.is_empty() && !self.has(Mistake::OffsetsByName) {
            self.forget_offsets(machine, &deleted);
        }
    }
}

fn folder(topic: &str, key: Key, topic_id: String) -> Folder {
    Folder { topic: topic.to_owned(), partition: key.1, topic_id: Some(topic_id) }
}

/// The broker only notes errors of single folders. Here the disk is as it should be, or the process ends.
fn worst(errors: Vec<DiskError>) -> Result<(), DiskError> {
    errors.into_iter().find(|error| !error.is_transient()).map_or(Ok(()), Err)
}
