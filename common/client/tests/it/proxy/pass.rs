//! Carries requests and answers, but for those that are to be lost.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use parking_lot::Mutex;
use protocol::ApiKey;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};

use super::{NEVER, State, answers};

pub(super) async fn pass(client: TcpStream, state: Arc<State>) {
    let Ok(broker) = TcpStream::connect(&state.broker).await else { return };
    let (client_read, client_write) = client.into_split();
    let (broker_read, broker_write) = broker.into_split();
    let versions = Arc::default();
    tokio::select! {
        () = pass_requests(client_read, broker_write, &state, Arc::clone(&versions)) => {}
        () = pass_answers(broker_read, client_write, &state, versions) => {}
    }
}

/// API and version of each unanswered request, by correlation id.
type Versions = Arc<Mutex<std::collections::HashMap<i32, (ApiKey, i16)>>>;

async fn frame(socket: &mut OwnedReadHalf) -> Option<Vec<u8>> {
    let length = socket.read_i32().await.ok()?;
    let mut frame = vec![0; usize::try_from(length).ok()?];
    socket.read_exact(&mut frame).await.ok()?;
    Some(frame)
}

/// False when the connection is to be cut; then only a part has passed.
async fn put(socket: &mut OwnedWriteHalf, frame: &[u8], state: &State) -> bool {
    let mut bytes = (frame.len() as i32).to_be_bytes().to_vec();
    bytes.extend(frame);
    let left = state.budget.fetch_sub(bytes.len() as i64, Ordering::SeqCst);
    if left < bytes.len() as i64 {
        state.budget.store(NEVER, Ordering::SeqCst);
        state.cuts.fetch_add(1, Ordering::SeqCst);
        let part = usize::try_from(left.max(0)).unwrap();
        let _ = socket.write_all(&bytes[..part.min(bytes.len())]).await;
        return false;
    }
    socket.write_all(&bytes).await.is_ok()
}

async fn pass_requests(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    state: &State,
    versions: Versions,
) {
    while let Some(frame) = frame(&mut from).await {
        let word = |at: usize| i16::from_be_bytes([frame[at], frame[at + 1]]);
        if let Ok(api) = ApiKey::try_from(word(0)) {
            let id = i32::from_be_bytes(frame[4..8].try_into().unwrap());
            versions.lock().insert(id, (api, word(2)));
        }
        if !put(&mut to, &frame, state).await {
            return;
        }
    }
}

async fn pass_answers(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    state: &State,
    versions: Versions,
) {
    while let Some(frame) = frame(&mut from).await {
        let id = i32::from_be_bytes(frame[..4].try_into().unwrap());
        let version = versions.lock().remove(&id);
        if let Some((api, _)) = version
            && let Some((_, answers)) =
                state.lost.lock().as_mut().filter(|lost| lost.0 == api && lost.1 > 0)
        {
            *answers -= 1;
            state.cuts.fetch_add(1, Ordering::SeqCst);
            return;
        }
        if let Some((api, _)) = version
            && state.hanging.lock().take_if(|hanging| *hanging == api).is_some()
        {
            return std::future::pending().await;
        }
        let frame = match version {
            Some((api, version)) => answers::changed(frame, (api, version, id), state).await,
            None => frame,
        };
        if !put(&mut to, &frame, state).await {
            return;
        }
    }
}
