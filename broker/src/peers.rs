//! Requests to other nodes, such as follower fetches and controller calls.
//!
//! Each peer has one lazily opened connection per [`Channel`]. Responses are ordered per
//! connection, so slow requests such as fetches use separate channels. Requests are pipelined and
//! matched by correlation id.
//!
//! | event | handling |
//! |---|---|
//! | no connection can be made | the call fails; the next one waits a backoff that doubles up to [`MAX_BACKOFF`] |
//! | a call times out while connecting | the attempt continues, and the next call uses its connection |
//! | a response times out | the connection is closed, since later requests would stall too, unless opening it used most of the timeout |
//! | a frame is malformed or too long | the connection is closed |
//! | the SASL session nears expiry (KIP-368) | the next call reconnects, and the old connection drains |
//! | the peer's address changes | its connections are dropped; the next call goes to the new one |
//! | the peer moved but the metadata is stale | quorum messages try other addresses ([`quorum::places`]) |

mod addresses;
mod channel;
mod connecting;
mod error;
mod exchange;
mod link;
mod security;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use protocol::{Request, Str};
use quorum::places::{Address, Places};
use tokio::time::Instant;

pub(crate) use self::security::LinkSecurity;
pub(crate) use channel::Channel;
pub(crate) use error::PeerError;

use addresses::NodeIps;
use link::Link;

/// Longest pause between attempts to connect.
pub(crate) const MAX_BACKOFF: Duration = Duration::from_secs(1);

#[derive(Debug, Clone)]
pub(crate) struct PeerSettings {
    /// The client id in request headers.
    pub(crate) client_id: Str,
    /// Maximum response size in bytes.
    pub(crate) max_frame_bytes: usize,
    pub(crate) connect_timeout: Duration,
    pub(crate) security: LinkSecurity,
}

/// The shared pool of connections to other nodes.
#[derive(Debug)]
pub(crate) struct Peers {
    settings: PeerSettings,
    inner: Arc<Mutex<Inner>>,
}

/// A node's address at which there is, or was, a connection.
pub(crate) type PeerAddress = Arc<Address>;

#[derive(Debug, Default)]
struct Inner {
    addresses: Places,
    links: HashMap<(i32, Channel), Arc<Link>>,
    node_ips: NodeIps,
}

impl Inner {
    /// Updates node addresses and drops connections to nodes that moved or left. Their in-flight
    /// requests fail with [`PeerError::Closed`].
    fn update_addresses(&mut self, change: impl FnOnce(&mut Places)) {
        let nodes = self.links.keys().map(|(node, _)| *node);
        let before: HashMap<i32, Option<Address>> =
            nodes.map(|node| (node, self.addresses.likeliest(node).cloned())).collect();
        change(&mut self.addresses);
        self.links.retain(|(node, _), link| {
            let current = self.addresses.likeliest(*node);
            let is_unchanged = before.get(node).is_some_and(|before| before.as_ref() == current);
            let keep = is_unchanged || (current.is_some() && link.address().as_deref() == current);
            if !keep {
                link.close();
            }
            keep
        });
    }
}

impl Peers {
    /// Creates a pool with no known addresses.
    pub(crate) fn new(settings: PeerSettings) -> Self {
        Self { settings, inner: Arc::default() }
    }

    /// Replaces the addresses from the metadata.
    pub(crate) fn set_addresses(&self, nodes: impl IntoIterator<Item = (i32, String, u16)>) {
        let nodes = by_id(nodes);
        self.inner.lock().update_addresses(|addresses| addresses.register(nodes));
    }

    /// Replaces the configured addresses, used when the metadata is missing or stale.
    pub(crate) fn set_configured(&self, nodes: impl IntoIterator<Item = (i32, String, u16)>) {
        let nodes = by_id(nodes);
        self.inner.lock().update_addresses(|addresses| addresses.configure(nodes));
    }

    pub(crate) fn address(&self, node: i32) -> Option<(String, u16)> {
        self.inner.lock().addresses.likeliest(node).cloned()
    }

    /// Records an address reported by another node, as a fallback.
    pub(crate) fn suggest(&self, node: i32, host: &str, port: u16) {
        let inner = &mut *self.inner.lock();
        let address = (host.to_owned(), port);
        if !inner.addresses.all(node).contains(&address) {
            inner.update_addresses(|addresses| addresses.suggest(node, address));
        }
    }

    /// Whether [`Peers::record_announced_address`] would change anything.
    pub(crate) fn is_new_address(&self, node: i32, host: &str, port: u16) -> bool {
        !self.inner.lock().addresses.is_announced(node, &(host.to_owned(), port))
    }

