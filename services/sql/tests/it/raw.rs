//! A client that sends single messages, and summarizes each response as a line.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

use crate::support::Cluster;

pub(crate) const VERSION_3_0: u32 = 3 << 16;

pub(crate) struct Raw {
    stream: BufReader<TcpStream>,
    /// The body of BackendKeyData.
    pub(crate) key: Vec<u8>,
}

impl Raw {
    pub(crate) async fn open(cluster: &Cluster) -> Self {
        Self { stream: BufReader::new(cluster.tcp().await), key: Vec::new() }
    }

    pub(crate) async fn connect(cluster: &Cluster) -> Self {
        let mut raw = Self::open(cluster).await;
        let responses = raw.exchange(&[startup(VERSION_3_0, b"user\0ann\0\0")]).await;
        assert_eq!(responses.last().unwrap(), "Z I");
        raw
    }

    pub(crate) async fn send(&mut self, messages: &[Vec<u8>]) {
        self.stream.write_all(&messages.concat()).await.unwrap();
    }

    /// Returns the responses up to ReadyForQuery, or up to the end of the connection.
    pub(crate) async fn exchange(&mut self, messages: &[Vec<u8>]) -> Vec<String> {
        self.send(messages).await;
        let mut responses = Vec::new();
        while responses.last().is_none_or(|last: &String| !last.starts_with('Z'))
            && let Some(response) = self.receive().await
        {
            responses.push(response);
        }
        responses
    }

    pub(crate) async fn receive(&mut self) -> Option<String> {
        let tag = char::from(self.stream.read_u8().await.ok()?);
        let mut body = vec![0; self.stream.read_u32().await.ok()? as usize - 4];
        self.stream.read_exact(&mut body).await.ok()?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace('\0', " ");
        let summary = match tag {
            'C' | 'S' | 'Z' | 'd' => text(&body),
            // The first value.
            'D' => text(&body[6..]),
            'E' | 'N' => {
                let fields = body.split(|byte| *byte == 0);
                let fields = fields.filter(|field| matches!(field, [b'C' | b'P' | b'R', ..]));
                fields.map(|field| text(&field[1..])).collect::<Vec<_>>().join(" ")
            }
            't' | 'v' => hex::encode(&body),
            _ => String::new(),
        };
        if tag == 'K' {
            self.key = body;
        }
        Some(format!("{tag} {summary}").trim_end().to_owned())
    }

    pub(crate) async fn receive_byte(&mut self) -> u8 {
        self.stream.read_u8().await.unwrap()
    }
}

/// Sends a cancel request, and waits until the endpoint has handled it.
pub(crate) async fn cancel(cluster: &Cluster, key: &[u8]) {
    let responses = Raw::open(cluster).await.exchange(&[startup(1234 << 16 | 5678, key)]).await;
    assert!(responses.is_empty());
}

pub(crate) fn startup(code: u32, body: &[u8]) -> Vec<u8> {
    [&(body.len() as u32 + 8).to_be_bytes(), &code.to_be_bytes(), body].concat()
}

pub(crate) fn message(tag: u8, body: &[u8]) -> Vec<u8> {
    [&[tag], &(body.len() as u32 + 4).to_be_bytes()[..], body].concat()
}

pub(crate) fn query(text: &str) -> Vec<u8> {
    message(b'Q', format!("{text}\0").as_bytes())
}

pub(crate) fn parse(name: &str, text: &str, types: &[u32]) -> Vec<u8> {
    let mut body = format!("{name}\0{text}\0").into_bytes();
    body.extend((types.len() as u16).to_be_bytes());
    body.extend(types.iter().flat_map(|oid| oid.to_be_bytes()));
    message(b'P', &body)
}

/// Binds parameters in the format with this code, and requests results as text.
pub(crate) fn bind_as(portal: &str, statement: &str, format: u8, values: &[&[u8]]) -> Vec<u8> {
    let mut body = format!("{portal}\0{statement}\0").into_bytes();
    body.extend([0, 1, 0, format, 0, values.len() as u8]);
    for value in values {
        body.extend((value.len() as u32).to_be_bytes());
        body.extend(*value);
    }
    body.extend([0, 0]);
    message(b'B', &body)
}

pub(crate) fn bind(portal: &str, statement: &str) -> Vec<u8> {
    bind_as(portal, statement, 0, &[])
}

pub(crate) fn execute(portal: &str, max_rows: u32) -> Vec<u8> {
    message(b'E', &[portal.as_bytes(), &[0], &max_rows.to_be_bytes()].concat())
}

pub(crate) fn sync() -> Vec<u8> {
    message(b'S', &[])
}

/// Parses, binds and executes an unnamed statement.
pub(crate) fn run(text: &str) -> Vec<u8> {
    [parse("", text, &[]), bind("", ""), execute("", 0)].concat()
}
