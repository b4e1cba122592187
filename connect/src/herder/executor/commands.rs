//! Starts and stops connectors and tasks, and keeps their handles for as long as they run.

use std::sync::Arc;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{Executor, TaskHandle};
use crate::herder::cluster::Owner;
use crate::herder::connector_run::run_connector;
use crate::herder::machine::{Command, Event};
use crate::herder::status_record::StatusRecord;
use crate::runtime::owner::OnlyWorker;
use crate::runtime::progress::Progress;
use crate::runtime::task::{TaskLaunch, supervise_for};

impl Executor {
    pub(super) fn forget_ended(&mut self, event: &Event) {
        match event {
            Event::TaskFailed { id, epoch, .. } | Event::TaskStopped { id, epoch }
                if self.tasks.get(id).is_some_and(|handle| handle.epoch == *epoch) =>
            {
                self.restarts.retain(|_, timer| !timer.is_cancelled());
                self.restarts.extend(self.tasks.remove_entry(id).map(|(id, run)| (id, run.stop)));
                self.progress.lock().remove(id);
            }
            Event::ConnectorFailed { name, epoch, .. }
            | Event::ConnectorStopped { name, epoch }
                if self.connectors.get(name).is_some_and(|handle| handle.epoch == *epoch) =>
            {
                self.connectors.remove(name);
            }
            _ => {}
        }
    }

    pub(super) fn carry_out(&mut self, command: Command) {
        match command {
            Command::StartConnector { name, epoch, config } => {
                let (shared, events) = (Arc::clone(&self.shared), self.events.clone());
                let handle = run_connector(shared, events, &name, epoch, config);
                self.connectors.insert(name, handle);
            }
            Command::StopConnector { name, epoch } => {
                if let Some(handle) = self.connectors.get(&name).filter(|h| h.epoch == epoch) {
                    handle.stop.cancel();
                }
            }
            Command::SplitWork { name, epoch } => {
                if let Some(handle) = self.connectors.get(&name).filter(|h| h.epoch == epoch) {
                    handle.split.notify_one();
                }
            }
            Command::WriteConfig { name, epoch, records } => {
                self.configs.put(name, (epoch, records));
            }
            Command::StartTask { id, epoch, spec, paused } => {
                if let Some(timer) = self.restarts.remove(&id) {
                    timer.cancel();
                }
                let stop = CancellationToken::new();
                let (paused, pauses) = watch::channel(paused);
                let progress = Arc::new(Progress::default());
                self.progress.lock().insert(id.clone(), Arc::clone(&progress));
                self.tasks.insert(id.clone(), TaskHandle { epoch, stop: stop.clone(), paused });
                let events = Arc::new(self.events.clone());
                let start = TaskLaunch { id, epoch, spec, paused: pauses, stop, progress, events };
                let shared = Arc::clone(&self.shared);
                match self.worker.as_ref().map(|worker| Owner::new(worker, &start.id, &start.spec))
                {
                    Some(owner) => tokio::spawn(supervise_for(Arc::new(owner), shared, start)),
                    None => tokio::spawn(supervise_for(Arc::new(OnlyWorker), shared, start)),
                };
            }
            Command::StopTask { id, epoch } => {
                if let Some(handle) = self.tasks.get(&id).filter(|handle| handle.epoch == epoch) {
                    handle.stop.cancel();
                }
            }
            Command::PauseTask { id, epoch, paused } => {
                if let Some(handle) = self.tasks.get(&id).filter(|handle| handle.epoch == epoch) {
                    handle.paused.send_replace(paused);
                }
            }
            Command::WriteStatus(record) => self.put_status(&record),
        }
    }

    fn put_status(&self, record: &StatusRecord) {
        if !self.status_topic.is_empty() {
            let (key, value) = record.encode();
            self.statuses.put(key, value);
        }
    }
}
