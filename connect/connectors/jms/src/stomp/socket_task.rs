//! A connection's I/O task, which keeps heartbeats flowing while it is idle.

use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use futures_util::StreamExt;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, BufWriter};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_util::codec::FramedRead;

use super::codec::Codec;
use super::frame::Frame;
use crate::error::JmsError;
use crate::link::CLOSE_TIMEOUT;
use crate::socket::Socket;
use crate::window::Window;

/// The requested heartbeat interval in both directions. The broker may choose a longer one.
pub(super) const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);

pub(super) async fn run(
    socket: Socket,
    unread: BytesMut,
    window: Arc<Window>,
    to_write: mpsc::UnboundedReceiver<Vec<u8>>,
    incoming: mpsc::Sender<Result<Frame, JmsError>>,
) {
    let (reader, writer) = tokio::io::split(socket);
    let mut frames = FramedRead::new(reader, Codec::default());
    *frames.read_buffer_mut() = unread;
    let writing = async {
        // After a write has failed the reader ends too, and may still find the broker's reason.
        write(writer, to_write).await.ok();
        tokio::time::sleep(CLOSE_TIMEOUT).await;
    };
    tokio::select! { () = read(frames, &window, incoming) => {}, () = writing => {} }
}

async fn read(
    mut frames: FramedRead<impl AsyncRead + Unpin, Codec>,
    window: &Window,
    incoming: mpsc::Sender<Result<Frame, JmsError>>,
) {
    while let Some(frame) = frames.next().await {
        let error = frame.as_ref().err().cloned();
        if let Some(message) = frame.as_ref().ok().filter(|frame| frame.command == "MESSAGE") {
            window.hold(message.size());
        }
        if incoming.send(frame).await.is_err() {
            return;
        }
        match error {
            None => std::future::poll_fn(|context| window.poll_space(context)).await,
            Some(JmsError::Retriable(_)) => return,
            // The connection stays until the broker ends it, so that the messages before this one
            // are still acknowledged.
            Some(JmsError::Message(_)) => {
                let mut socket = frames.into_inner();
                tokio::io::copy(&mut socket, &mut tokio::io::sink()).await.ok();
                return;
            }
        }
    }
}

async fn write(
    writer: impl AsyncWrite + Unpin,
    mut frames: mpsc::UnboundedReceiver<Vec<u8>>,
) -> std::io::Result<()> {
    let mut writer = BufWriter::new(writer);
    while let Some(bytes) =
        timeout(HEARTBEAT_INTERVAL / 2, frames.recv()).await.unwrap_or_else(|_| Some(b"\n".into()))
    {
        writer.write_all(&bytes).await?;
        if frames.is_empty() {
            writer.flush().await?;
        }
    }
    Ok(())
}
