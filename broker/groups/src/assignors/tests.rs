use super::*;

struct World {
    topics: Vec<(Uuid, usize)>,
    members: Vec<(Str, Option<Str>, Vec<usize>)>,
    targets: Vec<Partitions>,
}

fn id(topic: usize) -> Uuid {
    Uuid::from_random((topic as u128 + 1) << 96)
}

impl World {
    fn new(topics: &[usize], members: &[(&str, &[usize])]) -> Self {
        let member = |(id, topics): &(&str, &[usize])| (Str::copy(id), None, topics.to_vec());
        Self {
            topics: topics.iter().enumerate().map(|(topic, n)| (id(topic), *n)).collect(),
            members: members.iter().map(member).collect(),
            targets: vec![Partitions::new(); members.len()],
        }
    }

    fn assign(&mut self, assignor: Assignor) -> usize {
        let mut subject = Subject { topics: self.topics.clone(), ..Subject::default() };
        for ((id, instance, topics), target) in self.members.iter().zip(&self.targets) {
            let known = subject.subscriptions.iter().position(|of| of == topics);
            let subscription = known.unwrap_or_else(|| {
                subject.subscriptions.push(topics.clone());
                subject.subscriptions.len() - 1
            });
            let instance_id = instance.as_ref();
            subject.members.push(Candidate { id, instance_id, subscription, target });
        }
        let assigned = assignor.assign(&subject);
        let moved = assigned.iter().zip(&self.targets).map(|(new, old)| lost(old, new)).sum();
        self.targets = assigned;
        self.check();
        moved
    }

    /// Asserts that each subscribed partition is owned by exactly one subscriber.
    fn check(&self) {
        let mut owned = BTreeSet::new();
        for ((name, _, topics), target) in self.members.iter().zip(&self.targets) {
            for (topic, partitions) in target {
                let place = self.topics.iter().position(|(id, _)| id == topic).unwrap();
                assert!(topics.contains(&place), "{name} does not want topic {place}");
                assert!(!partitions.is_empty());
                for partition in partitions {
                    assert!((*partition as usize) < self.topics[place].1);
                    assert!(owned.insert((place, *partition)), "two have {place}-{partition}");
                }
            }
        }
        let desired =
            |topic: &usize| self.members.iter().any(|(_, _, topics)| topics.contains(topic));
        let all: usize =
            (0..self.topics.len()).filter(desired).map(|topic| self.topics[topic].1).sum();
        assert_eq!(owned.len(), all, "every partition must have an owner");
    }

    fn loads(&self) -> Vec<usize> {
        self.targets.iter().map(load).collect()
    }

    /// Returns whether no member has two more partitions than a member that could take one.
    fn is_balanced(&self) -> bool {
        let loads = self.loads();
        let has = |member: usize, topic: &usize| {
            self.targets[member].contains_key(&self.topics[*topic].0)
        };
        (0..loads.len()).all(|rich| {
            (0..loads.len())
                .filter(|poor| loads[*poor] + 2 <= loads[rich])
                .all(|poor| !self.members[poor].2.iter().any(|topic| has(rich, topic)))
        })
    }
}

fn load(target: &Partitions) -> usize {
    target.values().map(BTreeSet::len).sum()
}

fn lost(old: &Partitions, new: &Partitions) -> usize {
    let kept =
        |topic: &Uuid, partition: &i32| new.get(topic).is_some_and(|p| p.contains(partition));
    old.iter().map(|(topic, of)| of.iter().filter(|p| !kept(topic, p)).count()).sum()
}

