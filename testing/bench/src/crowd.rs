//! Many clients of one listener, each of which connects and makes one request.

use std::time::Duration;

use anyhow::{Context, Result};
use bytes::Bytes;
use protocol::messages::metadata_request::MetadataRequestTopic;
use protocol::messages::{MetadataRequest, MetadataResponse};
use protocol::{Str, frame};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};
use transport::{ClientSecurity, Stream};

use crate::listeners::Access;
use crate::wire::METADATA_VERSION;

/// Timeout for connecting and receiving the first response.
const TIMEOUT: Duration = Duration::from_secs(20);
/// Connect concurrency during unmeasured setup.
pub(crate) const AT_ONCE: usize = 8;

#[derive(Debug, Clone)]
pub(crate) struct Crowd {
    address: String,
    security: ClientSecurity,
}

impl Crowd {
    pub(crate) fn new(access: &Access) -> Result<Self> {
        let security = ClientSecurity::from_properties(&access.keys)?;
        Ok(Self { address: access.address.clone(), security })
    }

    /// Connects and fetches the metadata of `topics`.
    pub(crate) async fn connect(&self, topics: &[&str]) -> Result<(Stream, MetadataResponse)> {
        let connected = async {
            let socket = transport::socket::connect(self.address.as_str(), TIMEOUT).await?;
            let mut stream = self.security.secure(socket, "127.0.0.1").await?.stream;
            let answer = metadata(&mut stream, topics).await?;
            Ok((stream, answer))
        };
        timeout(TIMEOUT, connected).await.context("a new connection got no answer")?
    }

    pub(crate) async fn open(&self, count: usize) -> Result<Vec<Stream>> {
        let mut tasks = JoinSet::new();
        for first in 0..AT_ONCE {
            let crowd = self.clone();
            tasks.spawn(async move {
                let mut streams = Vec::new();
                for _ in (first..count).step_by(AT_ONCE) {
                    streams.push(crowd.connect(&[]).await?.0);
                }
                anyhow::Ok(streams)
            });
        }
        let mut all = Vec::new();
        while let Some(streams) = tasks.join_next().await {
            all.extend(streams??);
        }
        Ok(all)
    }

    /// Has each client repeatedly connect, send a request and disconnect, until the time is up or
    /// `times` is reached. Returns the response count.
    pub(crate) async fn reconnect(
        &self,
        clients: usize,
        duration: Duration,
        times: usize,
    ) -> Result<usize> {
        let (mut tasks, end) = (JoinSet::new(), Instant::now() + duration);
        for _ in 0..clients {
            let crowd = self.clone();
            tasks.spawn(async move {
                for answered in 0..times {
                    match timeout_at(end, crowd.connect(&[])).await {
                        Ok(connected) => drop(connected?),
                        Err(_) => return Ok(answered),
                    }
                }
                anyhow::Ok(times)
            });
        }
        tasks.join_all().await.into_iter().sum()
    }
}

async fn metadata(stream: &mut Stream, topics: &[&str]) -> Result<MetadataResponse> {
    let topic =
        |name: &&str| MetadataRequestTopic { name: Some(Str::copy(name)), ..Default::default() };
    let request = MetadataRequest {
        topics: Some(topics.iter().map(topic).collect()),
        allow_auto_topic_creation: false,
        ..Default::default()
    };
    let request = frame::encode_request(1, Some("bench"), METADATA_VERSION, &request)?;
    stream.write_all(&request).await?;
    stream.flush().await?;
    let mut body = vec![0; stream.read_u32().await? as usize];
    stream.read_exact(&mut body).await?;
    Ok(frame::decode_response::<MetadataRequest>(Bytes::from(body), METADATA_VERSION)?.1)
}
