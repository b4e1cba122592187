//! Takes a new connection through TLS and authentication to a session.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::BytesMut;
use http_server::audit::FailedLogin;
use http_server::login::Credentials;
use pgwire::messages::startup::{Authentication, BackendKeyData, SecretKey};
use sql_session::{DATABASE, Login};
use sql_types::{Error, SqlState};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use transport::Stream;

use crate::auth::{AccessPassword, Account, Authenticator, INTERFACE, Rejection, Users};
use crate::backend::{Backend, Observer};
use crate::connection::Connection;
use crate::endpoint::Shared;
use crate::sessions::Registration;
use crate::socket::{End, Reader, Socket};
use crate::startup::{Negotiation, Startup, Step};
use crate::wire::{Frame, next_startup_packet, utf8, violation};

/// The first byte of a TLS handshake. A startup packet that began with it would be too long.
const TLS_HANDSHAKE: u8 = 0x16;
/// PostgreSQL's limit for a password or a token.
const MAX_PASSWORD_BYTES: usize = 64 << 10;

/// Returns `None` after a cancel request or a failure. The caller must apply a timeout.
pub(crate) async fn open(
    tcp: TcpStream,
    address: IpAddr,
    shared: Arc<Shared>,
) -> Option<Connection> {
    let handshake = Handshake { shared: &shared, address };
    let (mut socket, step) = handshake.secure(tcp).await?;
    let result = match step {
        Ok(Step::LogIn(startup)) => handshake.log_in(&mut socket, &startup).await,
        Ok(Step::Cancel(key)) => {
            shared.sessions.cancel(&key);
            Err(End::Disconnected)
        }
        Ok(Step::StartTls | Step::DeclineEncryption) => {
            Err(Error::internal("the negotiation did not finish").into())
        }
        Err(end) => Err(end),
    };
    match result {
        Ok((backend, account, registration)) => {
            shared.metrics.record_login();
            Some(Connection { socket, backend, account, registration, address, shared })
        }
        Err(end) => {
            if let End::Fatal(error) = &end {
                shared.metrics.record_login_error(error.state());
            }
            socket.close(end).await;
            None
        }
    }
}

struct Handshake<'a> {
    shared: &'a Shared,
    address: IpAddr,
}

