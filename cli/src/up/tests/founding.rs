//! Cluster discovery from broker directories.

use crate::up::founding::{Cluster, find, folder};

struct Data(tempfile::TempDir);

impl Data {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn with(self, id: i32, cluster: &str, partitions: &[&str]) -> Self {
        let folder = folder(self.0.path(), id);
        std::fs::create_dir(&folder).unwrap();
        std::fs::write(folder.join("meta.properties"), format!("cluster.id={cluster}\n")).unwrap();
        for partition in partitions {
            std::fs::create_dir(folder.join(partition)).unwrap();
            std::fs::write(folder.join(partition).join("partition.metadata"), "").unwrap();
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
    let new = Data::new();
    let begun = new.find(3).unwrap();
    assert_eq!((begun.voters, begun.joining), (3, Vec::new()));
    assert_eq!(new.find(5).unwrap().voters, 3);
    assert!(new.find(1).unwrap_err().contains("--brokers 3"));
    let old = Data::new().with(0, "x", &["t-0"]);
    assert_eq!(old.find(3), found("x", 1, &[1, 2]));
    let torn = Data::new().with(0, "x", &[]).with(1, "x", &[]).with(2, "x", &[]).voters("");
    assert_eq!(torn.find(3), found("x", 3, &[]));
    assert!(Data::new().voters("many").find(3).unwrap_err().contains("voters"));
}

#[test]
fn a_broker_that_lost_its_data_joins_the_others() {
    let lost = Data::new().with(1, "x", &["t-0"]).with(2, "x", &[]).voters("3");
    assert_eq!(lost.find(3), found("x", 3, &[0]));
    let cut_short = Data::new().with(0, "x", &[]).voters("3");
    assert_eq!(cut_short.find(3), found("x", 3, &[]));
    let another = lost.with(0, "y", &[]);
    assert!(another.find(3).unwrap_err().contains("broker belongs to another cluster"));
}

#[test]
fn does_not_bootstrap_after_losing_majority_of_voters() {
    let one_of_three = Data::new().with(2, "x", &["t-0"]).voters("3");
    let error = one_of_three.find(3).unwrap_err();
    assert!(error.contains("2 of the 3") && error.contains("broker-1"), "{error}");
    let followers = Data::new().with(1, "x", &["t-0"]).with(2, "x", &["t-0"]).voters("1");
    assert!(followers.find(3).unwrap_err().contains("1 of the 1"));
}