    /// Records a node's self-reported address, which quorum messages try first.
    pub(crate) fn record_announced_address(&self, node: i32, host: &str, port: u16) {
        let inner = &mut *self.inner.lock();
        let address = (host.to_owned(), port);
        if inner.addresses.is_announced(node, &address) {
            return;
        }
        let mut previous = None;
        inner.update_addresses(|addresses| previous = addresses.announce(node, address));
        // Other channels ignore self-reported addresses.
        let links = inner.links.iter();
        for (_, link) in
            links.filter(|((id, channel), _)| *id == node && channel.identifies_responder())
        {
            link.reset_attempts();
            if let Some(previous) = &previous {
                link.disconnect_from(previous);
            }
        }
    }

    /// Returns a node's most likely address, which may be unconfirmed.
    pub(crate) fn preferred_address(&self, node: i32) -> Option<(String, u16)> {
        self.inner.lock().addresses.all(node).into_iter().next()
    }

    /// Records that the expected node responded at `address`.
    pub(crate) fn confirm_address(&self, node: i32, channel: Channel, address: &PeerAddress) {
        let inner = &mut *self.inner.lock();
        if let Some(link) = inner.links.get(&(node, channel)) {
            link.reset_attempts();
        }
        if !inner.addresses.is_known(node, address) {
            inner.update_addresses(|addresses| addresses.answered(node, address));
        }
    }

    /// Records that a different node responded at `address`, so the channel tries another address.
    pub(crate) fn reject_address(&self, node: i32, channel: Channel, address: &PeerAddress) {
        let inner = &mut *self.inner.lock();
        inner.addresses.failed(node, address);
        if let Some(link) = inner.links.get(&(node, channel)) {
            link.disconnect_from(address);
        }
    }

    /// Sends a request and waits for its answer, at most `timeout` in all. `version` is the
    /// request's.
    ///
    /// # Errors
    /// [`PeerError`]. After [`PeerError::Closed`] and [`PeerError::TimedOut`] the peer may have
    /// executed it.
    pub(crate) async fn call<R: Request>(
        &self,
        node: i32,
        channel: Channel,
        version: i16,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response, PeerError> {
        let response = self.call_with_address(node, channel, version, request, timeout).await;
        response.map(|(response, _)| response)
    }

    /// Like [`Peers::call`], but also returns the address for [`Peers::confirm_address`] and
    /// [`Peers::reject_address`].
    ///
    /// # Errors
    /// As [`Peers::call`].
    pub(crate) async fn call_with_address<R: Request>(
        &self,
        node: i32,
        channel: Channel,
        version: i16,
        request: &R,
        timeout: Duration,
    ) -> Result<(R::Response, PeerAddress), PeerError> {
        let link = self.link(node, channel)?;
        let deadline = Instant::now() + timeout;
        link.call(self, version, request, deadline).await
    }

    /// Whether there has been a connection to the broker at the address under which it is
    /// registered.
    pub(crate) fn has_connected(&self, node: i32) -> bool {
        let inner = self.inner.lock();
        let Some(registered) = inner.addresses.registered(node) else { return false };
        let mut links = inner.links.iter().filter(|((id, _), _)| *id == node);
        links.any(|(_, link)| link.address().as_deref() == Some(registered))
    }

    fn link(&self, node: i32, channel: Channel) -> Result<Arc<Link>, PeerError> {
        let inner = &mut *self.inner.lock();
        inner.addresses.likeliest(node).ok_or(PeerError::Unknown(node))?;
        let link = inner.links.entry((node, channel));
        Ok(Arc::clone(link.or_insert_with(|| Arc::new(Link::new(node, channel)))))
    }

    /// Returns the addresses to try on the zero-based connection `attempt`.
    fn addresses(&self, node: i32, channel: Channel, attempt: u32) -> Vec<Address> {
        let addresses = &self.inner.lock().addresses;
        match channel {
            Channel::Votes => addresses.for_vote(node, attempt),
            Channel::Quorum => addresses.for_fetch(node, attempt).into_iter().collect(),
            _ => addresses.likeliest(node).cloned().into_iter().collect(),
        }
    }
}

fn by_id(nodes: impl IntoIterator<Item = (i32, String, u16)>) -> HashMap<i32, Address> {
    nodes.into_iter().map(|(id, host, port)| (id, (host, port))).collect()
}

#[cfg(test)]
mod tests;
