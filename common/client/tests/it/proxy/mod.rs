//! A fault-injecting proxy that can cut connections after a given number of bytes.
//!
//! `filter` forwards frames and `responses` rewrites responses.

mod filter;
mod responses;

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
    /// Bytes left before a cut, across all connections.
    budget: AtomicI64,
    cuts: AtomicU64,
    /// API and number of responses to drop.
    lost: Mutex<Option<(ApiKey, u32)>>,
    /// Replaces the API's next response with an error, after the request takes effect.
    failing: Mutex<Option<(ApiKey, ErrorCode)>>,
    /// Stalls the connection at the API's next response.
    hanging: Mutex<Option<ApiKey>>,
    /// Fails the next SyncGroup with FENCED_INSTANCE_ID.
    fence_member: AtomicBool,
    host: String,
    port: u16,
    /// Maximum API versions to advertise.
    highest: Vec<(ApiKey, i16)>,
    /// Hides the cluster's finalized features.
    no_features: bool,
    /// How long an assignment takes to arrive.
    assignment_delay: Duration,
}

impl Proxy {
    /// Starts the proxy. It rewrites metadata so that the client keeps using it.
    pub(crate) fn start(broker: &str) -> Self {
        Self::with_versions(broker, &[])
    }

    /// Like [`Proxy::start`], but caps the advertised API versions.
    pub(crate) fn with_versions(broker: &str, highest: &[(ApiKey, i16)]) -> Self {
        Self::listen(broker, highest, Duration::ZERO, false)
    }

    /// Like [`Proxy::start`], but hides finalized features.
    pub(crate) fn without_features(broker: &str) -> Self {
        Self::listen(broker, &[], Duration::ZERO, true)
    }

    /// Like [`Proxy::start`], but delays SyncGroup responses.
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
        relay.serve(broker.to_owned(), Framing::Kafka, move |_| {
            Some(filter::filter(shared.clone()))
        });
        Self { address: address.to_string(), state }
    }

    /// Returns a client with a short retry backoff.
    pub(crate) fn client(&self) -> Client {
        Client::new(self.config())
    }

    /// The settings of [`Proxy::client`].
    pub(crate) fn config(&self) -> ClientConfig {
        ClientConfig { retry_backoff_ms: 2, ..ClientConfig::new(&self.address) }
    }

    /// Cuts all active connections after `bytes` more bytes.
    pub(crate) fn cut_soon(&self, bytes: u64) {
        self.state.budget.store(bytes as i64, Ordering::SeqCst);
    }

    /// Cuts the connection instead of forwarding the API's next response.
    pub(crate) fn lose_next(&self, api: ApiKey) {
        self.lose(api, 1);
    }

    /// Like [`Proxy::lose_next`], for several responses.
    pub(crate) fn lose(&self, api: ApiKey, responses: u32) {
        *self.state.lost.lock() = Some((api, responses)).filter(|(_, responses)| *responses > 0);
    }

    /// Simulates a broker that hangs after handling the API's next request.
    pub(crate) fn hang_next(&self, api: ApiKey) {
        *self.state.hanging.lock() = Some(api);
    }

    /// Answers the next request of this API with an error, though it has had its effect.
    pub(crate) fn fail_next(&self, api: ApiKey, code: ErrorCode) {
        *self.state.failing.lock() = Some((api, code));
    }

    /// Fails the next SyncGroup with FENCED_INSTANCE_ID.
    pub(crate) fn fence_next_member(&self) {
        self.state.fence_member.store(true, Ordering::SeqCst);
    }

    pub(crate) fn cuts(&self) -> u64 {
        self.state.cuts.load(Ordering::SeqCst)
    }
}
