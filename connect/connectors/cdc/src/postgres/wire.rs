//! The messages of a connection, and simple queries. A connection is not used after a failure.

use std::io;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use postgres_protocol::message::frontend;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::cursor::Cursor;
use crate::error::{CdcError, RESPONSE_TIMEOUT, START_AFRESH, with_timeout};

/// The tag and the length.
const HEADER: usize = 5;
/// The server's maximum message size.
const MAX_MESSAGE: usize = 1 << 30;
const BUFFER: usize = 256 << 10;
const MIN_READ: usize = 16 << 10;

pub(super) trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

pub(crate) struct Connection {
    socket: Box<dyn Socket>,
    input: BytesMut,
}

impl Connection {
    pub(super) fn new(socket: Box<dyn Socket>) -> Connection {
        Connection { socket, input: BytesMut::new() }
    }

    pub(super) async fn send(
        &mut self,
        write: impl FnOnce(&mut BytesMut) -> io::Result<()>,
    ) -> Result<(), CdcError> {
        let mut message = BytesMut::new();
        write(&mut message)?;
        with_timeout(RESPONSE_TIMEOUT, self.socket.write_all(&message)).await?;
        with_timeout(RESPONSE_TIMEOUT, self.socket.flush()).await
    }

    /// Returns the length of the next message, including its header.
    fn next_length(&self) -> Option<usize> {
        Some(1 + self.input.get(1..HEADER)?.get_u32() as usize)
    }

    /// Reads from the socket and returns the byte count. Cancel safe.
    pub(super) async fn fill(&mut self) -> Result<usize, CdcError> {
        let missing = self.next_length().unwrap_or(0).saturating_sub(self.input.len());
        if self.input.capacity() - self.input.len() < missing.max(MIN_READ) {
            self.input.reserve(missing.min(MAX_MESSAGE) + BUFFER);
        }
        match self.socket.read_buf(&mut self.input).await? {
            0 => Err(CdcError::Retriable("the server has closed the connection".to_owned())),
            length => Ok(length),
        }
    }

    /// Returns the next buffered message's tag and body. Server errors become failures.
    pub(super) fn buffered(&mut self) -> Result<Option<(u8, Cursor)>, CdcError> {
        let Some(length) = self.next_length() else { return Ok(None) };
        if !(HEADER..=MAX_MESSAGE).contains(&length) {
            return Err(CdcError::malformed("a message"));
        }
        if self.input.len() < length {
            return Ok(None);
        }
        let tag = self.input[0];
        self.input.advance(HEADER);
        let body = Cursor(self.input.split_to(length - HEADER).freeze());
        to_error(tag, &body).map_or(Ok(Some((tag, body))), Err)
    }

    pub(super) async fn next(&mut self, timeout: Duration) -> Result<(u8, Cursor), CdcError> {
        loop {
            match self.buffered()? {
                // A notice.
                Some((b'N', _)) => {}
                Some(message) => return Ok(message),
                None => drop(with_timeout(timeout, self.fill()).await?),
            }
        }
    }

    pub(super) async fn query(&mut self, sql: &str) -> Result<(), CdcError> {
        self.send(|out| frontend::query(sql, out)).await
    }

    /// Returns the next row, or `None` after the last.
    pub(super) async fn next_row(&mut self, timeout: Duration) -> Result<Option<Cursor>, CdcError> {
        loop {
            match self.next(timeout).await? {
                (b'D', mut row) => return Ok(row.skip(2).map(|()| row)),
                // Ready for the next query, or replicating.
                (b'Z' | b'W', _) => return Ok(None),
                _ => {}
            }
        }
    }

    /// Returns rows of `N` columns, with null as an empty string.
    pub(super) async fn rows_with_timeout<const N: usize>(
        &mut self,
        sql: &str,
        timeout: Duration,
    ) -> Result<Vec<[String; N]>, CdcError> {
        self.query(sql).await?;
        let mut rows = Vec::new();
        while let Some(mut row) = self.next_row(timeout).await? {
            let mut texts = [const { String::new() }; N];
            for text in &mut texts {
                *text = String::from_utf8_lossy(&cell(&mut row)?.unwrap_or_default()).into_owned();
            }
            rows.push(texts);
        }
        Ok(rows)
    }

    pub(super) async fn rows<const N: usize>(
        &mut self,
        sql: &str,
    ) -> Result<Vec<[String; N]>, CdcError> {
        self.rows_with_timeout(sql, RESPONSE_TIMEOUT).await
    }

    pub(super) async fn value(&mut self, sql: &str) -> Result<String, CdcError> {
        Ok(self.rows(sql).await?.pop().map_or_default(|[value]| value))
    }

    /// Returns the server's major version.
    pub(super) async fn version(&mut self) -> Result<u32, CdcError> {
        let number = self.value("SHOW server_version_num").await?;
        Ok(super::catalog::number::<u32>(&number)? / 10_000)
    }

    pub(super) async fn is_standby(&mut self) -> Result<bool, CdcError> {
        Ok(self.value("SELECT pg_is_in_recovery()").await? == "t")
    }

    pub(super) async fn run(&mut self, sql: &str) -> Result<(), CdcError> {
        self.rows::<0>(sql).await.map(drop)
    }
}

/// Reads a row's next value, or `None` for null.
pub(super) fn cell(row: &mut Cursor) -> Result<Option<Bytes>, CdcError> {
    match row.read_u32() {
        Some(0xffff_ffff) => Ok(None),
        length => length
            .and_then(|length| row.take(length as usize))
            .map(Some)
            .ok_or_else(|| CdcError::malformed("a row")),
    }
}

/// Returns the failure that an error or a notice reports. Omits the detail, which may quote a row.
fn to_error(tag: u8, body: &Cursor) -> Option<CdcError> {
    let mut fields = matches!(tag, b'E' | b'N').then(|| body.clone())?;
    let [mut code, mut message, mut routine] = [const { String::new() }; 3];
    while let Some(field) = fields.read_u8().zip(fields.read_cstring()) {
        match field {
            (b'C', text) => code = text,
            (b'M', text) => message = text,
            (b'R', text) => routine = text,
            _ => {}
        }
    }
    // From version 18, the server only warns and skips the changes. Messages may be translated.
    match (&*code, &*routine) {
        ("42704", "get_publication_oid" | "GetPublicationByName")
        | ("55000", "LoadPublications") => Some(CdcError::Fatal(format!(
            "the publication does not exist at the slot's log position ({message}); drop the slot, {START_AFRESH}"
        ))),
        _ => (tag == b'E').then(|| CdcError::server(&code, message)),
    }
}
