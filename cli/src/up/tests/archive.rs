//! The archive, recovery, Backups, ScheduledBackups and Restores.

use archive_api::{Phase, PointId, RECOVERY, RestoreStatus};

use super::*;
use crate::up::actual::ActualArchive;
use crate::up::settings::Component;
use crate::up::start::{Candidates, choose};

fn cluster(spec: &str) -> String {
    format!("{HEAD}kind: Cluster\nmetadata: {{name: demo}}\nspec:\n  {spec}\n---\n")
}

/// Returns a Cluster with an archive, and another object that refers to it.
fn with_archive(kind: &str, spec: &str) -> String {
    let object = format!("{HEAD}kind: {kind}\nmetadata: {{name: a}}\n");
    let cluster = cluster("archive: {url: archive}");
    format!("{cluster}{object}spec: {{clusterRef: {{name: demo}}, {spec}}}\n---\n")
}

fn configured(text: &str) -> Desired {
    let mut desired = desired(text);
    desired.configure_archive();
    desired
}

fn observed(edit: impl FnOnce(&mut archive_api::Status)) -> Actual {
    let mut status = archive_api::Status { is_known: true, ..Default::default() };
    edit(&mut status);
    let now = "2027-01-02T03:00:10Z".parse().unwrap();
    Actual { archive: Some(ActualArchive { status, started: now, now }), ..Actual::default() }
}

fn in_phase(phase: Phase) -> RestoreStatus {
    RestoreStatus { phase, ..RestoreStatus::default() }
}

#[test]
fn directories_are_relative_to_the_manifest() {
    let text = cluster(
        "archive: {url: new}\n  bootstrap: {recovery: {source: {url: /old}, \
         recoveryTarget: {time: 1970-01-01T00:00:02Z}}}",
    );
    let contents = [(PathBuf::from("/shop/cluster.yaml"), Ok(Arc::from(text)))];
    let mut desired = Desired::resolve(load(&contents.into()));
    desired.configure_archive();
    let expected = serde_json::json!({"archive.url": "/shop/new", "archive.recovery.url": "/old",
        "archive.recovery.time.ms": "2000"});
    assert_eq!(serde_json::json!(desired.cluster.unwrap().spec.config), expected);
}

#[test]
fn rejects_invalid_archives_with_their_line() {
    for (spec, expected) in [
        ("archive: {url: 's3://b/p'}", "vltava up writes its archive only to a directory"),
        ("standby: {source: {url: b}}", "vltava up does not run standby clusters"),
        ("config: {archive.url: a}", "spec.config may not set archive.url"),
        (
            "archive: {url: a}\n  bootstrap: {recovery: {source: {url: ./a}}}",
            "spec.archive.url equals",
        ),
        (
            "bootstrap: {recovery: {source: {url: a}, \
             recoveryTarget: {backup: b, time: '2027-01-01T00:00:00Z'}}}",
            "set either time or backup",
        ),
    ] {
        let error = configured(&cluster(spec)).rejected.into_values().next().unwrap().to_string();
        assert!(error.starts_with(&format!("pipeline.yaml:5: {expected}")), "{error}");
    }
}

#[test]
fn new_cluster_never_starts_without_its_recovery() {
    let chosen = |spec| choose(Component::Broker, &configured(&cluster(spec)), None, false);
    assert!(chosen("bootstrap: {recovery: {sorce: {url: old}}}").is_err());
    assert!(chosen("bootstrap: {recovery: {source: [url: old}}").is_err());
    assert!(chosen("boostrap: {recovery: {source: {url: old}}}").is_err());
    let config = [("archive.recovery.url".to_owned(), "/old".to_owned())].into();
    let candidates = chosen("bootstrap: {recovery: {source: {url: /old}}}").unwrap();
    assert_eq!(candidates, Candidates::new(config, None));
}

