//! The relation between the stable messages and the latest ones.

use protocol::latest::{self, ConvertError, convert};
use protocol::{ApiKey, messages};

#[test]
fn latest_apis_include_all_stable_versions() {
    for &stable in ApiKey::ALL {
        let latest = latest::ApiKey::try_from(i16::from(stable)).unwrap();
        assert_eq!(latest.name(), stable.name());
        assert!(stable.versions().all(|version| latest.versions().contains(&version)), "{stable}");
    }
}

#[test]
fn conversion_preserves_renamed_fields() {
    let stable = messages::TxnOffsetCommitRequest { generation_id: 7, ..Default::default() };
    let latest: latest::messages::TxnOffsetCommitRequest = convert(&stable).unwrap();
    assert_eq!(latest.generation_id_or_member_epoch, 7);
    assert_eq!(convert(&latest).ok(), Some(stable));
}

#[test]
fn conversion_rejects_fields_of_later_versions() {
    let latest = latest::messages::StreamsGroupDescribeRequest {
        include_topology_description: true,
        ..Default::default()
    };
    let stable = convert::<_, messages::StreamsGroupDescribeRequest>(&latest);
    assert!(matches!(stable, Err(ConvertError::Encode(_))), "{stable:?}");
}
