//! Selection of broker and Connect worker settings.

use std::time::{Duration, Instant};

use super::*;
use crate::up::settings::{Config, Part, Worked};
use crate::up::start::{Choice, choose, named_in};

const CLUSTER: &str = "apiVersion: vltava.dev/v1alpha1\nkind: Cluster\nmetadata: {name: a}\nspec:\n  config: {num.partitions: \"3\"}\n";

/// Loads `text` as `pipeline/cluster.yaml`, with `-f` set to the directory.
fn given(text: &str) -> Desired {
    let contents = [(PathBuf::from("pipeline/cluster.yaml"), Ok(Arc::from(text)))];
    Desired {
        roots: vec![absolute("pipeline".as_ref())],
        ..Desired::resolve(load(&contents.into()))
    }
}

fn config(pairs: &[(&str, &str)]) -> Config {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

fn worked(file: &str, config: &Config) -> Worked {
    Worked { file: Some(absolute(file.as_ref())), config: config.clone() }
}

fn chosen(text: &str, last: Option<&Worked>, has_data: bool) -> Choice {
    choose(Part::Broker, &given(text), last, has_data).expect("a choice")
}

#[test]
fn keeps_last_settings_while_object_is_unreadable() {
    let kept = config(&[("log.retention.ms", "-1")]);
    let (ours, others) =
        (worked("pipeline/cluster.yaml", &kept), worked("elsewhere/cluster.yaml", &kept));
    let described = config(&[("num.partitions", "3")]);
    let only = |config: &Config| Choice::new(config.clone(), None);
    assert_eq!(chosen(CLUSTER, Some(&ours), true), Choice::new(described, Some(kept.clone())));
    for mistake in [CLUSTER.replace("spec:", "spce:"), "a: [".to_owned()] {
        assert_eq!(chosen(&mistake, Some(&ours), true), only(&kept), "{mistake}");
    }
    assert_eq!(chosen("", Some(&others), true), only(&kept), "not given");
    assert_eq!(chosen("", Some(&ours), true), only(&Config::new()), "taken out");
}

#[test]
fn does_not_fall_back_to_defaults_with_existing_data() {
    let described = config(&[("num.partitions", "3")]);
    assert_eq!(chosen(CLUSTER, None, true), Choice::new(described.clone(), None));
    let harmless = config(&[("log.retention.ms", "-1")]);
    assert_eq!(chosen(CLUSTER, None, false), Choice::new(described, Some(harmless)));
    let mistake = given(&CLUSTER.replace("spec:", "spce:"));
    let error = choose(Part::Broker, &mistake, None, true).expect_err("refused").to_string();
    assert!(error.starts_with("pipeline/cluster.yaml:4: ") && error.contains("spce"), "{error}");
    assert_eq!(chosen("", None, true), Choice::new(Config::new(), None));
}

#[test]
fn attributes_error_to_longest_matching_key() {
    let config = config(&[("log.retention.ms", "x"), ("retention.ms", "1"), ("other", "2")]);
    assert_eq!(named_in("'log.retention.ms' is no number", &config), Some("log.retention.ms"));
    assert_eq!(named_in("the port is in use", &config), None);
}

#[test]
fn new_broker_settings_restart_the_platform() {
    assert_eq!(actions(&planned(CLUSTER, &Actual::default())), ["restart with new settings"]);
    let running = Running { broker: config(&[("num.partitions", "3")]), ..Running::default() };
    let plan = plan(&given(CLUSTER), &Actual::default(), &Memory::default(), &running);
    assert!(plan.actions.is_empty());
}

#[test]
fn keeps_settings_during_grace_period() {
    let folder = tempfile::tempdir().expect("a folder");
    let running = Running { broker: config(&[("num.partitions", "3")]), ..Running::default() };
    let mut memory = Memory::default();
    memory.settings.update(folder.path(), &given(CLUSTER), &running).expect("written");
    let began = Instant::now();
    let mut after = |seconds: u64, text: &str| {
        let desired = given(text);
        memory.compare(&desired, began + Duration::from_secs(seconds));
        actions(&plan(&desired, &Actual::default(), &memory, &running))
    };
    assert!(after(0, "").is_empty() && after(19, "").is_empty());
    assert!(after(100, "a: [").is_empty(), "it may be what cannot be read");
    assert!(after(101, "").is_empty());
    assert_eq!(after(121, ""), ["restart with new settings"]);
}
