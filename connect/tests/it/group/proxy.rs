//! One worker's way to the broker, which can be cut.

use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

/// The first request with these bytes cuts the way, and does not arrive.
type Trigger = Arc<Mutex<Option<&'static [u8]>>>;

pub(super) struct Proxy {
    pub(super) address: SocketAddr,
    is_cut: watch::Sender<bool>,
    trigger: Trigger,
}

impl Proxy {
    /// While the way is cut, it closes new connections at once.
    pub(super) async fn start(broker: SocketAddr) -> Proxy {
        Proxy::listen(broker, false).await
    }

    /// While the way is cut, it keeps new connections open without an answer.
    pub(super) async fn holding(broker: SocketAddr) -> Proxy {
        Proxy::listen(broker, true).await
    }

    async fn listen(broker: SocketAddr, holds: bool) -> Proxy {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (is_cut, cuts) = watch::channel(false);
        let trigger = Trigger::default();
        let cutter = (Arc::clone(&trigger), is_cut.clone());
        tokio::spawn(async move {
            while let Ok((worker, _)) = listener.accept().await {
                let (mut cuts, cutter) = (cuts.clone(), cutter.clone());
                tokio::spawn(async move {
                    if holds {
                        let _ = cuts.wait_for(|is_cut| !*is_cut).await;
                    }
                    tokio::select! {
                        biased;
                        _ = cuts.wait_for(|is_cut| *is_cut) => {}
                        _ = relay(worker, broker, address, cutter) => {}
                    }
                });
            }
        });
        Proxy { address, is_cut, trigger }
    }

    pub(super) fn cut_at(&self, bytes: &'static [u8]) {
        *self.trigger.lock() = Some(bytes);
    }

    pub(super) fn cut(&self, is_cut: bool) {
        self.is_cut.send_replace(is_cut);
    }
}

/// Where an answer names the broker, it names the proxy instead.
async fn relay(
    mut worker: TcpStream,
    broker: SocketAddr,
    own: SocketAddr,
    (trigger, is_cut): (Trigger, watch::Sender<bool>),
) -> std::io::Result<()> {
    let encode = |at: SocketAddr| [&b"127.0.0.1"[..], &u32::from(at.port()).to_be_bytes()].concat();
    let (old, new) = (encode(broker), encode(own));
    let mut broker = TcpStream::connect(broker).await?;
    worker.set_nodelay(true)?;
    let ((mut requests, mut to_worker), (mut answers, mut to_broker)) =
        (worker.split(), broker.split());
    let forth = async {
        loop {
            let length = requests.read_u32().await?;
            let mut request = vec![0; length as usize];
            requests.read_exact(&mut request).await?;
            let has =
                |wanted: &mut &[u8]| request.windows(wanted.len()).any(|bytes| bytes == *wanted);
            if trigger.lock().take_if(has).is_some() {
                is_cut.send_replace(true);
                return Ok(());
            }
            to_broker.write_all(&[&length.to_be_bytes()[..], &request].concat()).await?;
        }
    };
    let back = async {
        loop {
            let length = answers.read_u32().await?;
            let mut answer = vec![0; length as usize];
            answers.read_exact(&mut answer).await?;
            while let Some(at) = answer.windows(old.len()).position(|bytes| bytes == old) {
                answer[at..at + new.len()].copy_from_slice(&new);
            }
            to_worker.write_all(&[&length.to_be_bytes()[..], &answer].concat()).await?;
        }
    };
    tokio::select! {
        ended = forth => ended,
        ended = back => ended,
    }
}
