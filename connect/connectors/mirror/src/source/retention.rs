//! Whether a copy deletes records that its original keeps. No I/O.

use client::ConfigEntry;

const POLICY: &str = "cleanup.policy";
/// The lower one of these is, the sooner records are deleted. A negative one is no limit.
const LIMITS: [&str; 4] =
    ["retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms"];

/// A config by which a copy deletes more than its original.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{name}={of_copy} in place of {of_original}")]
pub(super) struct Shortfall {
    pub(super) name: String,
    pub(super) of_original: String,
    of_copy: String,
}

pub(super) fn is_about_deletion(name: &str) -> bool {
    name == POLICY || LIMITS.contains(&name)
}

/// Compares effective values, whether set on the topic or inherited.
pub(super) fn shortfalls(original: &[ConfigEntry], copy: &[ConfigEntry]) -> Vec<Shortfall> {
    let compare = |entry: &ConfigEntry| {
        let (name, of_original) = (entry.name.clone(), entry.value.clone()?);
        let of_copy = copy.iter().find(|it| it.name == name)?.value.clone()?;
        deletes_more(&name, &of_copy, &of_original).then_some(Shortfall {
            name,
            of_original,
            of_copy,
        })
    };
    original.iter().filter(|it| is_about_deletion(&it.name)).filter_map(compare).collect()
}

fn deletes_more(name: &str, of_copy: &str, of_original: &str) -> bool {
    if name == POLICY {
        let mut policies = of_copy.split(',').map(str::trim).filter(|it| !it.is_empty());
        return policies.any(|policy| !of_original.split(',').any(|it| it.trim() == policy));
    }
    let limit = |value: &str| value.trim().parse::<u64>().unwrap_or(u64::MAX);
    limit(of_copy) < limit(of_original)
}
