//! Older releases must reject a directory that uses features they do not support.

use super::*;
use crate::controller::{FeatureUpdate, RegisterBroker, UpdateFeatures};
use crate::identity::{FILE_NAME, Identity, METADATA_DIR};

const FEATURE: &str = "transaction.version";
const DATA: &str = "/data";

/// Reproduces the directory check of release 02ad08d.
fn released_version_opens(disk: &dyn Disk) -> bool {
    let file = disk.read_file(&Path::new(DATA).join(FILE_NAME)).unwrap().unwrap();
    let text = String::from_utf8_lossy(&file);
    let version = text.lines().find_map(|line| line.strip_prefix("version=")).unwrap();
    version.trim() == "1"
}

fn propose<C>(command: C) -> Input
where
    C: crate::Command + Send + 'static,
    C::Answer: Send,
{
    Input::Propose(Proposal::new(command, |_| {}))
}

fn register() -> Input {
    propose(RegisterBroker {
        broker_id: 0,
        incarnation_id: Uuid([1; 16]),
        directory_id: Uuid([1; 16]),
        previous_broker_epoch: -1,
        host: "h".into(),
        port: 1,
        rack: None,
        features: vec![("metadata.version".into(), 30), (FEATURE.into(), 2)],
        now_ms: 0,
    })
}

fn set_level(level: i16) -> Input {
    let update = FeatureUpdate { name: FEATURE.into(), level, allow_downgrade: level == 0 };
    propose(UpdateFeatures { updates: vec![update], validate_only: false })
}

fn start(disk: &SimDisk) -> Result<QuorumNode, String> {
    let at = Path::new(DATA);
    let identity = Identity::establish(disk, at, 0, Some("c"), &mut Count(0));
    let directory_id = identity.map_err(|error| error.to_string())?.directory_id;
    let config = NodeConfig { directory_id, ..config(0, &[0]) };
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    let opened = QuorumNode::open(config, Arc::new(NoConfigs), shared, &at.join(METADATA_DIR), 0);
    opened.map_err(|error| error.to_string())
}

/// Starts a single node with the feature, disables it and re-enables it.
fn live(disk: &SimDisk) -> Result<(), String> {
    let mut node = start(disk)?;
    for (input, has_enabled_feature) in
        [(register(), true), (set_level(0), false), (set_level(2), true)]
    {
        node.handle(0, input, &mut Count(0)).map_err(|error| error.to_string())?;
        assert_eq!(node.image().feature_level(FEATURE) > 0, has_enabled_feature);
        assert_eq!(disk.look(|| released_version_opens(disk)), !has_enabled_feature);
    }
    Ok(())
}

#[test]
fn directory_version_covers_enabled_features_after_any_crash() {
    let whole = SimDisk::new(1);
    start(&whole).unwrap();
    let begun = whole.calls();
    let whole = SimDisk::new(1);
    live(&whole).unwrap();
    for (calls, power_fails) in
        (begun..whole.calls()).flat_map(|calls| [(calls, false), (calls, true)])
    {
        let disk = SimDisk::new(calls);
        disk.stop_after_calls(calls);
        live(&disk).unwrap_err();
        if power_fails {
            disk.crash();
        } else {
            disk.kill();
        }
        let opens = released_version_opens(&disk);
        let mut node = start(&disk).unwrap();
        node.handle(0, Input::Tick, &mut Count(0)).unwrap();
        let has_enabled_feature = node.image().feature_level(FEATURE) > 0;
        assert!(!(opens && has_enabled_feature), "after {calls} calls, power fails: {power_fails}");
        assert_eq!(
            released_version_opens(&disk),
            !has_enabled_feature,
            "the next start corrects it"
        );
    }
}

#[test]
fn every_node_writes_directory_version() {
    let (mut nodes, mut now, leader) = three();
    let text = "# kept\nversion=1\ncluster.id=c\n";
    let at = Path::new(DATA).join(FILE_NAME);
    for node in &nodes {
        node.disk.write_file_atomically(&at, text.as_bytes()).unwrap();
    }
    for level in [2, 0] {
        settle(&mut nodes, now, vec![(leader, set_level(level))]);
        run_until(&mut nodes, &mut now, |nodes| {
            nodes.iter().all(|node| node.image().feature_level(FEATURE) == level)
        });
        for node in &nodes {
            assert_eq!(released_version_opens(&*node.disk), level == 0);
            let file =
                String::from_utf8(node.disk.read_file(&at).unwrap().unwrap().to_vec()).unwrap();
            let read_by_java = file.lines().rfind(|line| line.starts_with("version")).unwrap();
            assert!(read_by_java.ends_with('1'), "{file}");
        }
    }
    assert_eq!(nodes[3].disk.read_file(&at).unwrap().unwrap(), text.as_bytes(), "an observer's");
}
