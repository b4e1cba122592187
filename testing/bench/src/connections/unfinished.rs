//! Connections that send most of a large request but never complete it.

use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use protocol::frame;
use protocol::messages::ProduceRequest;
use tokio::io::AsyncWriteExt;
use tokio::task::JoinSet;

use super::Stage;
use crate::crowd::Crowd;
use crate::listeners::Access;
use crate::wire::PRODUCE_VERSION;

const CONNECTIONS: u64 = 200;
pub(super) const FRAME_MB: u32 = 6;
pub(super) const SENT_MB: usize = 5;
/// Send timeout, since a broker with a memory limit stops reading.
pub(super) const SENDING: Duration = Duration::from_secs(5);

pub(super) fn measure(stage: &mut Stage<'_>) -> Result<()> {
    let (count, beginning) = (stage.shrunk(CONNECTIONS), beginning()?);
    let crowd = Crowd::new(&Access::plain(&stage.cluster.bootstrap))?;
    let before = stage.cluster.begin_peak()?;
    stage.runtime.block_on(async {
        let mut tasks = JoinSet::new();
        for mut stream in crowd.open(count).await? {
            let beginning = beginning.clone();
            tasks.spawn(async move {
                // A broker may also close the connection.
                stream.write_all(&beginning).await.ok();
                // The task set keeps the connection open.
                stream
            });
        }
        tokio::time::sleep(SENDING).await;
        anyhow::Ok(())
    })?;
    stage.add_memory(count, "peak RSS", before, stage.cluster.peak_bytes()?);
    Ok(())
}

/// The length of the whole frame, the header of a Produce request, and zeros.
fn beginning() -> Result<Bytes> {
    let request = ProduceRequest::default();
    let mut bytes = frame::encode_request(1, Some("bench"), PRODUCE_VERSION, &request)?.to_vec();
    bytes[..4].copy_from_slice(&(FRAME_MB * 1_000_000).to_be_bytes());
    bytes.resize(SENT_MB * 1_000_000, 0);
    Ok(bytes.into())
}
