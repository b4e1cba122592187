//! Kafka's cooperative-sticky assignor (KIP-54, KIP-429). Pure.
//!
//! Members have as many partitions as the others, as far as their subscriptions allow, and keep what they have as far as that
//! allows. Topics with the same subscribers form a pool. First it is decided how many partitions of each pool a member has, and
//! then which ones: its own before others. So the work grows with the partitions and the subscriptions, not with their product.
//!
//! A partition that moves is assigned to nobody while another member still has it. That one sees that it is not assigned to it any
//! more, gives it up and joins again; the next assignment gives the partition away.

mod claims;
mod pool;

use std::collections::BTreeMap;

use protocol::Str;

use super::assignor::Member;
use crate::TopicPartition;
use claims::Group;
use pool::{Loads, Pool};

/// How often all pools are balanced one after the other. One round is enough when subscriptions do not overlap in part; otherwise each
/// round about halves what is left. What is left after the last one is balanced by the next assignment.
const MAX_ROUNDS: usize = 64;

/// The partitions of each member, in the order of `members`. `counts`: partitions of each topic that exists.
pub(super) fn assign(members: &[Member], counts: &BTreeMap<Str, i32>) -> Vec<Vec<TopicPartition>> {
    // As Java's assignor does, by their ids, so that it does not matter in which order they have joined.
    let mut order: Vec<usize> = (0..members.len()).collect();
    order.sort_by(|a, b| members[*a].id.cmp(&members[*b].id));
    let ranked: Vec<&Member> = order.iter().map(|place| &members[*place]).collect();
    let group = Group::new(&ranked, counts);
    let mut pools = group.pools();
    let mut loads = Loads { of: vec![0; members.len()], steps: 0 };
    balance(&mut pools, &mut loads);
    let (pool_count, steps) = (pools.len(), loads.steps);
    tracing::debug!(members = members.len(), pools = pool_count, steps, "partitions are balanced");
    let mut assigned = vec![Vec::new(); members.len()];
    for pool in pools {
        pool.hand_out(|rank, partition| {
            if group.claims[partition].allows(rank) {
                assigned[order[rank]].push(group.partitions[partition].clone());
            }
        });
    }
    assigned.iter_mut().for_each(|partitions| partitions.sort_unstable());
    assigned
}

fn balance(pools: &mut [Pool], loads: &mut Loads) {
    for pool in pools.iter_mut() {
        pool.keep_owned(loads);
    }
    for pool in pools.iter_mut() {
        pool.share_free(loads);
    }
    // Nobody has to give up what it had, if it is enough to move what nobody had.
    for keeps_owned in [true, false] {
        for _ in 0..MAX_ROUNDS {
            let moved = pools.iter_mut().filter_map(|pool| pool.even_out(loads, keeps_owned));
            if moved.count() == 0 {
                break;
            }
        }
    }
}

#[cfg(test)]
mod tests;
