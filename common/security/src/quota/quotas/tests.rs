use super::*;

fn set(quotas: &mut Quotas, parts: &[(&str, Option<&str>)], kind: Kind, value: Option<f64>) {
    let entity = Entity::from_parts(parts.to_vec()).unwrap();
    let limits = Limits::default().changed(&entity, [(kind.key(), value)]).unwrap();
    quotas.set(entity, limits);
}

#[test]
fn precedence_and_sharing_match_kafka() {
    let (user, any_user) = (("user", Some("u")), ("user", None));
    let (client, any_client) = (("client-id", Some("c")), ("client-id", None));
    let order = [
        (vec![user, client], Some("u"), Some("c")),
        (vec![user, any_client], Some("u"), Some("c")),
        (vec![user], Some("u"), None),
        (vec![any_user, client], Some("u"), Some("c")),
        (vec![any_user, any_client], Some("u"), Some("c")),
        (vec![any_user], Some("u"), None),
        (vec![client], None, Some("c")),
        (vec![any_client], None, Some("c")),
    ];
    let mut quotas = Quotas::default();
    for (rank, (parts, ..)) in (1_u8..).zip(&order) {
        set(&mut quotas, parts, Kind::Produce, Some(rank.into()));
    }
    assert_eq!(quotas.of_client(Kind::Fetch, "u", "c"), None);
    assert_eq!(quotas.of_client(Kind::Produce, "v", "d").unwrap().limit, 5.0);
    for (rank, (parts, user, client_id)) in (1_u8..).zip(order) {
        assert!(quotas.has_any_for_clients());
        let quota = Quota { limit: rank.into(), owner: Owner { user, client_id, ip: None } };
        assert_eq!(quotas.of_client(Kind::Produce, "u", "c"), Some(quota));
        set(&mut quotas, &parts, Kind::Produce, None);
    }
    assert_eq!(quotas, Quotas::default());
}

#[test]
fn each_kind_has_its_own_precedence() {
    let mut quotas = Quotas::default();
    set(&mut quotas, &[("user", Some("u"))], Kind::Produce, Some(1.0));
    set(&mut quotas, &[("client-id", None)], Kind::Fetch, Some(2.0));
    assert_eq!(quotas.of_client(Kind::Fetch, "u", "").unwrap().limit, 2.0);
}

#[test]
fn address_uses_specific_quota_or_unshared_default() {
    let mut quotas = Quotas::default();
    set(&mut quotas, &[("ip", Some("192.0.2.1"))], Kind::Connection, Some(1.0));
    let quota_for = |quotas: &Quotas, ip: &str| quotas.of_address(ip.parse().unwrap());
    assert_eq!(quota_for(&quotas, "192.0.2.2"), None);
    set(&mut quotas, &[("ip", None)], Kind::Connection, Some(2.0));
    assert_eq!(quota_for(&quotas, "::ffff:192.0.2.1").unwrap().limit, 1.0);
    assert_eq!(quota_for(&quotas, "192.0.2.2").unwrap().limit, 2.0);
    assert_ne!(quota_for(&quotas, "192.0.2.2"), quota_for(&quotas, "192.0.2.3"));
    assert!(!quotas.has_any_for_clients());
}
