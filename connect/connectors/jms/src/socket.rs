//! The socket under both protocols, with TLS, an idle timeout and forced shutdown.

use std::io;
use std::os::fd::AsFd;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep};
use transport::{ClientSecurity, Stream};

use crate::error::JmsError;
use crate::url::Endpoint;
use crate::window::Window;

/// How long sent bytes may stay unacknowledged by TCP.
const TCP_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) struct Connected {
    pub(crate) host: String,
    pub(crate) socket: Socket,
    pub(crate) shutdown: ShutdownGuard,
    pub(crate) window: Arc<Window>,
}

pub(crate) async fn dial(
    endpoint: &Endpoint,
    security: &ClientSecurity,
) -> Result<Connected, JmsError> {
    let host = endpoint.host.clone();
    let tcp = transport::socket::connect((host.as_str(), endpoint.port), TCP_TIMEOUT).await;
    let tcp = tcp.map_err(JmsError::context("connect"))?;
    let shutdown = ShutdownGuard(
        tcp.as_fd().try_clone_to_owned().map_err(JmsError::context("connect"))?.into(),
    );
    let stream = security.secure(tcp, &host).await.map_err(JmsError::context("connect"))?.stream;
    Ok(Connected {
        host,
        socket: Socket { stream, read_timeout: None },
        shutdown,
        window: Arc::default(),
    })
}

/// Ends the connection when it is dropped, whichever tasks still use it.
#[derive(Debug)]
pub(crate) struct ShutdownGuard(std::net::TcpStream);

impl Drop for ShutdownGuard {
    fn drop(&mut self) {
        // It may already be closed.
        self.0.shutdown(std::net::Shutdown::Both).ok();
    }
}

#[derive(Debug)]
pub(crate) struct Socket {
    stream: Stream,
    read_timeout: Option<(Duration, Pin<Box<Sleep>>)>,
}

impl Socket {
    /// From now on a read fails when no byte has come for so long.
    pub(crate) fn set_read_timeout(&mut self, timeout: Duration) {
        self.read_timeout = Some((timeout, Box::pin(sleep(timeout))));
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if Pin::new(&mut self.stream).poll_read(context, buffer)?.is_pending() {
            let Some((_, timer)) = &mut self.read_timeout else { return Poll::Pending };
            ready!(timer.as_mut().poll(context));
            return Poll::Ready(Err(io::Error::other("its heart-beats have stopped")));
        }
        if let Some((timeout, timer)) = &mut self.read_timeout {
            timer.as_mut().reset(Instant::now() + *timeout);
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
