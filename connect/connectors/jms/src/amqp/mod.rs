//! AMQP 1.0, with the conventions by which JMS clients use it (OASIS's AMQP JMS mapping).

mod consumer;
mod decode;
mod encode;
mod frames;
mod inbound;
mod peer;
mod producer;
mod reader;
mod value;

use std::pin::pin;

use fe2o3_amqp::connection::ConnectionHandle;
use fe2o3_amqp::sasl_profile::SaslProfile;
use fe2o3_amqp::session::SessionHandle;
use tokio::sync::mpsc::UnboundedReceiver;

pub(crate) use consumer::Consumer;
pub(crate) use producer::Producer;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use {decode::message, frames::Frames};

use crate::broker::Broker;
use crate::error::JmsError;
use crate::link::CLOSE_TIMEOUT;
use crate::message::Destination;
use crate::socket::{Connected, ShutdownGuard};
use inbound::{Inbound, SequencedMessage};

/// A broker that is silent for so long is gone. It is asked to send something twice as often.
const IDLE_TIMEOUT_MS: u32 = 60_000;
/// Exceeds the number of frames in flight, so that a sender waits only for credit. Only queued
/// frames use memory.
const SESSION_FRAMES: usize = 1 << 28;

/// The annotation with the type of a JMS message, and its values.
const MESSAGE_TYPE: &str = "x-opt-jms-msg-type";
const OBJECT_MESSAGE: i8 = 1;
const MAP_MESSAGE: i8 = 2;
const BYTES_MESSAGE: i8 = 3;
const STREAM_MESSAGE: i8 = 4;
const TEXT_MESSAGE: i8 = 5;

/// The annotations with the kinds of a message's destinations: even for queues, odd for topics.
const DESTINATION_KIND: &str = "x-opt-jms-dest";
const REPLY_TO_KIND: &str = "x-opt-jms-reply-to";

/// It must be dropped before its link: a link that is dropped asks the broker to close it, which
/// deletes a durable subscription.
pub(crate) struct Connection {
    shutdown: ShutdownGuard,
    session: SessionHandle<()>,
    connection: ConnectionHandle<()>,
    /// Each is here before the library delivers its number.
    messages: UnboundedReceiver<SequencedMessage>,
    /// The destination, named as this broker expects.
    destination: Destination,
    has_shared_subscriptions: bool,
}

impl Connection {
    pub(crate) async fn open(
        broker: &Broker,
        connected: Connected,
        client_id: Option<&str>,
    ) -> Result<Connection, JmsError> {
        let Connected { host, socket, shutdown, window } = connected;
        let (reader, writer) = tokio::io::split(socket);
        let (inbound, messages) = Inbound::new(reader, window);
        let peer = inbound.peer();
        let login = match broker.login.clone() {
            Some((username, password)) => SaslProfile::Plain { username, password },
            None => SaslProfile::Anonymous,
        };
        let opening = fe2o3_amqp::Connection::builder()
            .container_id(client_id.map_or_else(unique_name, str::to_owned))
            .hostname(broker.url.virtual_host.as_deref().unwrap_or(&host))
            .sasl_profile(login)
            .idle_time_out(IDLE_TIMEOUT_MS)
            .max_frame_size(frames::MAX_FRAME_BYTES)
            .open_with_stream(tokio::io::join(inbound, writer));
        let mut connection =
            Box::pin(opening).await.map_err(JmsError::context("log in by AMQP"))?;
        let session =
            fe2o3_amqp::Session::builder().buffer_size(SESSION_FRAMES).begin(&mut connection).await;
        let mut destination = broker.destination.clone();
        if let Some(prefix) = peer.get().and_then(|peer| peer.missing_prefix(&destination)) {
            destination.name.insert_str(0, prefix);
        }
        Ok(Connection {
            shutdown,
            session: session.map_err(JmsError::context("begin a session"))?,
            connection,
            messages,
            destination,
            has_shared_subscriptions: peer.get().is_some_and(|peer| peer.has_shared_subscriptions),
        })
    }

    /// Anything that `detach` owns or returns lives until the socket is closed.
    pub(crate) async fn close<T>(self, detach: impl Future<Output = T>) {
        let Connection { shutdown, mut session, mut connection, messages, .. } = self;
        drop(messages);
        let closing = pin!(async {
            let link = detach.await;
            // The connection ends either way.
            session.end().await.ok();
            connection.close().await.ok();
            link
        });
        // Declared after `closing`, so that it is dropped before.
        let _shutdown = shutdown;
        tokio::time::timeout(CLOSE_TIMEOUT, closing).await.ok();
    }
}

fn unique_name() -> String {
    format!("vltava-{:032x}", fastrand::u128(..))
}
