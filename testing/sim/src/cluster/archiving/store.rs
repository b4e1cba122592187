//! A strongly consistent object store behind an unreliable network.
//!
//! A request runs in the scenario's process. It can therefore take effect after its timeout, and after
//! the broker that sent it has died.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use archive::Bucket;
use archive_api::store::{KeyFilter, Store, StoreError, StoreResult};
use bytes::Bytes;
use parking_lot::Mutex;
use sim_runtime::sync::{mpsc, oneshot};
use sim_runtime::task::block_on;
use sim_runtime::thread;
use sim_runtime::time::elapsed_ms;

use super::URLS;
use super::hazards::Defect;
use super::plan::REQUEST_TIMEOUT_MS;
use crate::cluster::checks::points;
use crate::cluster::world::{Phase, World};
use crate::cluster::{one_in, pick, sleep_ms, trace};

/// The longest time after which a request still takes effect.
const MAX_DELAY_MS: u64 = 3_000;
/// One in this many deletions and commits of points fails during the fault phase.
const CRITICAL_FAILURE_ODDS: u32 = 10;
/// One in this many objects that a cluster reads from its peer is corrupt during the fault phase.
const CORRUPTION_ODDS: u32 = 60;
/// The position of the flipped bit in a corrupt object.
const CORRUPT_BYTE: u64 = 12;

#[derive(Debug)]
enum Operation {
    Put { content: Bytes, may_replace: bool },
    Get(Option<Range<u64>>),
    List { after: String },
    Delete,
}

#[derive(Debug, Default)]
struct Response {
    content: Bytes,
    keys: Vec<String>,
}

impl Response {
    /// Flips a bit of the object, if the response to `range` has it.
    fn corrupt(&mut self, range: Option<&Range<u64>>) {
        let mut content = self.content.to_vec();
        let at = CORRUPT_BYTE.checked_sub(range.map_or(0, |range| range.start));
        if let Some(byte) = at.and_then(|at| content.get_mut(at as usize)) {
            *byte ^= 1;
        }
        self.content = content.into();
    }
}

#[derive(Debug)]
struct Request {
    machine: usize,
    url: &'static str,
    key: String,
    operation: Operation,
    reply_to: oneshot::Sender<Result<Response, StoreError>>,
}

/// The fate of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fate {
    Normal,
    /// It succeeds, but may take most of its timeout.
    Slow,
    /// It fails without an effect.
    Rejected,
    /// It has no effect and no response.
    Lost,
    /// It takes effect, and then fails.
    FailedAfterEffect,
    /// It takes effect, but has no response.
    ResponseLost,
    /// It takes effect after its timeout.
    Late,
}

const FAILURES: &[Fate] = &[
    Fate::Slow,
    Fate::Rejected,
    Fate::Lost,
    Fate::FailedAfterEffect,
    Fate::ResponseLost,
    Fate::Late,
    Fate::Late,
];

/// The objects under one URL. Clones share them.
#[derive(Debug, Clone, Default)]
pub(in crate::cluster) struct Objects(Arc<Mutex<BTreeMap<String, Bytes>>>);

impl Objects {
    pub(in crate::cluster) fn contains(&self, key: &str) -> bool {
        self.0.lock().contains_key(key)
    }

    pub(in crate::cluster) fn keys(&self) -> Vec<String> {
        self.0.lock().keys().cloned().collect()
    }

    /// Removes and returns all objects.
    pub(super) fn take(&self) -> Self {
        Self(Arc::new(Mutex::new(std::mem::take(&mut self.0.lock()))))
    }

    pub(super) fn bucket(&self, url: &str) -> Bucket {
        Bucket::new(url, Arc::new(Endpoint::Direct(self.clone())))
    }

