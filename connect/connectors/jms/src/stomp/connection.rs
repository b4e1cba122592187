//! A connection that is logged in.

use std::time::Duration;

use futures_util::StreamExt;
use tokio::io::AsyncWriteExt;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_util::codec::FramedRead;
use tokio_util::task::AbortOnDropHandle;

use super::codec::Codec;
use super::frame::Frame;
use super::socket_task::{HEARTBEAT_INTERVAL, run};
use crate::broker::Broker;
use crate::error::JmsError;
use crate::link::CLOSE_TIMEOUT;
use crate::message::{Destination, Kind};
use crate::socket::{Connected, ShutdownGuard};

/// Missed heartbeats that are tolerated.
const HEARTBEAT_TOLERANCE: u32 = 3;
const READ_AHEAD_FRAMES: usize = 32;
const MAX_ERROR_CHARS: usize = 500;

pub(crate) struct Connection {
    /// Its callers limit how much waits here.
    outgoing: mpsc::UnboundedSender<Vec<u8>>,
    incoming: mpsc::Receiver<Result<Frame, JmsError>>,
    pub(super) is_artemis: bool,
    _task: AbortOnDropHandle<()>,
    _shutdown: ShutdownGuard,
}

impl Connection {
    pub(crate) async fn open(
        broker: &Broker,
        connected: Connected,
        client_id: Option<&str>,
    ) -> Result<Connection, JmsError> {
        let Connected { host, mut socket, shutdown, window } = connected;
        let connect = Frame::new("CONNECT")
            .with("accept-version", "1.2")
            .with("host", broker.url.virtual_host.as_ref().unwrap_or(&host))
            .with("heart-beat", format!("{0},{0}", HEARTBEAT_INTERVAL.as_millis()))
            .with_optional("login", broker.login.as_ref().map(|(user, _)| user))
            .with_optional("passcode", broker.login.as_ref().map(|(_, password)| password))
            .with_optional("client-id", client_id);
        socket
            .write_all(&connect.encode().map_err(|error| JmsError::Retriable(error.to_string()))?)
            .await?;
        socket.flush().await?;
        let mut reader = FramedRead::new(&mut socket, Codec::default());
        let response =
            check_frame(reader.next().await).map_err(JmsError::context("log in by STOMP"))?;
        if response.command != "CONNECTED" || response.header("version") != Some("1.2") {
            return Err(JmsError::Retriable("the broker does not speak STOMP 1.2".to_owned()));
        }
        let unread = reader.read_buffer_mut().split();
        let heartbeats = response
            .header("heart-beat")
            .and_then(|text| text.split(',').next()?.trim().parse().ok());
        if let Some(millis @ 1_u32..) = heartbeats {
            socket.set_read_timeout(
                Duration::from_millis(millis.into()).max(HEARTBEAT_INTERVAL) * HEARTBEAT_TOLERANCE,
            );
        }
        let (outgoing, to_write) = mpsc::unbounded_channel();
        let (read, incoming) = mpsc::channel(READ_AHEAD_FRAMES);
        Ok(Connection {
            outgoing,
            incoming,
            is_artemis: response
                .header("server")
                .is_some_and(|name| name.to_lowercase().contains("artemis")),
            _task: AbortOnDropHandle::new(tokio::spawn(run(
                socket, unread, window, to_write, read,
            ))),
            _shutdown: shutdown,
        })
    }

    /// Names a destination. Artemis takes its kind in the header `kind_header`, and other brokers
    /// as a prefix.
    pub(super) fn address(
        &self,
        frame: Frame,
        destination: &Destination,
        kind_header: &str,
    ) -> Frame {
        let Destination { kind, name } = destination;
        if self.is_artemis {
            let routing = if *kind == Kind::Queue { "ANYCAST" } else { "MULTICAST" };
            frame.with("destination", name).with(kind_header, routing)
        } else if name.starts_with('/') {
            frame.with("destination", name)
        } else {
            frame.with("destination", format!("/{}/{name}", kind.name()))
        }
    }

    pub(super) fn send(&self, frame: &Frame) -> Result<(), JmsError> {
        // If the connection is closed, `receive` reports the cause.
        self.outgoing
            .send(frame.encode().map_err(|error| JmsError::Message(error.to_string()))?)
            .ok();
        Ok(())
    }

    /// Cancel safe.
    pub(super) async fn receive(&mut self) -> Result<Frame, JmsError> {
        check_frame(self.incoming.recv().await)
    }

    pub(crate) async fn close(mut self) {
        self.send(&Frame::new("DISCONNECT").with("receipt", "end")).ok();
        // The broker has taken the subscription back when it closes its side.
        timeout(CLOSE_TIMEOUT, async { while self.incoming.recv().await.is_some() {} }).await.ok();
    }
}

fn check_frame(read: Option<Result<Frame, JmsError>>) -> Result<Frame, JmsError> {
    let frame = read.ok_or_else(|| {
        JmsError::Retriable("the JMS broker has closed the connection".to_owned())
    })??;
    if frame.command != "ERROR" {
        return Ok(frame);
    }
    // The body can echo the rejected frame, including its password.
    let text: String =
        frame.header("message").unwrap_or("no reason").chars().take(MAX_ERROR_CHARS).collect();
    Err(JmsError::Retriable(format!("the JMS broker reports an error: {text}")))
}
