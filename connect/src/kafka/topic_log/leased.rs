//! A producer that gives up what it has not sent when its worker's lease runs out.
//!
//! Any other would send it when the brokers are back, after what the worker's successor has written meanwhile. A request that is
//! on its way to a broker at that moment may still be written.

use std::sync::Arc;
use std::time::Duration;

use client::{Client, ProduceError, Producer, ProducerConfig, ProducerRecord, RecordMetadata};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

/// How often a write that waits looks at the lease. A lease runs out well before the group expels its worker.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// What a lease allows at present.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Permission {
    Granted,
    /// The lease has run out, and may be extended.
    Suspended,
    Revoked,
}

/// One write's view of the lease that it began under.
pub(crate) type Permit = Arc<dyn Fn() -> Permission + Send + Sync>;

/// Clones share the producer.
#[derive(Clone)]
pub(crate) struct LeasedProducer {
    client: Client,
    config: ProducerConfig,
    permit: Arc<dyn Fn() -> Permit + Send + Sync>,
    /// The token ends all attempts that use this producer.
    current: Arc<Mutex<Option<(Producer, CancellationToken)>>>,
}

impl std::fmt::Debug for LeasedProducer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("LeasedProducer")
    }
}

impl LeasedProducer {
    /// `permit` is called at the start of each write.
    pub(crate) fn new(
        client: &Client,
        config: ProducerConfig,
        permit: impl Fn() -> Permit + Send + Sync + 'static,
    ) -> LeasedProducer {
        let (client, permit) = (client.clone(), Arc::new(permit));
        LeasedProducer { client, config, permit, current: Arc::default() }
    }

    /// Records are sent again if the lease is extended after it has run out, so they may be in the topic twice. They are not sent
    /// again once the caller has stopped waiting.
    pub(super) async fn produce(
        &self,
        records: Vec<ProducerRecord>,
    ) -> Result<Vec<RecordMetadata>, ProduceError> {
        let permit = (self.permit)();
        loop {
            match permit() {
                Permission::Revoked => return Err(ProduceError::Closed),
                Permission::Suspended => tokio::time::sleep(CHECK_INTERVAL).await,
                Permission::Granted => {
                    // A task of its own: the records stay in the producer when the caller stops waiting.
                    let attempt = self.clone().attempt(records.clone(), Arc::clone(&permit));
                    let ended = tokio::spawn(attempt).await.map_err(|_| ProduceError::Closed)?;
                    if let Some(outcome) = ended {
                        return outcome;
                    }
                }
            }
        }
    }

    /// `None` if the lease ran out first. All attempts of the producer then end, so that it sends no old copy of a record.
    async fn attempt(
        self,
        records: Vec<ProducerRecord>,
        permit: Permit,
    ) -> Option<Result<Vec<RecordMetadata>, ProduceError>> {
        let new = || (Producer::new(&self.client, self.config.clone()), CancellationToken::new());
        let (producer, given_up) = self.current.lock().get_or_insert_with(new).clone();
        let run_out = async {
            while permit() == Permission::Granted {
                tokio::time::sleep(CHECK_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            () = given_up.cancelled() => None,
            () = run_out => {
                let mut current = self.current.lock();
                given_up.cancel();
                current.take_if(|(_, given_up)| given_up.is_cancelled());
                None
            }
            outcome = produce(&producer, records) => Some(outcome),
        }
    }
}

/// Sends records in order, and waits until all are acknowledged.
pub(super) async fn produce(
    producer: &Producer,
    records: Vec<ProducerRecord>,
) -> Result<Vec<RecordMetadata>, ProduceError> {
    let mut deliveries = Vec::with_capacity(records.len());
    for record in records {
        deliveries.push(producer.send(record).await?);
    }
    let mut written = Vec::with_capacity(deliveries.len());
    for delivery in deliveries {
        written.push(delivery.await?);
    }
    Ok(written)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_attempt_that_sees_the_lease_run_out_ends_the_others() {
        let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = silent.local_addr().unwrap().to_string();
        let client = Client::new(client::ClientConfig::new(&address));
        let sees = |permission: Permission| -> Permit { Arc::new(move || permission) };
        let leased = LeasedProducer::new(&client, ProducerConfig::default(), move || {
            sees(Permission::Granted)
        });
        let attempt = |permission| {
            leased.clone().attempt(vec![ProducerRecord::new("t", "v")], sees(permission))
        };
        let (first, second) =
            tokio::join!(attempt(Permission::Granted), attempt(Permission::Suspended));
        assert!(first.is_none() && second.is_none());
        assert!(leased.current.lock().is_none());
    }
}