    fn apply(&self, key: &str, operation: &Operation) -> Result<Response, StoreError> {
        let mut objects = self.0.lock();
        let mut response = Response::default();
        match operation {
            Operation::Put { may_replace: false, .. } if objects.contains_key(key) => {
                return Err(StoreError::AlreadyExists);
            }
            Operation::Put { content, .. } => {
                let old = objects.insert(key.to_owned(), content.clone());
                assert!(old.is_none_or(|old| old == content), "the object {key} is overwritten");
            }
            Operation::Get(range) => {
                let content = objects.get(key).ok_or(StoreError::NotFound)?;
                let Range { start, end } = range.clone().unwrap_or(0..u64::MAX);
                let clamp = |position: u64| position.min(content.len() as u64) as usize;
                response.content = content.slice(clamp(start)..clamp(end));
            }
            Operation::List { after } => {
                let prefix = format!("{key}/");
                // A store may list in any order.
                let keys = objects.keys().rev().filter(|it| it.starts_with(&prefix) && *it > after);
                response.keys = keys.cloned().collect();
            }
            Operation::Delete => drop(objects.remove(key)),
        }
        Ok(response)
    }
}

#[derive(Debug)]
enum Endpoint {
    /// Responds immediately, for checks.
    Direct(Objects),
    Remote {
        machine: usize,
        url: &'static str,
        requests: mpsc::UnboundedSender<Request>,
    },
}

impl Endpoint {
    async fn call(&self, key: &str, operation: Operation) -> Result<Response, StoreError> {
        match *self {
            Self::Direct(ref objects) => objects.apply(key, &operation),
            Self::Remote { machine, url, ref requests } => {
                let (reply_to, response) = oneshot::channel();
                // The service ends only with the run.
                requests.send(Request { machine, url, key: key.into(), operation, reply_to }).ok();
                match response.await {
                    Ok(response) => response,
                    Err(_) => std::future::pending().await,
                }
            }
        }
    }
}

impl Store for Endpoint {
    fn put<'a>(&'a self, key: &'a str, parts: Vec<Bytes>) -> StoreResult<'a, ()> {
        let operation = Operation::Put { content: parts.concat().into(), may_replace: true };
        Box::pin(async move { self.call(key, operation).await.map(drop) })
    }

    fn create<'a>(&'a self, key: &'a str, content: Bytes) -> StoreResult<'a, ()> {
        let operation = Operation::Put { content, may_replace: false };
        Box::pin(async move { self.call(key, operation).await.map(drop) })
    }

    fn get<'a>(&'a self, key: &'a str, range: Option<Range<u64>>) -> StoreResult<'a, Bytes> {
        Box::pin(async move { Ok(self.call(key, Operation::Get(range)).await?.content) })
    }

    fn scan<'a>(
        &'a self,
        directory: &'a str,
        after: &'a str,
        filter: KeyFilter,
    ) -> StoreResult<'a, Vec<String>> {
        let operation = Operation::List { after: after.to_owned() };
        Box::pin(async move {
            let mut keys = self.call(directory, operation).await?.keys;
            keys.retain(|key| filter(key));
            Ok(keys)
        })
    }

    fn delete<'a>(&'a self, key: &'a str) -> StoreResult<'a, ()> {
        Box::pin(async move { self.call(key, Operation::Delete).await.map(drop) })
    }
}

#[derive(Debug, Clone, Copy)]
struct Outage {
    /// The only machine that is affected, if not all are.
    machine: Option<usize>,
    fate: Fate,
    until_ms: u64,
}

/// The store as one cluster reaches it.
#[derive(Debug)]
pub(in crate::cluster) struct Service {
    requests: mpsc::UnboundedSender<Request>,
    receiver: RefCell<Option<mpsc::UnboundedReceiver<Request>>>,
    outages: RefCell<Vec<Outage>>,
    /// Whether the other cluster's archive rejects all requests.
    pub(in crate::cluster) is_source_offline: Cell<bool>,
    /// Whether an object of the peer has been corrupted in transit.
    pub(in crate::cluster) has_corrupted_copy: Cell<bool>,
    /// The time by which all delayed requests have taken effect.
    delayed_until_ms: Cell<u64>,
}

