//! Cluster discovery from broker directories.

use crate::up::bootstrap::{Cluster, broker_dir, find};

struct DataDir(tempfile::TempDir);

impl DataDir {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn with(self, id: i32, cluster: &str, partitions: &[&str]) -> Self {
        let dir = broker_dir(self.0.path(), id);
        std::fs::create_dir(&dir).unwrap();
        std::fs::write(dir.join("meta.properties"), format!("cluster.id={cluster}\n")).unwrap();
        for partition in partitions {
            std::fs::create_dir(dir.join(partition)).unwrap();
            std::fs::write(dir.join(partition).join("partition.metadata"), "").unwrap();
        }
        self
    }

    fn voters(self, text: &str) -> Self {
        std::fs::write(self.0.path().join("voters"), text).unwrap();
        self
    }

    fn find(&self, brokers: u16) -> Result<Cluster, String> {
        find(self.0.path(), brokers).map_err(|error| error.to_string())
    }
}

fn found(id: &str, voters: usize, joining: &[i32]) -> Result<Cluster, String> {
    Ok(Cluster { id: id.to_owned(), voters, joining: joining.to_vec() })
}

#[test]
fn initial_brokers_are_voters() {
    let new = DataDir::new();
    let bootstrapped = new.find(3).unwrap();
    assert_eq!((bootstrapped.voters, bootstrapped.joining), (3, Vec::new()));
    assert_eq!(new.find(5).unwrap().voters, 3);
    assert!(new.find(1).unwrap_err().contains("--brokers 3"));
    let old = DataDir::new().with(0, "x", &["t-0"]);
    assert_eq!(old.find(3), found("x", 1, &[1, 2]));
    let torn = DataDir::new().with(0, "x", &[]).with(1, "x", &[]).with(2, "x", &[]).voters("");
    assert_eq!(torn.find(3), found("x", 3, &[]));
    assert!(DataDir::new().voters("many").find(3).unwrap_err().contains("voters"));
}

#[test]
fn broker_without_data_joins_existing_cluster() {
    let lost = DataDir::new().with(1, "x", &["t-0"]).with(2, "x", &[]).voters("3");
    assert_eq!(lost.find(3), found("x", 3, &[0]));
    let interrupted = DataDir::new().with(0, "x", &[]).voters("3");
    assert_eq!(interrupted.find(3), found("x", 3, &[]));
    let another = lost.with(0, "y", &[]);
    assert!(another.find(3).unwrap_err().contains("broker belongs to another cluster"));
}

#[test]
fn does_not_bootstrap_after_losing_majority_of_voters() {
    let one_of_three = DataDir::new().with(2, "x", &["t-0"]).voters("3");
    let error = one_of_three.find(3).unwrap_err();
    assert!(error.contains("2 of the 3") && error.contains("broker-1"), "{error}");
    let followers = DataDir::new().with(1, "x", &["t-0"]).with(2, "x", &["t-0"]).voters("1");
    assert!(followers.find(3).unwrap_err().contains("1 of the 1"));
}
