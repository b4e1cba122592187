use security::Principal;
use security::sasl::scram::{Credential, Hash};
use security::token::DelegationToken;

use super::*;

fn set(user: &str, mechanism: i8, iterations: i32) -> CredentialChange {
    CredentialChange::upsertion(user, mechanism, iterations, b"salt", b"salted")
}

fn assert_survives_a_snapshot(image: &MetadataImage) {
    let again = MetadataImage::default().with(&image.to_records()).unwrap();
    assert_eq!((again.credentials(), again.tokens()), (image.credentials(), image.tokens()));
}

#[test]
fn each_user_has_its_own_result() {
    let mut world = World::new(0);
    let changes = vec![
        CredentialChange::removal("absent", 1),
        set("", 1, 4096),
        set("few", 1, 4095),
        set("go:od", 2, 16384),
        set("many", 1, 16385),
        set("sha1", 3, 4096),
        set("twice", 1, 4096),
        set("twice", 2, 4096),
    ];
    let answer = world.run(AlterCredentials(changes));
    let codes: Vec<_> = answer.iter().map(|(_, of)| of.err().map_or(0, |e| e.code().0)).collect();
    assert_eq!(codes, [93, 91, 93, 0, 93, 33, 92]);
    let image = Arc::clone(world.controller.image());
    assert_eq!(image.credentials().users().collect::<Vec<_>>(), ["go:od"]);
    assert_survives_a_snapshot(&image);
    world.run(AlterCredentials(vec![CredentialChange::removal("go:od", 2)]));
    assert_eq!(world.controller.image().credentials().users().len(), 0);
}

#[test]
fn removed_initial_user_is_not_recreated() {
    let mut world = World::new(0);
    let credential = Credential::of_salted(Hash::Sha256, b"salted", b"salt", 4096);
    let initial = AddInitialUsers(vec![("admin".to_owned(), Hash::Sha256, credential)]);
    world.run(initial.clone());
    let removed = world.run(AlterCredentials(vec![CredentialChange::removal("admin", 1)]));
    assert_eq!(removed[0].1, Ok(()));
    world.run(initial);
    assert_eq!(world.controller.image().credentials().users().len(), 0);
    assert_survives_a_snapshot(world.controller.image());
}

#[test]
fn token_renews_until_max_lifetime_then_expires() {
    let mut world = World::new(0);
    let [owner, requester, renewer] = ["owner", "requester", "renewer"].map(Principal::user);
    let token = DelegationToken {
        owner: owner.clone(),
        requester: requester.clone(),
        renewers: vec![renewer.clone()],
        issued_ms: 0,
        expires_ms: 10,
        max_ms: 25,
    };
    let id = world.run(CreateToken(token)).unwrap();
    assert_survives_a_snapshot(world.controller.image());
    let change = |principal: &Principal, now_ms, period_ms| ChangeToken {
        id: id.clone(),
        principal: principal.clone(),
        period_ms,
        now_ms,
    };
    let mismatch = Err(ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH);
    assert_eq!(world.run(change(&requester, 5, 10)), mismatch);
    assert_eq!(world.run(change(&renewer, 5, 10)), Ok(15));
    assert_eq!(world.run(change(&owner, 15, i64::MAX)), Ok(25));
    assert_eq!(world.run(RemoveExpiredTokens { now_ms: 25 }), 0);
    assert_eq!(world.run(change(&owner, 26, 10)), Err(ErrorCode::DELEGATION_TOKEN_EXPIRED));
    assert_eq!(world.run(RemoveExpiredTokens { now_ms: 26 }), 1);
    assert_eq!(world.run(change(&owner, 26, -1)), Err(ErrorCode::DELEGATION_TOKEN_NOT_FOUND));
}
