//! A source without records that counts task starts and detects concurrent duplicates.

use std::collections::BTreeMap;
use std::time::Duration;

use connect::api::{
    ConnectError, Connector, Plugin, SourceConnector, SourceRecord, SourceTask, SourceTaskContext,
};
use connect::config::{Config, ConfigDef};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;

pub(super) const PLUGIN: Plugin = Plugin::Source("Probe", || Box::new(Probe(Duration::ZERO)));

/// The same connector, whose tasks take long to start and to stop.
pub(super) const SLOW_PLUGIN: Plugin =
    Plugin::Source("Probe", || Box::new(Probe(Duration::from_millis(1500))));

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Runs {
    pub(super) starts: u32,
    pub(super) polls: u32,
    pub(super) now: u32,
    pub(super) max_concurrent: u32,
}

/// Keyed by connector and task. Each test uses a distinct connector name.
static RUNS: Mutex<BTreeMap<(String, u32), Runs>> = Mutex::new(BTreeMap::new());

pub(super) fn runs(connector: &str) -> Vec<Runs> {
    RUNS.lock().iter().filter(|((name, _), _)| name == connector).map(|(_, runs)| *runs).collect()
}

/// Holds the delay of task start and stop.
struct Probe(Duration);

impl Connector for Probe {
    fn config_def(&self) -> ConfigDef {
        ConfigDef::new()
    }

    fn task_configs(&self, config: &Config, max: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone(); max as usize])
    }

    fn task_class(&self) -> &'static str {
        "ProbeTask"
    }
}

impl SourceConnector for Probe {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(ProbeTask { id: None, delay: self.0 })
    }
}

struct ProbeTask {
    id: Option<(String, u32)>,
    delay: Duration,
}

impl SourceTask for ProbeTask {
    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        let id = self.id.insert((config["name"].clone(), context.task));
        let mut all = RUNS.lock();
        let runs = all.entry(id.clone()).or_default();
        runs.starts += 1;
        runs.now += 1;
        runs.max_concurrent = runs.max_concurrent.max(runs.now);
        Box::pin(tokio::time::sleep(self.delay).map(Ok))
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        RUNS.lock().get_mut(self.id.as_ref().unwrap()).unwrap().polls += 1;
        Box::pin(async {
            tokio::time::sleep(Duration::from_millis(100)).await;
            Ok(Vec::new())
        })
    }

    /// Slow, so that a worker which does not wait for it is noticed.
    fn stop(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(tokio::time::sleep(Duration::from_millis(200) + self.delay))
    }
}

impl Drop for ProbeTask {
    fn drop(&mut self) {
        if let Some(id) = &self.id {
            RUNS.lock().get_mut(id).unwrap().now -= 1;
        }
    }
}