#[test]
fn new_cluster_never_starts_without_its_archive() {
    let chosen = |spec| choose(Component::Broker, &configured(&cluster(spec)), None, false);
    assert!(chosen("archive: {url: /a}\n  confg: {}").is_err());
    assert!(chosen("archive: [url: /a}").is_err());
    let config = [("archive.url".to_owned(), "/a".to_owned())].into();
    assert_eq!(chosen("archive: {url: /a}").unwrap(), Candidates::new(config, None));
}

#[test]
fn backup_is_taken_once() {
    let text = with_archive("Backup", "deletionPolicy: retain");
    assert_eq!(actions(&planned(&text, &observed(|_| {}))), ["take backup a"]);
    for (point, is_ready) in [(None, false), (Some(PointId::default()), true)] {
        let plan =
            planned(&text, &observed(|status| status.backups = [("a".into(), point)].into()));
        assert_eq!(actions(&plan), [""; 0]);
        assert_eq!(plan.statuses[&ObjectKey::new(Kind::Backup, "a")].is_ready(), is_ready);
    }
    let without = text.replace("archive: {url: archive}", "config: {}");
    assert!(errors(&without, &Actual::default())[0].contains("Cluster with spec.archive"));
}

const DAILY: &str = "schedule: '0 3 * * *', historyLimit: 1";
const YESTERDAY: &str = "a-202701010300";
const TODAY: &str = "a-202701020300";

/// Plans with the complete backups `existing`, of which schedules have requested `scheduled`.
fn with_backups(text: &str, existing: &[&str], scheduled: &[&str]) -> Plan {
    let backups = existing.iter().map(|name| ((*name).to_owned(), Some(PointId::default())));
    let actual = observed(|status| status.backups = backups.collect());
    let mut inventory = Inventory::default();
    inventory.scheduled_backups = scheduled.iter().map(|name| (*name).to_owned()).collect();
    plan(&desired(text), &actual, &inventory, &Running::default())
}

#[test]
fn schedule_takes_a_missed_backup_and_then_deletes_the_oldest() {
    let text = with_archive("ScheduledBackup", DAILY);
    let next = |names: &[&str]| with_backups(&text, names, names);
    assert_eq!(actions(&next(&[])), [""; 0]);
    assert_eq!(actions(&next(&[YESTERDAY])), [format!("take backup {TODAY}")]);
    assert!(next(&[YESTERDAY]).scheduled_backups.contains(TODAY));
    assert_eq!(actions(&next(&[YESTERDAY, TODAY])), [format!("delete backup {YESTERDAY}")]);
}

#[test]
fn schedule_leaves_other_backups_alone() {
    let text = with_archive("ScheduledBackup", DAILY);
    let both = [YESTERDAY, TODAY];
    assert_eq!(actions(&with_backups(&text, &both, &[TODAY])), [""; 0]);
    assert!(with_backups(&text, &[YESTERDAY], &[]).scheduled_backups.contains(TODAY));
    assert_eq!(actions(&with_backups(&text, &both, &[YESTERDAY])), [""; 0]);
    let backup = format!("kind: Backup\nmetadata: {{name: {YESTERDAY}}}\n");
    let declared = text + HEAD + &backup + "spec: {clusterRef: {name: demo}}\n";
    assert_eq!(actions(&with_backups(&declared, &both, &both)), [""; 0]);
}

#[test]
fn topic_waits_for_the_restore_that_creates_it() {
    let text = with_archive("Restore", "topics: [{name: lines}]") + &topic("lines", "");
    let first = actions(&planned(&text, &observed(|_| {})));
    let [start] = &first[..] else { panic!("{first:?}") };
    let name = start.strip_prefix("start restore ").unwrap();
    let during =
        |phase| observed(|status| status.restores = [(name.into(), in_phase(phase))].into());
    assert_eq!(actions(&planned(&text, &during(Phase::Pending))), [""; 0]);
    assert_eq!(errors(&text, &during(Phase::Failed)).len(), 2);
    assert_eq!(actions(&planned(&text, &during(Phase::Failed))), [""; 0], "an edit can retry");
    let edited = text.replace("{name: lines}]", "{name: lines, config: {retention.ms: -1}}]");
    let forget = format!("forget restore {name}");
    assert_eq!(actions(&planned(&edited, &during(Phase::Failed))), [forget]);
}

