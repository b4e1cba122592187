//! [`Client`]: a client's keytab, and the tickets that it got with it.

use std::io;
use std::time::Duration;

use kerberos::{Initiator, KdcRequest, KerberosError, Name, Ticket};
use protocol::ErrorCode;
use security::sasl::Mechanism;

use super::files::Files;
use super::tickets::Tickets;
use super::{kdc, now};
use crate::login::wire::{authenticate, handshake};
use crate::settings::value;
use crate::{ConnectError, LoginChannel, Properties, SettingsError};

const SERVICE: &str = "sasl.kerberos.service.name";
/// Backoff in microseconds after a rejected key, because KDCs lock out principals that fail
/// repeatedly.
const REJECTION_BACKOFF: i64 = 30_000_000;

pub(crate) struct Client {
    files: Files,
    service: String,
    /// Locked during a KDC request, so that connections share one request.
    kdcs: tokio::sync::Mutex<Kdcs>,
    tickets: parking_lot::Mutex<Tickets<Ticket>>,
}

struct Kdcs {
    addresses: Vec<String>,
    /// The last rejection and the end of its backoff.
    rejection: Option<(KerberosError, i64)>,
}

impl Client {
    /// Creates a client from its properties and JAAS options.
    pub(crate) fn new(
        properties: &Properties,
        options: &Properties,
    ) -> Result<Self, SettingsError> {
        let files = Files::new(options)?;
        let service = match (value(properties, SERVICE), value(options, "serviceName")) {
            (Some(from_property), Some(from_jaas)) if from_property != from_jaas => {
                Err("the option serviceName differs from it")
            }
            (from_property, from_jaas) => {
                from_property.or(from_jaas).ok_or("GSSAPI needs it; most clusters use kafka")
            }
        };
        let service = service.map_err(|reason| SettingsError::new(SERVICE, reason))?.to_owned();
        let realm = files.keytab.get().name().realm.clone();
        let addresses = files.conf.kdcs(&realm);
        if addresses.is_empty() {
            let reason =
                format!("it names no kdc of the realm {realm}, and DNS lookup is not supported");
            return Err(SettingsError::new("krb5.conf", reason));
        }
        let kdcs = Kdcs { addresses, rejection: None }.into();
        Ok(Self { files, service, kdcs, tickets: Tickets::new().into() })
    }

    /// Authenticates to the broker at `host` and returns the session lifetime.
    pub(crate) async fn login(
        &self,
        channel: &mut impl LoginChannel,
        host: &str,
    ) -> Result<Option<Duration>, ConnectError> {
        let outcome = exchange(channel, &self.ticket(host).await?).await;
        if let Err(ConnectError::Login { .. }) = outcome {
            // The broker's key may have changed.
            self.tickets.lock().remove(host);
        }
        outcome.map_err(|error| error.during("the SASL login"))
    }

    async fn ticket(&self, host: &str) -> Result<Ticket, ConnectError> {
        if let Some(ticket) = self.tickets.lock().fresh(host, now()) {
            return Ok(ticket);
        }
        // Done before any await, because the caller may cancel.
        let old = self.tickets.lock().postpone_renewal(host, now());
        let mut kdcs = self.kdcs.lock().await;
        if old.is_none()
            && let Some(ticket) = self.tickets.lock().fresh(host, now())
        {
            return Ok(ticket);
        }
        match (self.fetch(&mut kdcs, host).await, old) {
            (Ok(ticket), _) => {
                self.tickets.lock().insert(host, ticket.clone(), ticket.ends, now());
                Ok(ticket)
            }
            (Err(error), Some(old)) => {
                tracing::warn!(%error, host, "keeping the previous Kerberos ticket");
                Ok(old)
            }
            (Err(error), None) => Err(error),
        }
    }

    async fn fetch(&self, kdcs: &mut Kdcs, host: &str) -> Result<Ticket, ConnectError> {
        let keytab = self.files.keytab.get();
        let components = vec![self.service.clone(), host.to_ascii_lowercase()];
        let service = Name { components, realm: keytab.name().realm.clone() };
        let description = format!("{} cannot get a ticket for {service}", keytab.name());
        let to_error = |error| connect_error(&description, &error);
        if let Some((error, _)) = kdcs.rejection.clone().filter(|(_, until)| now() < *until) {
            return Err(to_error(error));
        }
        let request = KdcRequest::first(&keytab, now()).map_err(to_error)?;
        let tgt = request.ticket(&kdc::send(&mut kdcs.addresses, request.bytes()).await?);
        let rejection = tgt.as_ref().err().filter(|error| !error.is_temporary());
        kdcs.rejection = rejection.map(|error| (error.clone(), now() + REJECTION_BACKOFF));
        let tgt = tgt.map_err(to_error)?;
        let request = KdcRequest::for_service(&tgt, service, now()).map_err(to_error)?;
        request.ticket(&kdc::send(&mut kdcs.addresses, request.bytes()).await?).map_err(to_error)
    }
}

async fn exchange(
    channel: &mut impl LoginChannel,
    ticket: &Ticket,
) -> Result<Option<Duration>, ConnectError> {
    let to_error = |error| connect_error("Kerberos", &error);
    handshake(channel, Mechanism::Gssapi).await?;
    let (initiator, token) = Initiator::begin(ticket, now()).map_err(to_error)?;
    let established = initiator.verify(&authenticate(channel, token).await?.0).map_err(to_error)?;
    let choice =
        established.choose(&authenticate(channel, Vec::new()).await?.0).map_err(to_error)?;
    Ok(authenticate(channel, choice).await?.1)
}

fn connect_error(description: &str, error: &KerberosError) -> ConnectError {
    let message = format!("{description}: {error}");
    if error.is_temporary() {
        return ConnectError::Io(io::Error::other(message));
    }
    ConnectError::Login { code: ErrorCode::SASL_AUTHENTICATION_FAILED, message }
}
