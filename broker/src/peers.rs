//! Requests to other nodes, such as follower fetches and controller calls.
//!
//! Each peer has one lazily opened connection per [`Channel`]. Responses are ordered per
//! connection, so slow requests such as fetches use separate channels. Requests are pipelined and
//! matched by correlation id.
//!
//! | event | handling |
//! |---|---|
//! | no connection can be made | the call fails; the next one waits a backoff that doubles up to [`MAX_BACKOFF`] |
//! | a response times out | the connection is closed, since later requests would stall too |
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

use addresses::NodeAddresses;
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
    inner: Mutex<Inner>,
}

/// A node's address at which there is, or was, a connection.
pub(crate) type Place = Arc<Address>;

#[derive(Debug, Default)]
struct Inner {
    places: Places,
    links: HashMap<(i32, Channel), Arc<Link>>,
    addresses: NodeAddresses,
}

impl Inner {
    /// Updates node addresses and drops connections to nodes that moved or left. Their in-flight
    /// requests fail with [`PeerError::Closed`].
    fn change_places(&mut self, change: impl FnOnce(&mut Places)) {
        let nodes = self.links.keys().map(|(node, _)| *node);
        let before: HashMap<i32, Option<Address>> =
            nodes.map(|node| (node, self.places.likeliest(node).cloned())).collect();
        change(&mut self.places);
        self.links.retain(|(node, _), link| {
            let now = self.places.likeliest(*node);
            let same = before.get(node).is_some_and(|before| before.as_ref() == now);
            let stays = same || (now.is_some() && link.place().as_deref() == now);
            if !stays {
                link.close();
            }
            stays
        });
    }
}

impl Peers {
    /// Creates a pool with no known addresses.
    pub(crate) fn new(settings: PeerSettings) -> Self {
        Self { settings, inner: Mutex::default() }
    }

    /// Replaces the addresses from the metadata.
    pub(crate) fn set_addresses(&self, nodes: impl IntoIterator<Item = (i32, String, u16)>) {
        let nodes = by_id(nodes);
        self.inner.lock().change_places(|places| places.register(nodes));
    }

    /// Replaces the configured addresses, used when the metadata is missing or stale.
    pub(crate) fn set_configured(&self, nodes: impl IntoIterator<Item = (i32, String, u16)>) {
        let nodes = by_id(nodes);
        self.inner.lock().change_places(|places| places.configure(nodes));
    }

    pub(crate) fn address(&self, node: i32) -> Option<(String, u16)> {
        self.inner.lock().places.likeliest(node).cloned()
    }

    /// Records an address reported by another node, as a fallback.
    pub(crate) fn suggest(&self, node: i32, host: &str, port: u16) {
        let inner = &mut *self.inner.lock();
        let place = (host.to_owned(), port);
        if !inner.places.all(node).contains(&place) {
            inner.change_places(|places| places.suggest(node, place));
        }
    }

    /// Whether [`Peers::announced`] would change anything.
    pub(crate) fn is_new_place(&self, node: i32, host: &str, port: u16) -> bool {
        !self.inner.lock().places.is_announced(node, &(host.to_owned(), port))
    }

    /// Records a node's self-reported address, which quorum messages try first.
    pub(crate) fn announced(&self, node: i32, host: &str, port: u16) {
        let inner = &mut *self.inner.lock();
        let place = (host.to_owned(), port);
        if inner.places.is_announced(node, &place) {
            return;
        }
        let mut left = None;
        inner.change_places(|places| left = places.announce(node, place));
        // Other channels ignore self-reported addresses.
        let links = inner.links.iter();
        for (_, link) in links.filter(|((of, on), _)| *of == node && on.names_answering_node()) {
            link.reset_attempts();
            if let Some(left) = &left {
                link.leave(left);
            }
        }
    }

    /// Returns a node's most likely address, which may be unconfirmed.
    pub(crate) fn first_place(&self, node: i32) -> Option<(String, u16)> {
        self.inner.lock().places.all(node).into_iter().next()
    }

    /// Records that the expected node responded at `place`.
    pub(crate) fn found_at(&self, node: i32, channel: Channel, place: &Place) {
        let inner = &mut *self.inner.lock();
        if let Some(link) = inner.links.get(&(node, channel)) {
            link.reset_attempts();
        }
        if !inner.places.is_known(node, place) {
            inner.change_places(|places| places.answered(node, place));
        }
    }

    /// Records that a different node responded at `place`, so the channel tries another address.
    pub(crate) fn not_found_at(&self, node: i32, channel: Channel, place: &Place) {
        let inner = &mut *self.inner.lock();
        inner.places.failed(node, place);
        if let Some(link) = inner.links.get(&(node, channel)) {
            link.leave(place);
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
        let answer = self.call_at(node, channel, version, request, timeout).await;
        answer.map(|(response, _)| response)
    }

    /// Like [`Peers::call`], but also returns the address for [`Peers::found_at`] and
    /// [`Peers::not_found_at`].
    ///
    /// # Errors
    /// As [`Peers::call`].
    pub(crate) async fn call_at<R: Request>(
        &self,
        node: i32,
        channel: Channel,
        version: i16,
        request: &R,
        timeout: Duration,
    ) -> Result<(R::Response, Place), PeerError> {
        let link = self.link(node, channel)?;
        let deadline = Instant::now() + timeout;
        link.call(self, version, request, deadline).await
    }

    /// Whether there has been a connection to the broker at the address under which it is
    /// registered.
    pub(crate) fn has_reached(&self, node: i32) -> bool {
        let inner = self.inner.lock();
        let Some(registered) = inner.places.registered(node) else { return false };
        let mut links = inner.links.iter().filter(|((of, _), _)| *of == node);
        links.any(|(_, link)| link.place().as_deref() == Some(registered))
    }

    fn link(&self, node: i32, channel: Channel) -> Result<Arc<Link>, PeerError> {
        let inner = &mut *self.inner.lock();
        inner.places.likeliest(node).ok_or(PeerError::Unknown(node))?;
        let link = inner.links.entry((node, channel));
        Ok(Arc::clone(link.or_insert_with(|| Arc::new(Link::new(node, channel)))))
    }

    /// Returns the addresses to try on the zero-based connection `attempt`.
    fn places(&self, node: i32, channel: Channel, attempt: u32) -> Vec<Address> {
        let places = &self.inner.lock().places;
        match channel {
            Channel::Votes => places.for_vote(node, attempt),
            Channel::Quorum => places.for_fetch(node, attempt).into_iter().collect(),
            _ => places.likeliest(node).cloned().into_iter().collect(),
        }
    }

    fn failed(&self, node: i32, place: &Address) {
        self.inner.lock().places.failed(node, place);
    }
}

fn by_id(nodes: impl IntoIterator<Item = (i32, String, u16)>) -> HashMap<i32, Address> {
    nodes.into_iter().map(|(id, host, port)| (id, (host, port))).collect()
}

#[cfg(test)]
mod tests;
