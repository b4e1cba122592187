//! Tests for feature upgrades and downgrades.

use std::collections::BTreeMap;

use super::*;
use crate::record::BrokerRecord;

const VERSION: &str = "metadata.version";
const TRANSACTIONS: &str = "transaction.version";

/// Creates a cluster at these levels, with a broker that supports no higher ones.
pub(super) fn begun_with(features: &[(&str, i16)]) -> World {
    let mut world = World::new(0);
    register(&mut world, 0, features).unwrap();
    world.heartbeat(0, false);
    world
}

fn register(
    world: &mut World,
    broker_id: i32,
    features: &[(&str, i16)],
) -> Result<i64, RegisterError> {
    let incarnation_id = world.entropy.uuid();
    world.run(RegisterBroker {
        broker_id,
        incarnation_id,
        directory_id: Uuid([broker_id as u8 + 1; 16]),
        previous_broker_epoch: -1,
        host: "h".into(),
        port: 1,
        rack: None,
        features: features.iter().map(|(name, level)| ((*name).to_owned(), *level)).collect(),
        now_ms: world.now_ms,
    })
}

fn level(name: &str, level: i16, allow_downgrade: bool) -> UpdateFeatures {
    let update = FeatureUpdate { name: name.into(), level, allow_downgrade };
    UpdateFeatures { updates: vec![update], validate_only: false }
}

#[test]
fn levels_change_within_supported_range() {
    let mut world = begun_with(&[(VERSION, 30)]);
    let mut update = |command: UpdateFeatures| world.run(command).map_err(|e| e.code());
    let rejected = Err(ErrorCode::INVALID_UPDATE_VERSION);
    assert_eq!(update(level(VERSION, 30, false)), Ok(()));
    assert_eq!(update(level(VERSION, 29, false)), rejected);
    assert_eq!(update(level(VERSION, 29, true)), Ok(()));
    assert_eq!(update(level(VERSION, 30, true)), rejected, "that is no downgrade");
    assert_eq!(update(level(VERSION, 31, false)), rejected);
    assert_eq!(update(level(VERSION, 0, true)), rejected);
    assert_eq!(update(level("none", 1, false)), rejected);
    let mut twice = level(VERSION, 30, false);
    twice.updates.extend(twice.updates.clone());
    assert_eq!(update(twice), Err(ErrorCode::INVALID_REQUEST));
    assert_eq!(world.controller.image().features()[VERSION], 29);
}

/// An earlier version would treat aborted records as committed.
#[test]
fn safe_downgrade_requires_unused_transactions() {
    let mut world = begun_with(&[(TRANSACTIONS, 2)]);
    assert_eq!(world.run(level(TRANSACTIONS, 0, true)), Ok(()));
    assert_eq!(world.run(level(TRANSACTIONS, 2, false)), Ok(()));
    world.create(vec![topic("__transaction_state", 1, 1)]);
    assert_eq!(world.run(level(TRANSACTIONS, 1, true)), Ok(()));
    let rejected = world.run(level(TRANSACTIONS, 0, true)).unwrap_err();
    assert_eq!(rejected, FeatureError::TransactionsUsed);
    assert!(rejected.to_string().contains("--unsafe"), "{rejected}");
    assert_eq!(world.controller.image().feature_level(TRANSACTIONS), 1);
    assert_eq!(world.run(UpdateFeaturesUnsafely(level(TRANSACTIONS, 0, true))), Ok(()));
    assert_eq!(world.controller.image().feature_level(TRANSACTIONS), 0);
    assert_eq!(world.run(level(TRANSACTIONS, 0, true)), Ok(()), "it is off");
}

/// A broker registers after all others were queried.
#[test]
fn newly_registered_broker_blocks_unsupported_level() {
    let mut world = begun_with(&[(VERSION, 30), (TRANSACTIONS, 2)]);
    assert_eq!(world.run(level(TRANSACTIONS, 0, true)), Ok(()));
    register(&mut world, 1, &[(VERSION, 30)]).unwrap();
    let rejected = world.run(level(TRANSACTIONS, 2, false));
    let name = TRANSACTIONS.to_owned();
    assert_eq!(rejected, Err(FeatureError::Unsupported { broker_id: 1, name, level: 2 }));

    // Once it is gone it does not count, and cannot come back.
    world.now_ms += world.controller.settings.session_timeout_ms;
    world.heartbeat(0, false);
    assert_eq!(world.run(level(TRANSACTIONS, 2, false)), Ok(()));
    let rejected = register(&mut world, 1, &[(VERSION, 30)]);
    assert!(matches!(rejected, Err(RegisterError::Unsupported { .. })), "{rejected:?}");
}

/// A broker that was disconnected or loading during the upgrade still has its old registration.
#[test]
fn offline_broker_must_reregister_after_feature_upgrade() {
    let new = [(VERSION, 30), (TRANSACTIONS, 2)];
    // The last case was registered by a version that does not record supported features.
    for (known, supports, is_old_registration) in
        [(&new[..], true, false), (&new[..1], false, false), (&new[..1], false, true)]
    {
        let mut world = begun_with(&new);
        assert_eq!(world.run(level(TRANSACTIONS, 0, true)), Ok(()));
        let broker_epoch = register(&mut world, 1, known).unwrap();
        if is_old_registration {
            world.forget_features(1);
        }
        world.heartbeat(1, false);
        assert!(world.run(FenceBroker { broker_id: 1, broker_epoch }));
        world.now_ms += world.controller.settings.session_timeout_ms;
        world.heartbeat(0, false);
        assert_eq!(world.run(level(TRANSACTIONS, 2, false)), Ok(()));

        let back = world.run(BrokerHeartbeat {
            broker_id: 1,
            broker_epoch,
            metadata_offset: world.controller.image().offset(),
            want_fence: false,
            want_shut_down: false,
            offline_log_dirs: Vec::new(),
            now_ms: world.now_ms,
        });
        let rejection = (!supports).then_some(ErrorCode::STALE_BROKER_EPOCH);
        assert_eq!(back.err().map(|error| error.code()), rejection, "{known:?}");
        assert_eq!(world.controller.image().broker(1).unwrap().fenced, !supports);
        assert_eq!(register(&mut world, 1, known).is_ok(), supports, "{known:?}");
    }
}

impl World {
    fn forget_features(&mut self, broker: i32) {
        let records = self.controller.image().to_records().into_iter();
        let registration = records.filter_map(|record| match record {
            MetadataRecord::RegisterBroker(of) => Some(of),
            _ => None,
        });
        let mut registration = registration.filter(|of| of.broker_id == broker);
        let old = BrokerRecord { features: BTreeMap::new(), ..registration.next().unwrap() };
        let image = self.controller.image().with(&[MetadataRecord::RegisterBroker(old)]).unwrap();
        self.controller.advance(Arc::new(image));
    }
}
