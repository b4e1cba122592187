//! [`KeySource`]: an identity provider's public keys, kept up to date.

use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use security::sasl::oauth::{KeySet, Token};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};
use transport::Properties;

use super::key_place::{Place, TIMEOUT, read};
use super::settings::Settings;

pub(super) const URL: &str = "sasl.oauthbearer.jwks.endpoint.url";
const MIN_PAUSE: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub(super) struct KeySource {
    place: Place,
    refresh: Duration,
    first_backoff: Duration,
    /// Also rate-limits refreshes caused by unknown keys, which any client can trigger.
    max_backoff: Duration,
    known: watch::Sender<Known>,
    wanted: Notify,
}

#[derive(Debug)]
struct Known {
    keys: Option<Arc<KeySet>>,
    /// When the last request ended, with or without success.
    asked: Instant,
}

impl KeySource {
    /// Creates the source, reading a file immediately. As in Kafka, `ssl.*` settings for HTTPS are
    /// JAAS options.
    pub(super) fn new(
        url: &str,
        settings: &Settings<'_>,
        options: &Properties,
    ) -> Result<Self, String> {
        let place = Place::of(url, options).map_err(|why| format!("{URL}: {why}"))?;
        let keys = match &place {
            Place::File(path) => Some(Arc::new(read(path).map_err(|why| format!("{URL}: {why}"))?)),
            Place::Web(..) => None,
        };
        let pause = |key: &str| {
            settings.millis(&format!("sasl.oauthbearer.jwks.endpoint.{key}")).max(MIN_PAUSE)
        };
        Ok(Self {
            place,
            refresh: pause("refresh.ms"),
            first_backoff: pause("retry.backoff.ms"),
            max_backoff: pause("retry.backoff.max.ms"),
            known: watch::Sender::new(Known { keys, asked: Instant::now() }),
            wanted: Notify::new(),
        })
    }

    /// `None` until they have been read once. Later failures leave them as they are.
    pub(super) fn keys(&self) -> Option<Arc<KeySet>> {
        self.known.borrow().keys.clone()
    }

    /// Requests a refresh if the client's first message needs newer keys. If they can arrive soon,
    /// returns a future that yields whether any keys are available.
    pub(super) fn ask_for(&self, message: &[u8]) -> Option<impl Future<Output = bool> + use<>> {
        let token = Token::in_message(message)?;
        let mut known = self.known.subscribe();
        let (keys, asked) = {
            let now = known.borrow_and_update();
            (now.keys.clone(), now.asked)
        };
        if let Some(keys) = keys {
            keys.lacks_key_of(&token).then(|| self.wanted.notify_one())?;
            if asked.elapsed() < self.max_backoff {
                return None;
            }
        }
        Some(async move {
            timeout(TIMEOUT, known.changed()).await.ok();
            known.borrow().keys.is_some()
        })
    }

    /// Refreshes the keys periodically.
    pub(super) async fn run(&self) {
        let mut backoff = Backoff::new(self.first_backoff, self.max_backoff);
        loop {
            let keys = self.place.load().await.map(Arc::new);
            self.known.send_modify(|known| {
                known.keys = keys.clone().ok().or(known.keys.take());
                known.asked = Instant::now();
            });
            if let Err(why) = keys {
                tracing::warn!("the keys at {URL} cannot be read: {why}");
                sleep(backoff.next_delay()).await;
                continue;
            }
            backoff.reset();
            let wanted = async {
                sleep(self.max_backoff).await;
                self.wanted.notified().await;
            };
            timeout(self.refresh, wanted).await.ok();
        }
    }
}
