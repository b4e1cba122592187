//! Fault injection and administrator repairs.

use quorum::node::{Input, VoterChange};
use quorum::raft::Voter;

use super::world::{Event, World};

#[derive(Debug)]
pub(super) struct Fault;

impl Fault {
    /// Injects a fault and schedules the next.
    pub(super) fn execute(world: &mut World) -> Result<(), String> {
        if world.healed {
            return Ok(());
        }
        let delay = world.random.u64(20..world.plan.fault_every_ms);
        world.at(delay, Event::Fault);
        let all = world.machines.len();
        let anybody = world.random.usize(..all);
        let leader = world.leaders().first().copied();
        // Prefer leaders, where faults have the most impact.
        let victim = leader.filter(|_| world.random.bool()).unwrap_or(anybody);
        let up = world.machines[victim].node.is_some();
        let until = world.now() + world.random.u64(50..2500);
        match world.random.u8(..100) {
            0..15 if up => world.die(victim, false)?,
            15..27 if up => world.die(victim, true)?,
            27..37 if up => {
                let disk = &world.machines[victim].disk;
                let calls = disk.calls() + world.random.u64(1..20);
                match world.random.u8(..5) {
                    0..2 => disk.stop_after_calls(calls),
                    2..4 => disk.kill_after_calls(calls),
                    _ => disk.fail_dir_sync_after(world.random.u32(..3)),
                }
            }
            37..47 => {
                world.log(|| format!("{victim} pauses until {until}"));
                world.machines[victim].paused_until = until;
            }
            47..62 => Self::split(world, victim, until),
            62..75 => Self::cut_some(world, victim, until),
            75..80 => {
                let ms = world.random.i64(-1000..5000);
                world.log(|| format!("{victim}'s clock jumps by {ms}"));
                world.machines[victim].jump(ms);
            }
            80..84 => {
                let to = world.random.usize(..world.plan.voters) as i32;
                world.handle_inputs(victim, vec![Input::Transfer { to }])?;
            }
            84..87 => world.handle_inputs(victim, vec![Input::Resign])?,
            87..93 => Self::lose_disk(world)?,
            _ => Self::burst(world, victim, until)?,
        }
        Ok(())
    }

    /// Partitions a new leader before its first frame is replicated, while it replicates older
    /// frames, or when it is far ahead of the others.
    pub(super) fn ambush(world: &mut World, leader: usize) {
        let delay = match world.random.u8(..4) {
            0 => world.random.u64(0..15),
            1 => world.random.u64(15..300),
            2 => world.random.u64(300..1000),
            _ => return,
        };
        world.at(delay, Event::Ambush(leader));
    }

    pub(super) fn isolate(world: &mut World, machine: usize) {
        if !world.healed {
            let until = world.now() + world.random.u64(600..2000);
            world.log(|| format!("{machine} is cut off until {until}"));
            world.network.split(&[machine], world.machines.len(), until);
        }
    }

    /// Isolates a group of machines that includes the victim.
    fn split(world: &mut World, victim: usize, until: u64) {
        let all = world.machines.len();
        let size = world.random.usize(0..=all / 2);
        let mut group = vec![victim];
        group.extend((0..size).map(|_| world.random.usize(..all)));
        world.log(|| format!("{group:?} are cut off until {until}"));
        world.network.split(&group, all, until);
    }

    /// Cuts individual links in one direction.
    fn cut_some(world: &mut World, victim: usize, until: u64) {
        let all = world.machines.len();
        let deaf = world.random.bool();
        for other in 0..all {
            if world.random.u8(..3) > 0 {
                let (from, to) = if deaf { (other, victim) } else { (victim, other) };
                world.network.cut(from, to, until);
            }
        }
        world.log(|| format!("{victim} is {} until {until}", if deaf { "deaf" } else { "mute" }));
    }

    /// Restarts a voter with an empty disk. No other disk is lost until it has been re-added, since
    /// the quorum could not survive that.
    fn lose_disk(world: &mut World) -> Result<(), String> {
        if !world.plan.directories_known || !Admin::is_idle(world) {
            return Ok(());
        }
        let victim = world.random.usize(..world.plan.voters);
        world.log(|| format!("{victim} loses its disk"));
        world.machines[victim].node = None;
        let mut random = world.random.fork();
        world.machines[victim].new_disk(&mut random);
        world.report.lost_disks += 1;
        let delay = world.random.u64(1..800);
        world.at(delay, Event::Start(victim));
        Ok(())
    }