impl Handshake<'_> {
    /// Starts TLS if the client asks for it or begins with it. Returns the step that follows.
    async fn secure(&self, tcp: TcpStream) -> Option<(Socket<Stream>, Result<Step, End>)> {
        let mut negotiation = Negotiation::new(self.shared.tls.is_some());
        let mut first = [0];
        tcp.peek(&mut first).await.ok()?;
        let mut plain = Socket::new(tcp, BytesMut::new());
        let step = match first {
            [TLS_HANDSHAKE] => Ok(Step::StartTls),
            _ => self.negotiate(&mut plain, &mut negotiation).await,
        };
        let Reader { stream: tcp, input } = plain.reader;
        if !matches!(step, Ok(Step::StartTls)) {
            return Some((Socket::new(tcp.into(), input), step));
        }
        let accepted = self.shared.tls.as_ref()?.accept(tcp).await;
        let accepted = accepted.inspect_err(|error| tracing::debug!(%error, "a handshake failed"));
        let mut socket = Socket::new(accepted.ok()?.stream, BytesMut::new());
        negotiation.set_encrypted();
        let step = self.negotiate(&mut socket, &mut negotiation).await;
        Some((socket, step))
    }

    /// Responds to requests for encryption, until it must start or another packet arrives.
    async fn negotiate<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        socket: &mut Socket<S>,
        negotiation: &mut Negotiation,
    ) -> Result<Step, End> {
        loop {
            let packet = socket.reader.receive(next_startup_packet).await?;
            let step = negotiation.step(&packet, !socket.reader.input.is_empty())?;
            let is_accepted = match step {
                Step::StartTls => true,
                Step::DeclineEncryption => false,
                Step::Cancel(_) | Step::LogIn(_) => return Ok(step),
            };
            socket.out.encryption_response(is_accepted);
            socket.flush(self.shared.config.login_timeout).await?;
            if is_accepted {
                return Ok(step);
            }
        }
    }

    async fn log_in(
        &self,
        socket: &mut Socket<Stream>,
        startup: &Startup,
    ) -> Result<(Backend, Arc<Account>, Registration), End> {
        let Shared { authenticator, sessions, registries, engine, metrics, config, .. } =
            self.shared;
        if let Some(downgrade) = startup.downgrade() {
            socket.out.send(downgrade);
        }
        let account = match authenticator {
            Authenticator::Trust(account) => Arc::clone(account),
            Authenticator::AccessPassword(password, account) => {
                self.verify_access_password(socket, password, &startup.user).await?;
                Arc::clone(account)
            }
            Authenticator::Users(users) => self.verify_user(socket, users, &startup.user).await?,
        };
        socket.out.send(Authentication::Ok);

        startup.check_database(DATABASE)?;
        let registration = sessions.register(&account.user, startup.cancel_secret_bytes())?;
        let mut session = engine.session(Login {
            user: account.user.clone(),
            client: account.identity.client.clone(),
            registry: registries.client(account.identity.credentials.as_ref())?,
        });
        if let Some(Credentials::Bearer { token }) = &account.identity.credentials {
            session = session.with_token(token);
        }
        for (name, value) in &startup.settings {
            session.set(name, value)?;
        }
        let secret = SecretKey::Bytes(registration.key.secret.clone().into());
        socket.out.send(BackendKeyData::new(registration.key.process_id, secret));
        let logged_client = config.logs_statements.then(|| (account.user.clone(), self.address));
        let observer = Observer { metrics: Arc::clone(metrics), logged_client };
        let budget = registration.budget.clone();
        Ok((Backend::start(session, budget, observer, &mut socket.out), account, registration))
    }

    async fn verify_user(
        &self,
        socket: &mut Socket<Stream>,
        users: &Arc<Users>,
        user: &str,
    ) -> Result<Arc<Account>, End> {
        let body = self.prompt(socket, Authentication::CleartextPassword).await?;
        let attempt = self.attempt(user, users.mechanism().name());
        let Some(Ok(password)) = body.strip_suffix(b"\0").map(utf8) else {
            return Err(attempt.reject("the password message is malformed"));
        };
        let audited = attempt.clone();
        let audit = move |rejection: &Rejection| audited.audit(rejection);
        let result = users.log_in(user.to_owned(), password.to_owned(), audit).await;
        result.map_err(|rejection| attempt.error(&rejection))
    }

    async fn verify_access_password(
        &self,
        socket: &mut Socket<Stream>,
        password: &AccessPassword,
        user: &str,
    ) -> Result<(), End> {
        let attempt = self.attempt(user, "access-password");
        let mechanisms = vec![AccessPassword::MECHANISM.to_owned()];
        let body = self.prompt(socket, Authentication::SASL(mechanisms)).await?;
        let challenge = password.challenge(&body);
        let challenge =
            challenge.ok_or_else(|| attempt.reject("the SCRAM message is malformed"))?;
        let request = Authentication::SASLContinue(challenge.server_first.clone().into());
        let signature = challenge.verify(&self.prompt(socket, request).await?);
        let signature = signature.ok_or_else(|| attempt.reject("the access password is wrong"))?;
        socket.out.send(Authentication::SASLFinal(signature.into()));
        Ok(())
    }

    /// Sends an authentication request, and returns the body of the response.
    async fn prompt(
        &self,
        socket: &mut Socket<Stream>,
        request: Authentication,
    ) -> Result<BytesMut, End> {
        socket.out.send(request);
        socket.flush(self.shared.config.login_timeout).await?;
        let frame = socket.reader.receive(|input| Frame::next(input, MAX_PASSWORD_BYTES)).await?;
        match frame.tag {
            b'p' => Ok(frame.body),
            b'X' => Err(End::Disconnected),
            _ => Err(violation("expected a password message").into()),
        }
    }

    fn attempt(&self, user: &str, mechanism: &'static str) -> Attempt {
        Attempt { user: user.to_owned(), address: self.address, mechanism }
    }
}

/// A login, as the audit log describes it.
#[derive(Clone)]
struct Attempt {
    /// The name that the client claims.
    user: String,
    address: IpAddr,
    mechanism: &'static str,
}

impl Attempt {
    fn reject(&self, cause: &str) -> End {
        let rejection = Rejection::Invalid(cause.to_owned());
        self.audit(&rejection);
        self.error(&rejection)
    }

    fn audit(&self, rejection: &Rejection) {
        let (Rejection::Invalid(cause) | Rejection::Unavailable(cause)) = rejection;
        let Self { ref user, address, mechanism } = *self;
        FailedLogin { interface: INTERFACE, user, address, connection: None, mechanism, cause }
            .log();
    }

    /// Returns the error for the client, which does not reveal the cause.
    fn error(&self, rejection: &Rejection) -> End {
        End::Fatal(match rejection {
            Rejection::Invalid(_) => {
                let message = format!("password authentication failed for user \"{}\"", self.user);
                Error::new(SqlState::InvalidPassword, message)
            }
            Rejection::Unavailable(_) => {
                Error::new(SqlState::CannotConnectNow, "the cluster cannot verify the login now")
                    .with_hint("try again; the endpoint's log has the cause")
            }
        })
    }
}
