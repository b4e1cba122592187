//! Connection setup: TCP, TLS, and SCRAM, MD5 or cleartext authentication.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use connect_databases::tls::{self, TlsMode};
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{ChannelBinding, SCRAM_SHA_256, ScramSha256};
use postgres_protocol::message::frontend;
use rustls::pki_types::ServerName;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::Options;
use super::wire::{Connection, Socket};
use crate::error::{CdcError, RESPONSE_TIMEOUT, with_timeout};
use crate::settings::Server;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
const KEEPALIVE: Duration = Duration::from_secs(30);

/// Fixes value formats, disables all snapshot timeouts, and makes row security raise an error
/// instead of hiding rows. Warnings are needed to detect a missing publication.
const SETUP: &str = "SET DateStyle = ISO; SET IntervalStyle = iso_8601; SET TimeZone = 'UTC'; SET extra_float_digits = 3; \
    SET bytea_output = hex; SET lc_monetary = 'C'; SET search_path = pg_catalog; SET standard_conforming_strings = on; \
    SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0; SET row_security = off; SET client_min_messages = warning; \
    SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('transaction_timeout', 'idle_session_timeout')";

const SAVE_SEARCH_PATH: &str = "SELECT pg_catalog.set_config('vltava.search_path', pg_catalog.current_setting('search_path'), false)";

/// Restores the user's search path, which [`SETUP`] replaces, for SQL that the user wrote.
pub(super) const USER_SEARCH_PATH: &str = "SELECT FROM pg_catalog.set_config('search_path', pg_catalog.current_setting('vltava.search_path'), false) OFFSET 1";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ConnectionKind {
    Queries,
    Replication,
}

pub(super) async fn connect(
    server: &Server,
    options: &Options,
    kind: ConnectionKind,
) -> Result<Connection, CdcError> {
    let mut parameters = vec![
        ("user", &*server.user),
        ("database", &options.database),
        ("application_name", "vltava-cdc"),
        ("client_encoding", "UTF8"),
    ];
    parameters.extend((kind == ConnectionKind::Replication).then_some(("replication", "database")));
    with_timeout(CONNECT_TIMEOUT, async {
        let mut connection = Connection::new(open(server).await?);
        connection.send(|out| frontend::startup_message(parameters, out)).await?;
        authenticate(&mut connection, server).await?;
        while connection.next_row(RESPONSE_TIMEOUT).await?.is_some() {}
        if kind == ConnectionKind::Queries {
            for sql in &server.initial_statements {
                connection.run(sql).await?;
            }
        }
        connection.run(SAVE_SEARCH_PATH).await?;
        connection.run(SETUP).await?;
        Ok::<_, CdcError>(connection)
    })
    .await
}

async fn open(server: &Server) -> io::Result<Box<dyn Socket>> {
    let mut socket = TcpStream::connect((&*server.host, server.port)).await?;
    socket.set_nodelay(true)?;
    SockRef::from(&socket).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE))?;
    if server.tls.mode == TlsMode::Disable {
        return Ok(Box::new(socket));
    }
    let mut request = BytesMut::new();
    frontend::ssl_request(&mut request);
    socket.write_all(&request).await?;
    match socket.read_u8().await? {
        b'S' => {
            let mut config = tls::client_config(&server.tls)?;
            if let Some(certificate) = &server.certificate {
                config.client_auth_cert_resolver = Arc::new(certificate.load()?);
            }
            let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
            let name = ServerName::try_from(server.host.clone()).map_err(io::Error::other)?;
            Ok(Box::new(connector.connect(name, socket).await?))
        }
        b'N' if server.tls.mode == TlsMode::Prefer => Ok(Box::new(socket)),
        b'N' => Err(io::Error::other("the server has no TLS")),
        _ => Err(io::Error::other("the server's response is not in the PostgreSQL protocol")),
    }
}

async fn authenticate(connection: &mut Connection, server: &Server) -> Result<(), CdcError> {
    let password = || {
        let password = server.password.as_ref().map(|password| password.0.as_bytes());
        password.ok_or_else(|| {
            CdcError::Fatal("the server asks for a password; give database.password".to_owned())
        })
    };
    // `Some` until the server has proved that it knows the password.
    let mut scram: Option<ScramSha256> = None;
    loop {
        let (tag, mut body) = connection.next(RESPONSE_TIMEOUT).await?;
        match (body.read_u32().filter(|_| tag == b'R'), &mut scram) {
            (Some(0), None) => return Ok(()),
            (Some(3), None) => {
                let password = password()?;
                connection.send(|out| frontend::password_message(password, out)).await?;
            }
            (Some(5), None) => {
                let salt = body.0[..].try_into().map_err(|_| CdcError::malformed("a salt"))?;
                let hash = md5_hash(server.user.as_bytes(), password()?, salt);
                connection.send(|out| frontend::password_message(hash.as_bytes(), out)).await?;
            }
            (Some(10), None) => {
                let first = scram
                    .insert(ScramSha256::new(password()?, ChannelBinding::unsupported()))
                    .message();
                connection
                    .send(|out| frontend::sasl_initial_response(SCRAM_SHA_256, first, out))
                    .await?;
            }
            (Some(11), Some(exchange)) => {
                exchange.update(&body.0)?;
                connection.send(|out| frontend::sasl_response(exchange.message(), out)).await?;
            }
            (Some(12), Some(exchange)) => {
                exchange.finish(&body.0)?;
                scram = None;
            }
            _ => {
                return Err(CdcError::Fatal(
                    "the server requires an authentication method other than a password".to_owned(),
                ));
            }
        }
    }
}