#[test]
fn uniform_minimizes_movement() {
    let all: &[usize] = &[0, 1];
    let mut world = World::new(&[7, 5], &[("a", all), ("b", all)]);
    assert_eq!((world.assign(Assignor::Uniform), world.loads()), (0, vec![6, 6]));
    assert_eq!(world.assign(Assignor::Uniform), 0, "nothing has changed");
    world.members.push(("c".into(), None, all.to_vec()));
    world.targets.push(Partitions::new());
    assert_eq!((world.assign(Assignor::Uniform), world.loads()), (4, vec![4, 4, 4]));
    world.members.remove(0);
    world.targets.remove(0);
    assert_eq!((world.assign(Assignor::Uniform), world.loads()), (0, vec![6, 6]));
    // Expand one topic and delete the other.
    world.topics[0].1 = 9;
    assert_eq!((world.assign(Assignor::Uniform), world.loads()), (0, vec![7, 7]));
    world.members.iter_mut().for_each(|member| member.2 = vec![0]);
    world.assign(Assignor::Uniform);
    assert!(world.is_balanced());
}

#[test]
fn uniform_balances_different_subscriptions() {
    let mut world = World::new(&[12, 12], &[("a", &[0]), ("b", &[0, 1]), ("c", &[1])]);
    world.assign(Assignor::Uniform);
    assert!(world.is_balanced(), "{:?}", world.loads());
    let mut world = World::new(&[1, 30], &[("a", &[0]), ("b", &[0, 1]), ("c", &[])]);
    world.assign(Assignor::Uniform);
    assert_eq!(world.loads(), [1, 30, 0]);
}

#[test]
fn range_copartitions_topics() {
    let all: &[usize] = &[0, 1];
    let mut world = World::new(&[5, 5, 1], &[("a", all), ("b", all), ("c", &[2])]);
    world.members[1].1 = Some("static".into());
    world.assign(Assignor::Range);
    let ranges = |of: &Partitions| -> Vec<Vec<i32>> {
        of.values().map(|partitions| partitions.iter().copied().collect()).collect()
    };
    assert_eq!(ranges(&world.targets[0]), [[3, 4], [3, 4]]);
    assert_eq!(ranges(&world.targets[1]), [[0, 1, 2], [0, 1, 2]], "static members come first");
    assert_eq!(ranges(&world.targets[2]), [[0]]);
    let mut few = World::new(&[1], &[("a", &[0]), ("b", &[0])]);
    few.assign(Assignor::Range);
    assert_eq!(few.loads(), [1, 0]);
}

#[test]
fn both_assignors_balance_random_groups() {
    for seed in 0..300 {
        let mut random = fastrand::Rng::with_seed(seed);
        let topics: Vec<usize> = (0..random.usize(1..6)).map(|_| random.usize(0..12)).collect();
        let mut world = World::new(&topics, &[]);
        for step in 0..12 {
            let want: Vec<usize> = (0..topics.len()).filter(|_| random.u8(..) < 160).collect();
            if random.bool() || world.members.is_empty() {
                let name = Str::from(format!("{step:02}"));
                world.members.push((name, None, want));
                world.targets.push(Partitions::new());
            } else if random.bool() {
                let member = random.usize(..world.members.len());
                world.members.remove(member);
                world.targets.remove(member);
            } else {
                let member = random.usize(..world.members.len());
                world.members[member].2 = want;
                world.topics[random.usize(..topics.len())].1 += random.usize(0..5);
            }
            world.assign(Assignor::Uniform);
            assert!(world.is_balanced(), "seed {seed}, step {step}: {:?}", world.loads());
            let targets = world.targets.clone();
            world.assign(Assignor::Range);
            world.targets = targets;
        }
    }
}

/// Would time out if the cost were members times partitions.
#[test]
fn large_groups_are_assigned() {
    let topics = vec![100; 1_000];
    let half: Vec<usize> = (0..500).collect();
    let all: Vec<usize> = (0..1_000).collect();
    let names: Vec<String> = (0..2_000).map(|n| format!("{n:05}")).collect();
    let members: Vec<(&str, &[usize])> = names
        .iter()
        .enumerate()
        .map(|(n, name)| (&**name, if n % 2 == 0 { &half[..] } else { &all[..] }))
        .collect();
    let mut world = World::new(&topics, &members);
    for assignor in Assignor::ALL {
        world.targets = vec![Partitions::new(); members.len()];
        world.assign(assignor);
    }
}
