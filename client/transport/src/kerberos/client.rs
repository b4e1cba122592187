//! [`Client`]: a client's keytab, and the tickets that it got with it.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use kerberos::{Initiator, KdcRequest, KerberosError, Name, Ticket};
use protocol::ErrorCode;
use security::sasl::Mechanism;

use super::files::Files;
use super::{kdc, now};
use crate::login::wire::{authenticate, handshake};
use crate::settings::value;
use crate::{ConnectError, LoginChannel, Properties, SettingsError};

const SERVICE: &str = "sasl.kerberos.service.name";
/// Tickets for so many hosts are kept.
const MAX_TICKETS: usize = 1024;
/// After a renewal has failed, the old ticket is used for so many microseconds before the next.
const RENEWAL_RETRY: i64 = 60_000_000;

pub(crate) struct Client {
    files: Files,
    service: String,
    /// Locked while a KDC is asked, so that many connections make one request.
    kdcs: tokio::sync::Mutex<Vec<String>>,
    /// By host, with the time at which to get a new one.
    tickets: parking_lot::Mutex<BTreeMap<String, (Ticket, i64)>>,
}

impl Client {
    /// From a client's keys, and the options of its JAAS entry.
    pub(crate) fn new(
        properties: &Properties,
        options: &Properties,
    ) -> Result<Self, SettingsError> {
        let files = Files::new(options)?;
        let service = match (value(properties, SERVICE), value(options, "serviceName")) {
            (Some(one), Some(other)) if one != other => {
                Err("the option serviceName differs from it")
            }
            (one, other) => one.or(other).ok_or("GSSAPI needs it; most clusters use kafka"),
        };
        let service = service.map_err(|why| SettingsError::new(SERVICE, why))?.to_owned();
        let realm = files.keytab.get().name().realm.clone();
        let kdcs = files.conf.kdcs(&realm);
        if kdcs.is_empty() {
            let reason = format!("it names no kdc of the realm {realm}, and DNS is not asked");
            return Err(SettingsError::new("krb5.conf", reason));
        }
        Ok(Self { files, service, kdcs: kdcs.into(), tickets: parking_lot::Mutex::default() })
    }

    /// Logs in to the broker at `host`, and returns how long the session lasts.
    pub(crate) async fn log_in(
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
        let kept = || self.tickets.lock().get(host).cloned();
        let fresh = || kept().filter(|(_, renewal)| now() < *renewal);
        if let Some((ticket, _)) = fresh() {
            return Ok(ticket);
        }
        let mut kdcs = self.kdcs.lock().await;
        if let Some((ticket, _)) = fresh() {
            return Ok(ticket);
        }
        let (ticket, wait) = match self.fetch(&mut kdcs, host).await {
            Ok(ticket) => {
                let life = ticket.ends - now();
                (ticket, life / 5 * 4)
            }
            Err(error) => {
                let Some((old, _)) = kept().filter(|(old, _)| now() < old.ends) else {
                    return Err(error);
                };
                tracing::warn!(%error, host, "the Kerberos ticket from before stays in use");
                (old, RENEWAL_RETRY)
            }
        };
        let (mut tickets, renewal) = (self.tickets.lock(), ticket.ends.min(now() + wait));
        if tickets.len() >= MAX_TICKETS {
            tickets.pop_first();
        }
        tickets.insert(host.to_owned(), (ticket.clone(), renewal));
        Ok(ticket)
    }

    async fn fetch(&self, kdcs: &mut [String], host: &str) -> Result<Ticket, ConnectError> {
        let keytab = self.files.keytab.get();
        let components = vec![self.service.clone(), host.to_ascii_lowercase()];
        let service = Name { components, realm: keytab.name().realm.clone() };
        let what = format!("{} gets no ticket for {service}", keytab.name());
        let failed = |error| failure(&what, &error);
        let request = KdcRequest::first(&keytab, now()).map_err(failed)?;
        let first = request.ticket(&kdc::ask(kdcs, request.bytes()).await?).map_err(failed)?;
        let request = KdcRequest::for_service(&first, service, now()).map_err(failed)?;
        request.ticket(&kdc::ask(kdcs, request.bytes()).await?).map_err(failed)
    }
}

async fn exchange(
    channel: &mut impl LoginChannel,
    ticket: &Ticket,
) -> Result<Option<Duration>, ConnectError> {
    let failed = |error| failure("Kerberos", &error);
    handshake(channel, Mechanism::Gssapi).await?;
    let (initiator, token) = Initiator::begin(ticket, now()).map_err(failed)?;
    let established = initiator.verify(&authenticate(channel, token).await?.0).map_err(failed)?;
    let choice = established.choose(&authenticate(channel, Vec::new()).await?.0).map_err(failed)?;
    Ok(authenticate(channel, choice).await?.1)
}

fn failure(what: &str, error: &KerberosError) -> ConnectError {
    let message = format!("{what}: {error}");
    if error.is_temporary() {
        return ConnectError::Io(io::Error::other(message));
    }
    ConnectError::Login { code: ErrorCode::SASL_AUTHENTICATION_FAILED, message }
}
