//! The simulated platform. `mod.rs` documents its items.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use archive_api::store::{Store, StoreError, StoreSettings};
use quorum::node::Limits;
use security::Principal;
pub(crate) use sim_runtime::net::TcpStream as Stream;
pub(crate) use sim_runtime::os::net::{TcpListener as OsListener, TcpStream as OsStream};
pub(crate) use sim_runtime::time::{Instant, now_ms};
pub(crate) use sim_runtime::{mpsc, thread};
use storage::Disk;
use storage::journal::JournalLimits;
use transport::tls::{Acceptor, HandshakeError};
use transport::{ClientSecurity, ConnectError, SecurityProtocol};

/// The interface between a simulated broker and its scenario.
pub mod simulation {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use archive_api::store::Store;
    use protocol::Uuid;
    use quorum::MetadataImage;
    use quorum::node::{Limits, QuorumNode};
    use replica::Replica;
    use storage::Disk;
    use storage::journal::JournalLimits;

    /// A local value that the scenario gives to each broker process.
    #[allow(missing_debug_implementations)]
    pub struct Environment {
        pub disk: Arc<dyn Disk>,
        /// The object stores, by URL.
        pub stores: BTreeMap<String, Arc<dyn Store>>,
        pub observer: Box<dyn Observer>,
        pub metadata_limits: Limits,
        pub journal_limits: JournalLimits,
    }

    /// Receives a broker's changes before they have any other effect.
    pub trait Observer {
        /// Called under the partition's lock.
        fn replica(&self, event: ReplicaEvent, key: (Uuid, i32), replica: &Replica);
        /// Called with each committed image.
        fn image(&self, node: &QuorumNode, image: &Arc<MetadataImage>);
    }

    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub enum ReplicaEvent {
        Opened,
        Changed,
        Compacted,
    }

    /// Makes the active controller resign, as it does before it stops.
    pub fn resign(broker: &crate::BrokerHandle) {
        broker.broker.cluster.quorum.resign();
    }
}

pub(crate) fn environment() -> Rc<simulation::Environment> {
    sim_runtime::Process::current().local().expect("the scenario sets the environment")
}

pub(crate) fn disk() -> Arc<dyn Disk> {
    Arc::clone(&environment().disk)
}

pub(crate) fn archive_store(settings: &StoreSettings) -> Result<Arc<dyn Store>, StoreError> {
    environment().stores.get(&settings.url).cloned().ok_or(StoreError::NotFound)
}

pub(crate) fn metadata_limits() -> Limits {
    environment().metadata_limits
}

pub(crate) fn journal_limits() -> JournalLimits {
    environment().journal_limits
}

pub(crate) fn plaintext(socket: Stream) -> Stream {
    socket
}

pub(crate) async fn accept_tls(
    _: &Acceptor,
    _: Stream,
) -> Result<(Stream, Option<Principal>), HandshakeError> {
    Err(HandshakeError::Io(std::io::ErrorKind::Unsupported.into()))
}

pub(crate) async fn secure(
    security: &ClientSecurity,
    socket: Stream,
    _: &str,
) -> Result<(Stream, Option<Duration>), ConnectError> {
    match security.protocol() {
        SecurityProtocol::Plaintext => Ok((socket, None)),
        _ => Err(ConnectError::Io(std::io::ErrorKind::Unsupported.into())),
    }
}

macro_rules! observe {
    ($($call:tt)*) => {{
        #[allow(unused_imports)]
        use $crate::platform::simulation::ReplicaEvent::*;
        $crate::platform::environment().observer.$($call)*
    }};
}
pub(crate) use observe;
