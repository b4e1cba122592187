//! A producer that gives up what it has not sent when its worker's lease runs out.
//!
//! Any other would send it when the brokers are back, after what the worker's successor has written meanwhile. A request that is
//! on its way to a broker at that moment may still be written.

use std::sync::Arc;
use std::time::Duration;

use client::{Client, ProduceError, Producer, ProducerConfig, ProducerRecord, RecordMetadata};
use parking_lot::Mutex;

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
    current: Arc<Mutex<Option<Producer>>>,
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

    /// Records are sent again if the lease is extended after it has run out, so they may be in the topic twice.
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

    /// `None` if the lease ran out first. The producer then ends, once every write has dropped its clone.
    async fn attempt(
        self,
        records: Vec<ProducerRecord>,
        permit: Permit,
    ) -> Option<Result<Vec<RecordMetadata>, ProduceError>> {
        let new = || Producer::new(&self.client, self.config.clone());
        let producer = self.current.lock().get_or_insert_with(new).clone();
        let run_out = async {
            while permit() == Permission::Granted {
                tokio::time::sleep(CHECK_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            () = run_out => {
                *self.current.lock() = None;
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