#[test]
fn restore_that_is_removed_and_declared_again_is_a_new_request() {
    let text = with_archive("Restore", "topics: [{name: lines}]");
    let without = cluster("archive: {url: archive}");
    let dir = tempfile::tempdir().unwrap();
    let pass_with_file = |file: &str, text: &str, actual: &Actual| {
        let file = dir.path().join(file);
        let mut desired = Desired::resolve(load(&[(file.clone(), Ok(Arc::from(text)))].into()));
        desired.roots = vec![file];
        let mut inventory = Inventory::load(dir.path()).unwrap();
        let plan = plan(&desired, actual, &inventory, &Running::default());
        inventory.save_archive(dir.path(), &plan).unwrap();
        plan
    };
    let pass = |text: &str, actual: &Actual| pass_with_file("pipeline.yaml", text, actual);
    let start = actions(&pass(&text, &observed(|_| {})));
    let name = start[0].strip_prefix("start restore ").unwrap();
    let with_result =
        |restore| observed(|status| status.restores = [(name.into(), restore)].into());
    let intact = with_result(in_phase(Phase::Completed));
    let deleted_topics = vec!["lines".to_owned()];
    let deleted = with_result(RestoreStatus { deleted_topics, ..in_phase(Phase::Completed) });

    pass(&without, &intact);
    assert_eq!(actions(&pass(&text, &intact)), [""; 0], "its topic still exists");
    pass(&text.replace("topics:", "topcs:"), &deleted);
    pass_with_file("other.yaml", &without, &deleted);
    let kept = pass(&text, &deleted);
    assert_eq!(actions(&kept), [""; 0], "it was only invalid, or its file was not passed");
    let detail = &kept.statuses[&ObjectKey::new(Kind::Restore, "a")].detail;
    assert!(detail.contains("lines has since been deleted"), "{detail}");

    for earlier in [deleted, with_result(in_phase(Phase::Failed))] {
        pass(&without, &earlier);
        assert_eq!(actions(&pass(&text, &earlier)), [format!("forget restore {name}")]);
        assert_eq!(actions(&pass(&text, &observed(|_| {}))), start);
        assert_eq!(actions(&pass(&text, &earlier)), [""; 0], "it is repeated only once");
    }
}

#[test]
fn recovered_cluster_skips_a_restore_whose_topics_exist() {
    let text = with_archive("Restore", "topics: [{name: lines, newName: copy}]");
    let recovered = [(RECOVERY.to_owned(), in_phase(Phase::Completed))];
    let mut actual = observed(|status| status.restores = recovered.into());
    actual.topics.insert("copy".to_owned(), actual_topic(1));
    let plan = planned(&text, &actual);
    assert!(plan.actions.is_empty());
    assert!(plan.statuses[&ObjectKey::new(Kind::Restore, "a")].is_ready());
}

#[test]
fn recovered_cluster_skips_only_the_restores_that_existed_at_the_recovery() {
    let text = with_archive("Restore", "topics: [{name: lines, newName: copy}]");
    let recovered = [(RECOVERY.to_owned(), in_phase(Phase::Completed))];
    let mut actual = observed(|status| status.restores = recovered.into());
    actual.topics.insert("copy".to_owned(), actual_topic(1));
    let dir = tempfile::tempdir().unwrap();
    Inventory::default().save_archive(dir.path(), &planned(&text, &actual)).unwrap();
    let inventory = Inventory::load(dir.path()).unwrap();
    let count_actions = |text: &str, actual: &Actual| {
        plan(&desired(text), actual, &inventory, &Running::default()).actions.len()
    };
    assert_eq!(count_actions(&text.replace("name: lines", "name: words"), &actual), 1, "edited");
    assert_eq!(count_actions(&text.replace("{name: a}", "{name: b}"), &actual), 1, "new");
    actual.topics.clear();
    assert_eq!(count_actions(&text, &actual), 0, "its topic was deleted");
}
