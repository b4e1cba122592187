//! A connection to MySQL or MariaDB.

use futures_util::FutureExt;
use mysql_async::{Conn, DriverError, Error, OptsBuilder, SslOpts};

use crate::tls::{Tls, TlsMode};

/// It closes its socket when it is dropped.
#[derive(Debug)]
pub struct Connection(Option<Conn>);

impl Connection {
    pub async fn open(options: OptsBuilder, tls: &Tls) -> Result<Connection, Error> {
        // Else the driver changes over to whatever Unix socket the server names.
        let plain = options.prefer_socket(false);
        let conn = match Conn::new(plain.clone().ssl_opts(ssl_options(tls))).await {
            Err(Error::Driver(DriverError::NoClientSslFlagFromServer))
                if tls.mode == TlsMode::Prefer =>
            {
                Conn::new(plain).await
            }
            conn => conn,
        };
        Ok(Connection(Some(conn?)))
    }

    pub fn conn(&mut self) -> Result<&mut Conn, Error> {
        self.0.as_mut().ok_or(Error::Driver(DriverError::ConnectionClosed))
    }

    pub fn into_conn(mut self) -> Result<Conn, Error> {
        self.0.take().ok_or(Error::Driver(DriverError::ConnectionClosed))
    }
}

impl Drop for Connection {
    /// Left to itself, the driver reads the rest of a result in the background, which may be a
    /// whole table. A disconnect that is begun and not awaited closes the socket at once.
    fn drop(&mut self) {
        drop(self.0.take().map(|conn| conn.disconnect().now_or_never()));
    }
}

/// Whenever the driver checks a certificate, it checks the host's name too: its switch against that
/// has no effect.
fn ssl_options(tls: &Tls) -> Option<SslOpts> {
    (tls.mode != TlsMode::Disable).then(|| {
        SslOpts::default()
            .with_root_certs(tls.authority.iter().map(|file| file.clone().into()).collect())
            .with_disable_built_in_roots(tls.authority.is_some())
            .with_danger_accept_invalid_certs(tls.mode < TlsMode::VerifyAuthority)
    })
}
