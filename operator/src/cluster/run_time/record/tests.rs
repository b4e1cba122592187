use super::*;

const TIME: &str = "log.retention.ms";
const SIZE: &str = "message.max.bytes";

fn map(entries: &[(&str, &str)]) -> Map {
    entries.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

/// A cluster: its record, what its pods' hashes are made of, and its dynamic defaults.
struct Running {
    record: Record,
    hashed: Map,
    defaults: Map,
}

impl Running {
    fn new(config: &[(&str, &str)]) -> Self {
        let (config, defaults) = (map(config), Map::new());
        let record = Record::next(None, &config);
        assert_eq!(record.hashed(&config), config, "as the hashes of older releases");
        assert!(!record.has_defaults());
        Self { record, hashed: config, defaults }
    }

    /// Says whether the brokers restart.
    fn edit(&mut self, config: &[(&str, &str)]) -> bool {
        let config = map(config);
        for _ in 0..2 {
            let plan = Record::next(Some(&self.record), &config).plan(&self.defaults, true);
            for (key, value) in plan.changes {
                match value {
                    Some(value) => self.defaults.insert(key, value),
                    None => self.defaults.remove(&key),
                };
            }
            self.record = plan.then;
        }
        let before = std::mem::replace(&mut self.hashed, self.record.hashed(&config));
        before != self.hashed
    }
}

#[test]
fn a_key_comes_changes_and_goes_without_a_restart() {
    let mut cluster = Running::new(&[]);
    for value in ["1", "2"] {
        assert!(!cluster.edit(&[(TIME, value)]));
        assert_eq!(cluster.defaults, map(&[(TIME, value)]));
        assert_eq!(cluster.record.file(map(&[(TIME, value)])), map(&[]));
    }
    assert!(!cluster.edit(&[]));
    assert!(cluster.defaults.is_empty() && !cluster.record.has_defaults());
}

#[test]
fn a_key_of_the_file_changes_without_a_restart_and_goes_with_one() {
    let mut cluster = Running::new(&[(TIME, "1")]);
    for value in ["2", "1"] {
        assert!(!cluster.edit(&[(TIME, value)]));
        assert_eq!(cluster.defaults, map(&[(TIME, value)]));
    }
    let during_the_roll = Record::next(Some(&cluster.record), &map(&[]));
    assert!(during_the_roll.plan(&cluster.defaults, false).changes.is_empty());
    assert!(cluster.edit(&[]));
    assert!(cluster.defaults.is_empty());
}

#[test]
fn brokers_that_restart_anyway_find_every_key_in_their_file() {
    let mut cluster = Running::new(&[("log.retention.hours", "100000")]);
    assert!(cluster.edit(&[(TIME, "-1")]));
    assert_eq!(cluster.record.file(map(&[(TIME, "-1")])), map(&[(TIME, "-1")]));
}

#[test]
fn what_somebody_else_has_set_stays() {
    let mut cluster = Running::new(&[]);
    let theirs = map(&[(TIME, "7"), (SIZE, "9")]);
    cluster.defaults = theirs.clone();
    cluster.edit(&[(TIME, "1")]);
    let remark = cluster.record.plan(&theirs, true).verdict().unwrap();
    assert!(remark.message().ends_with("overrides spec.config: log.retention.ms"));
    cluster.edit(&[]);
    assert_eq!(cluster.defaults, theirs);
}
