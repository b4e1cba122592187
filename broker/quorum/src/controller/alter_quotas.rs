use std::collections::BTreeMap;

use security::quota::{Entity, QuotaError};

use super::{Command, Controller, Decision, Draft, Entropy};
use crate::image::QuotasImage;

/// Maximum entities with quotas. Bounds the image and DescribeClientQuotas responses.
const MAX_ENTITIES: usize = 100_000;

/// An entity, and Kafka's keys with their new values; `None` removes a quota.
pub type QuotaChange = (Entity, Vec<(String, Option<f64>)>);

/// Sets and removes quotas of clients.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterQuotas {
    changes: Vec<QuotaChange>,
    validate_only: bool,
}

impl AlterQuotas {
    /// Creates the command. Each entity is changed atomically and has a separate result.
    pub fn new(changes: Vec<QuotaChange>, validate_only: bool) -> Self {
        Self { changes, validate_only }
    }
}

impl Command for AlterQuotas {
    type Answer = Vec<Result<(), QuotaError>>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let mut occurrences: BTreeMap<&Entity, usize> = BTreeMap::new();
        for (entity, _) in &self.changes {
            *occurrences.entry(entity).or_default() += 1;
        }
        let mut draft = Draft::of(controller);
        let answer = self.changes.iter().map(|(entity, changes)| {
            if occurrences.get(entity).is_some_and(|&n| n > 1) {
                return Err(QuotaError::EntityTwice);
            }
            let entities = draft.image.quotas().all().entities();
            let old = entities.get(entity).copied().unwrap_or_default();
            let new = old.changed(entity, changes.iter().map(|(key, v)| (key.as_str(), *v)))?;
            if new == old {
                return Ok(());
            }
            if old.is_empty() && entities.len() >= MAX_ENTITIES {
                return Err(QuotaError::TooMany(MAX_ENTITIES));
            }
            draft.add(vec![QuotasImage::record(entity, &new)]);
            Ok(())
        });
        let answer = answer.collect();
        draft.decision(self.validate_only, answer)
    }
}