    /// Heals everything except one permanently lost voter. The administrator may then request a
    /// change that would lose the majority: removing a live voter, or adding a node that never
    /// votes.
    pub(super) fn lose_voter(world: &mut World) -> Result<(), String> {
        if !world.plan.loses_voter || !Admin::is_idle(world) {
            return Ok(());
        }
        let gone = world.random.usize(..world.plan.voters);
        // A node too far behind to know any other voter needs bootstrap servers, which brokers have
        // but these nodes lack.
        let nodes = world.machines.iter().filter_map(|machine| machine.node.as_ref());
        let mut others =
            nodes.map(|node| node.voters().iter().any(|voter| voter.id != gone as i32));
        if !others.all(|knows_another| knows_another) {
            return Ok(());
        }
        world.log(|| format!("{gone} is permanently lost"));
        world.machines[gone].node = None;
        world.gone = Some(gone);
        world.lose_requests_of(gone);
        let Some(leader) = world.leaders().first().copied() else { return Ok(()) };
        let others = (0..world.machines.len()).filter(|id| *id != gone && *id != leader);
        let Some(other) = world.random.choice(others.collect::<Vec<_>>()) else { return Ok(()) };
        let replica = world.machines[other].replica();
        let votes = other < world.plan.voters;
        let change = if votes { VoterChange::Remove(replica) } else { VoterChange::Add(replica) };
        world.log(|| format!("in a hurry {leader} is asked: {change:?}"));
        let input = world.responses.change(change);
        world.handle_inputs(leader, vec![input])
    }

    /// Removes several voters concurrently. The quorum must not accept the second change before the
    /// first is committed.
    fn burst(world: &mut World, victim: usize, until: u64) -> Result<(), String> {
        if !Admin::is_idle(world) || !world.leaders().contains(&victim) {
            return Ok(());
        }
        if world.random.bool() {
            Self::split(world, victim, until);
        }
        let voters = world.machines.iter().take(world.plan.voters).map(|machine| machine.replica());
        let itself = world.random.u8(..4) == 0;
        let mut others: Vec<Voter> =
            voters.filter(|voter| itself || voter.id != victim as i32).collect();
        world.random.shuffle(&mut others);
        others.truncate(world.random.usize(1..=world.plan.voters - 1));
        world.log(|| format!("{victim} is to remove {others:?} immediately"));
        let changes =
            others.into_iter().map(|voter| world.responses.change(VoterChange::Remove(voter)));
        let changes = changes.collect();
        world.handle_inputs(victim, changes)
    }
}

#[derive(Debug)]
pub(super) struct Admin;

impl Admin {
    fn desired_voters(world: &World) -> Vec<Voter> {
        let voters = world.machines.iter().take(world.plan.voters);
        let voters = voters.filter(|machine| world.gone != Some(machine.id));
        voters.map(|machine| machine.replica()).collect()
    }

    /// Returns whether every leader has the desired voter set committed.
    pub(super) fn is_idle(world: &World) -> bool {
        let whole = |machine: usize| {
            let node = world.machines[machine].node.as_ref();
            node.is_some_and(|node| {
                let desired_voters = Self::desired_voters(world);
                desired_voters.iter().all(|voter| node.voters().contains(*voter))
                    && node.voters().len() == desired_voters.len()
                    && node.image().offset() == node.log().next_offset()
            })
        };
        let leaders = world.leaders();
        !leaders.is_empty() && leaders.into_iter().all(whole)
    }

    /// Moves the voter set one step toward the desired set.
    pub(super) fn act(world: &mut World) -> Result<(), String> {
        let delay = world.random.u64(50..250);
        world.at(delay, Event::Admin);
        Self::take_responses(world);
        let leaders = world.leaders();
        let Some(leader) = world.random.choice(leaders) else { return Ok(()) };
        let Some(node) = &world.machines[leader].node else { return Ok(()) };
        let voters = node.voters().clone();
        let desired_voters = Self::desired_voters(world);
        let missing =
            desired_voters.iter().copied().find(|voter| voters.directory(voter.id).is_none());
        let mut present = voters.iter();
        let old = present.find(|voter| {
            !desired_voters.iter().any(|of| of.id == voter.id && voters.contains(*of))
        });
        let change = match (old, missing) {
            (Some(old), _) => VoterChange::Remove(old),
            (None, Some(missing)) => VoterChange::Add(missing),
            (None, None) => return Ok(()),
        };
        world.log(|| format!("the administrator asks {leader}: {change:?}"));
        let input = world.responses.change(change);
        world.handle_inputs(leader, vec![input])
    }

    fn take_responses(world: &mut World) {
        let changes = std::mem::take(&mut *world.responses.changes.lock());
        for (change, result) in changes {
            world.log(|| format!("{change:?}: {result:?}"));
            world.report.voter_changes += u32::from(result.is_ok());
        }
    }
}
