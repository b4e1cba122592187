//! A network between client and broker that can be cut: connections end after so many bytes, in either direction.
//!
//! `pass` carries the frames, and `answers` changes what the broker says.

mod answers;
mod pass;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use client::{Client, ClientConfig};
use parking_lot::Mutex;
use protocol::{ApiKey, ErrorCode};
use test_proxy::Framing;

/// No cut is due.
const NEVER: i64 = i64::MAX / 2;

pub(crate) struct Proxy {
    pub(crate) address: String,
    state: Arc<State>,
}

struct State {
    /// Bytes that still pass, all connections together.
    budget: AtomicI64,
    cuts: AtomicU64,
    /// So many answers of this API are lost.
    lost: Mutex<Option<(ApiKey, u32)>>,
    /// The next answer of this API is an error, though the broker has done what it was asked.
    failing: Mutex<Option<(ApiKey, ErrorCode)>>,
    /// The next answer of this API does not come, nor does any behind it on its connection.
    hanging: Mutex<Option<ApiKey>>,
    /// The next assignment is refused: the coordinator knows another member by the instance id.
    fence_member: AtomicBool,
    host: String,
    port: u16,
    /// Highest versions of APIs that the broker is made to speak.
    highest: Vec<(ApiKey, i16)>,
    /// The client is told that the cluster has finalized no feature.
    no_features: bool,
    /// How long an assignment takes to arrive.
    assignment_delay: Duration,
}

impl Proxy {
    /// Listens, and passes on to the broker. Metadata is changed on the way so that the client comes back here.
    pub(crate) fn start(broker: &str) -> Self {
        Self::with_versions(broker, &[])
    }

    /// As [`Proxy::start`]; of some APIs the client is told that the broker speaks no higher versions than these.
    pub(crate) fn with_versions(broker: &str, highest: &[(ApiKey, i16)]) -> Self {
        Self::listen(broker, highest, Duration::ZERO, false)
    }

    /// As [`Proxy::start`]; the client is told that the cluster has finalized no feature.
    pub(crate) fn without_features(broker: &str) -> Self {
        Self::listen(broker, &[], Duration::ZERO, true)
    }

    /// As [`Proxy::start`]; the answers to SyncGroup take this long.
    pub(crate) fn with_late_assignments(broker: &str, delay: Duration) -> Self {
        Self::listen(broker, &[], delay, false)
    }

    fn listen(
        broker: &str,
        highest: &[(ApiKey, i16)],
        assignment_delay: Duration,
        no_features: bool,
    ) -> Self {
        let relay = test_proxy::Proxy::bind().unwrap();
        let address = relay.address();
        let state = Arc::new(State {
            budget: AtomicI64::new(NEVER),
            cuts: AtomicU64::new(0),
            lost: Mutex::new(None),
            failing: Mutex::new(None),
            hanging: Mutex::new(None),
            fence_member: AtomicBool::new(false),
            host: address.ip().to_string(),
            port: address.port(),
            highest: highest.to_vec(),
            no_features,
            assignment_delay,
        });
        let shared = Arc::clone(&state);
        relay.serve(broker.to_owned(), Framing::Kafka, move |_| Some(pass::filter(shared.clone())));
        Self { address: address.to_string(), state }
    }

    /// A client that does not wait long before it tries again.
    pub(crate) fn client(&self) -> Client {
        Client::new(self.config())
    }

    /// The settings of [`Proxy::client`].
    pub(crate) fn config(&self) -> ClientConfig {
        ClientConfig { retry_backoff_ms: 2, ..ClientConfig::new(&self.address) }
    }

    /// Cuts every connection that carries traffic once so many more bytes have passed.
    pub(crate) fn cut_soon(&self, bytes: u64) {
        self.state.budget.store(bytes as i64, Ordering::SeqCst);
    }

    /// Cuts the connection when the broker has answered a request of this API, instead of passing on the answer.
    pub(crate) fn lose_next(&self, api: ApiKey) {
        self.lose(api, 1);
    }

    /// As [`Proxy::lose_next`], for so many answers.
    pub(crate) fn lose(&self, api: ApiKey, answers: u32) {
        *self.state.lost.lock() = Some((api, answers)).filter(|(_, answers)| *answers > 0);
    }

    /// As a broker that stands still once it has done what it was asked: the connection stays open, and nothing more comes.
    pub(crate) fn hang_next(&self, api: ApiKey) {
        *self.state.hanging.lock() = Some(api);
    }

    /// Answers the next request of this API with an error, though it has had its effect.
    pub(crate) fn fail_next(&self, api: ApiKey, code: ErrorCode) {
        *self.state.failing.lock() = Some((api, code));
    }

    /// Answers the next SyncGroup as a coordinator does that knows another member by the instance id.
    pub(crate) fn fence_next_member(&self) {
        self.state.fence_member.store(true, Ordering::SeqCst);
    }

    pub(crate) fn cuts(&self) -> u64 {
        self.state.cuts.load(Ordering::SeqCst)
    }
}
