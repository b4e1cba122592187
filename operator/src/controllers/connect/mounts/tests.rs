use super::*;

fn secrets(list: &str) -> Result<Vec<Mount>, InvalidNames> {
    let spec = crds::connect::resource::ConnectSpec::new(crds::LocalRef::new("demo"));
    let mut object = Connect::new("x", spec);
    object.annotations_mut().insert(SECRETS.to_owned(), list.to_owned());
    of(&object)
}

#[test]
fn ignores_order_whitespace_and_duplicates() {
    let clean = secrets("api,db.prod").unwrap();
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..100 {
        let mut names = ["api", "db.prod", "api", ""];
        random.shuffle(&mut names);
        let list = names.join(random.choice([",", ", ", " ,\r\n", "\n"]).unwrap());
        assert_eq!(secrets(&list).unwrap(), clean, "{list:?}");
    }
}

#[test]
fn rejects_invalid_names() {
    for name in ["..", "a/b", "DB", "-a", "[db]", &"a".repeat(254)] {
        assert_eq!(secrets(name), Err(InvalidNames::Name(SECRETS, name.to_owned())));
    }
    let many: Vec<_> = (0..=MAX_NAMES).map(|i| format!("s{i}")).collect();
    assert_eq!(secrets(&many.join(",")), Err(InvalidNames::TooMany(SECRETS)));
}

#[test]
fn adds_provider_without_replacing_existing_ones() {
    let with = |providers: &str, mounts: &[Mount]| {
        let mut config = BTreeMap::from([(PROVIDERS.to_owned(), providers.to_owned())]);
        add_provider(&mut config, mounts);
        config
    };
    let mounts = secrets("db,api").unwrap();
    let config = with("env", &mounts);
    assert_eq!(config[PROVIDERS], "env,dir");
    let allowed = &config["config.providers.dir.param.allowed.paths"];
    assert_eq!(allowed, "/mnt/secrets");
    assert_eq!(with("env, dir", &mounts).len(), 1);
    assert_eq!(with("env", &[]).len(), 1);
}
