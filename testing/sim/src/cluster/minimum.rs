//! `min.insync.replicas`, which people change while the cluster runs.

use quorum::MetadataImage;
use quorum::image::TopicImage;
use quorum::record::ConfigResource;

use super::event::Event;
use super::message::Call;
use super::world::World;
use super::{DATA_TOPIC, OFFSETS_TOPIC};

pub(super) const KEY: &str = "min.insync.replicas";

/// Brokers are started anew one after another, this far apart.
const ROLL_MS: u64 = 900;

/// What a broker takes for a topic's minimum: the topic's own, else the cluster's, else what it was started with.
pub(super) fn of_topic(image: &MetadataImage, topic: &TopicImage, started_with: usize) -> usize {
    let cluster = || image.configs(&ConfigResource::Broker(None))?.get(KEY);
    let set = topic.configs.get(KEY).or_else(cluster);
    set.and_then(|value| value.parse().ok()).unwrap_or(started_with).max(1)
}

impl World {
    /// Somebody lowers or raises it: of a topic, of the cluster, or in the files that brokers read when they start.
    pub(super) fn change_minimum(&mut self) {
        let most = self.plan.replication_factor;
        let minimum = self.random.usize(self.plan.least_min_isr.min(most)..=most);
        let resource = match self.random.u8(..4) {
            0 => return self.roll_minimum(minimum),
            1 => ConfigResource::Broker(None),
            2 => ConfigResource::Topic(OFFSETS_TOPIC.to_owned()),
            _ => ConfigResource::Topic(DATA_TOPIC.to_owned()),
        };
        let unset = self.random.u8(..4) == 0;
        self.set_minimum(resource, (!unset).then_some(minimum));
    }

    /// The data's minimum, while faults go on.
    pub(super) fn data_minimum(&mut self, minimum: usize) {
        if !self.healed {
            self.set_minimum(ConfigResource::Topic(DATA_TOPIC.to_owned()), Some(minimum));
        }
    }

    pub(super) fn set_minimum(&mut self, resource: ConfigResource, minimum: Option<usize>) {
        let value = minimum.map(|minimum| minimum.to_string());
        self.say(|| format!("{KEY} of {resource:?} shall be {value:?}"));
        self.report.minimums += 1;
        self.ask(Call::Configure { resource, key: KEY, value });
    }

    fn roll_minimum(&mut self, minimum: usize) {
        self.say(|| format!("brokers are started with {KEY}={minimum} from now on"));
        self.report.minimums += 1;
        self.started_with = minimum;
        for machine in 0..self.machines.len() {
            self.at(machine as u64 * ROLL_MS, Event::Restart(machine));
        }
    }

    /// When everything is healed topics have the minimum again that they began with: who is gone for good is not waited for.
    pub(super) fn restore_minimum(&mut self) {
        let Some(image) = self.checker.metadata.newest() else { return };
        let minimum = self.plan.min_isr;
        let wanted = minimum.to_string();
        let topics = image.topics().iter();
        let differs = |topic: &&std::sync::Arc<TopicImage>| topic.configs.get(KEY) != Some(&wanted);
        let changed = topics.filter(differs).map(|topic| topic.name.to_string()).next();
        if let Some(name) = changed {
            self.set_minimum(ConfigResource::Topic(name), Some(minimum));
        }
    }
}