impl Default for Service {
    fn default() -> Self {
        let (requests, receiver) = mpsc::unbounded_channel();
        Self {
            requests,
            receiver: RefCell::new(Some(receiver)),
            outages: RefCell::default(),
            is_source_offline: Cell::default(),
            has_corrupted_copy: Cell::default(),
            delayed_until_ms: Cell::default(),
        }
    }
}

impl Service {
    /// Returns the stores of a machine, by URL.
    pub(in crate::cluster) fn stores(&self, machine: usize) -> BTreeMap<String, Arc<dyn Store>> {
        let store = |url: &'static str| -> (String, Arc<dyn Store>) {
            let requests = self.requests.clone();
            (url.to_owned(), Arc::new(Endpoint::Remote { machine, url, requests }))
        };
        URLS.into_iter().flatten().map(store).collect()
    }

    /// Makes the requests of one or all machines fail or hang.
    pub(in crate::cluster) fn interrupt(&self, machine: Option<usize>, until_ms: u64) {
        let fate = pick(&[Fate::Rejected, Fate::Lost]);
        self.outages.borrow_mut().push(Outage { machine, fate, until_ms });
    }

    pub(in crate::cluster) fn end_outages(&self) {
        self.outages.take();
    }

    /// Describes a delayed request that may still change the store.
    pub(super) fn pending_request(&self) -> Option<String> {
        let until_ms = self.delayed_until_ms.get();
        (elapsed_ms() <= until_ms).then(|| format!("a request is delayed until {until_ms} ms"))
    }
}

/// Serves the cluster's requests.
pub(in crate::cluster) fn serve(world: &Rc<World>) {
    let mut requests = world.archives.service.receiver.take().expect("it is started once");
    while let Some(request) = block_on(requests.recv()) {
        world.spawn(move |world| world.handle(request));
    }
}

impl World {
    fn handle(&self, request: Request) {
        self.count("store requests");
        self.record_known_point(&request);
        let fate = self.fate(&request);
        let latency_us = self.plan.archive().latency_us;
        let travel = || {
            thread::sleep(Duration::from_micros(fastrand::u64(100..latency_us / 2)));
        };
        if fate != Fate::Normal {
            self.count("store faults");
            trace!("the request of {} for {} is {fate:?}", request.machine, request.key);
        }
        let delay_ms = match fate {
            Fate::Slow => fastrand::u64(..REQUEST_TIMEOUT_MS),
            Fate::Late => fastrand::u64(REQUEST_TIMEOUT_MS..MAX_DELAY_MS),
            _ => 0,
        };
        travel();
        if delay_ms > 0 {
            let until_ms = &self.archives.service.delayed_until_ms;
            until_ms.set(until_ms.get().max(elapsed_ms() + delay_ms + 1));
            sleep_ms(delay_ms);
        }
        let failure = || Err(StoreError::Failed("503 Service Unavailable".to_owned()));
        let response = match fate {
            Fate::Lost => return,
            Fate::Rejected => failure(),
            Fate::Normal | Fate::Slow => self.execute(&request),
            Fate::FailedAfterEffect => self.execute(&request).and(failure()),
            Fate::ResponseLost | Fate::Late => return drop(self.execute(&request)),
        };
        travel();
        // The caller may have timed out or died.
        request.reply_to.send(response).ok();
    }

    fn record_known_point(&self, request: &Request) {
        let Request { machine, key, operation, .. } = request;
        // A repair writes chunks with earlier numbers.
        if matches!(operation, Operation::Put { .. })
            && let Some(name) = key.strip_suffix(".tail").or(key.strip_suffix(".page"))
            && let Some(Ok(next)) = name.split(['/', '-']).nth(1).map(str::parse::<u64>)
            && let Some(process) = self.machines[*machine].process.get()
        {
            self.archives.known_points.borrow_mut().insert(*machine, (process, next - 1));
        }
    }

