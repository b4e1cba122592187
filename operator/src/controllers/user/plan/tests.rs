use k8s_openapi::jiff::Timestamp;
use security::Principal;
use security::acl::{Operation, ResourceType};

use super::*;

const HASH: Hash = Hash::Sha512;

#[test]
fn creates_acls_missing_on_any_broker_before_deleting() {
    let alice = Principal::user("alice");
    let acl = |topic| Acl::allow(&alice, Operation::Read, ResourceType::Topic, topic);
    let desired = PrincipalState { acls: [acl("new")].into(), ..PrincipalState::default() };
    let observed =
        Observed { acls: vec![[acl("new")].into(), [acl("old")].into()], ..Observed::default() };
    let changes = plan(&desired, &observed);
    let [Change::CreateAcls(created), Change::DeleteAcls(deleted)] = changes.as_slice() else {
        panic!("other changes");
    };
    assert_eq!((created, deleted), (&vec![acl("new")], &vec![acl("old")]));
    assert!(
        plan(&desired, &Observed { acls: vec![desired.acls.clone(); 2], ..observed }).is_empty()
    );
}

#[test]
fn rejection_withdraws_permissions_and_keeps_deny_rules_until_they_are_replaced() {
    let alice = Principal::user("alice");
    let allow = |topic| Acl::allow(&alice, Operation::Read, ResourceType::Topic, topic);
    let deny = |topic| Acl { permission: Permission::Deny, ..allow(topic) };
    let desired =
        PrincipalState { acls: [allow("new"), deny("new")].into(), ..PrincipalState::default() };
    let observed =
        Observed { acls: vec![[allow("old"), deny("old")].into()], ..Observed::default() };
    let deleted = |rejected| {
        let acls = |change| if let Change::DeleteAcls(acls) = change { acls } else { Vec::new() };
        Vec::from_iter(restrictions(&desired, &observed, rejected).into_iter().flat_map(acls))
    };
    let changes = plan(&desired, &observed);
    assert_eq!(deleted(&changes[0]), [allow("old")]);
    assert_eq!(deleted(&changes[1]), [allow("old"), deny("old")]);
}

/// Runs a reconcile that is interrupted after `steps` changes. Returns whether it was a no-op.
fn pass(password: &Password, brokers: &mut BTreeMap<Slot, String>, steps: usize) -> bool {
    let observed = Observed {
        credentials: brokers.keys().map(|slot| (*slot, HASH)).collect(),
        accepts_password: brokers.values().any(|known| known == password.newest()),
        ..Observed::default()
    };
    let changes = passwords(Some((HASH, password)), &observed);
    for change in changes.iter().take(steps) {
        match change {
            Change::SetPassword(slot, _, text) => brokers.insert(*slot, (*text).to_owned()),
            Change::DeletePassword(slot, _) => brokers.remove(slot),
            _ => panic!("no change of a password"),
        };
    }
    changes.is_empty()
}

#[test]
fn published_password_works_after_crash_at_any_step() {
    for seed in 0..200 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut password = Password::new("0".to_owned());
        let mut brokers = BTreeMap::from([(Slot::Newest, "0".to_owned())]);
        for second in 1..60 {
            let at = |second| Timestamp::from_second(second).unwrap();
            password.end_overlap(at(second));
            if second < 40 && random.u8(..6) == 0 {
                // Includes reverting to an earlier password.
                password.change_to(&random.u8(..3).to_string());
            }
            let steps = if second < 40 { random.usize(..3) } else { 9 };
            if pass(&password, &mut brokers, steps) && steps > 0 {
                password.publish(at(second + 3));
            }
            assert!(brokers.values().any(|known| *known == password.current), "seed {seed}");
        }
        assert_eq!(brokers, BTreeMap::from([(Slot::Newest, password.current)]), "seed {seed}");
    }
}