    fn fate(&self, request: &Request) -> Fate {
        let service = &self.archives.service;
        if request.url != self.archives.own.url() && service.is_source_offline.get() {
            return Fate::Rejected;
        }
        let applies = |outage: &Outage| {
            elapsed_ms() < outage.until_ms && outage.machine.is_none_or(|id| id == request.machine)
        };
        if let Some(outage) = service.outages.borrow().iter().copied().find(applies) {
            return outage.fate;
        }
        let odds = match request.operation {
            Operation::Put { .. } if request.key.starts_with("points/") => CRITICAL_FAILURE_ODDS,
            Operation::Delete => CRITICAL_FAILURE_ODDS,
            _ => self.plan.archive().failure_odds,
        };
        if self.phase.get() != Phase::Faults || !one_in(odds) {
            return Fate::Normal;
        }
        pick(FAILURES)
    }

    /// Reads the source of a recovery, or the peer's archive. The link to a peer can corrupt objects.
    fn read_other_archive(&self, request: &Request) -> Result<Response, StoreError> {
        let peer = self.peer.get().map(|peer| &peer.archives.own);
        let archive = peer.or(self.archives.source.as_ref());
        let objects = archive.and_then(|archive| archive.objects_at(request.url));
        let objects = objects.expect("the cluster knows no other URL");
        let mut response = objects.apply(&request.key, &request.operation)?;
        if let Operation::Get(range) = &request.operation
            && (peer.is_some() && self.phase.get() == Phase::Faults && one_in(CORRUPTION_ODDS))
        {
            self.count("corrupt copies");
            self.archives.service.has_corrupted_copy.set(true);
            response.corrupt(range.as_ref());
        }
        Ok(response)
    }

    pub(in crate::cluster) fn has_object(&self, key: &str) -> bool {
        self.archives.own.objects.contains(key)
    }

    fn execute(&self, request: &Request) -> Result<Response, StoreError> {
        let Request { machine, key, operation, .. } = request;
        let is_read = matches!(operation, Operation::Get(_) | Operation::List { .. });
        let Some(objects) = self.archives.own.objects_at(request.url) else {
            assert!(is_read, "broker {machine} changes {key} in the archive of another cluster");
            return self.read_other_archive(request);
        };
        if request.url != self.archives.own.url() {
            return objects.apply(key, operation);
        }
        let hazards = &self.archives.hazards;
        if matches!(operation, Operation::Put { may_replace: true, .. } | Operation::Delete) {
            hazards.repair(key);
        }
        if let Operation::Put { content, may_replace: true } = operation
            && hazards.was_damaged(key)
            && let Ok(old) = objects.apply(key, &Operation::Get(None))
        {
            // A repair can be repeated or delayed, and may know other producers each time.
            let records = self.archives.own.points.borrow().batch_bytes(key);
            let length = records.unwrap_or(old.content.len());
            assert!(content.starts_with(&old.content[..length]), "the repair of {key} changes it");
            objects.apply(key, &Operation::Delete)?;
        }
        let mut response = objects.apply(key, operation)?;
        response.keys.retain(|key| hazards.defect(key) != Some(Defect::Missing));
        match (hazards.defect(key), operation) {
            (Some(Defect::Missing), _) => return Err(StoreError::NotFound),
            (Some(Defect::Unreadable), _) => return Err(StoreError::Failed("403".to_owned())),
            (Some(Defect::Corrupt), Operation::Get(range)) => response.corrupt(range.as_ref()),
            _ => {}
        }
        match operation {
            Operation::Put { .. } => points::check_written(self, key),
            Operation::Delete => points::check_deleted(self, key),
            Operation::Get(_) | Operation::List { .. } => {}
        }
        Ok(response)
    }
}
