use std::path::Path;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::api::config::Config;
use crate::plugins::Plugins;

fn config(pairs: &[(&str, &str)]) -> Config {
    pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect()
}

fn providers(allowed: &Path) -> Providers {
    let allowed = allowed.to_str().unwrap();
    let properties = config(&[
        ("config.providers", "env, file, dir"),
        ("config.providers.env.class", "EnvVarConfigProvider"),
        ("config.providers.env.param.allowlist.pattern", "CARGO_PKG_.*"),
        ("config.providers.file.class", "FileConfigProvider"),
        ("config.providers.file.param.allowed.paths", allowed),
        ("config.providers.dir.class", "DirectoryConfigProvider"),
        ("config.providers.dir.param.allowed.paths", allowed),
    ]);
    Providers::from_worker_config(&Plugins::builtin(), properties).unwrap().0
}

#[test]
fn reads_only_allowed_locations() {
    let dir = tempfile::tempdir().unwrap();
    let open = dir.path().join("open");
    std::fs::create_dir(&open).unwrap();
    std::fs::write(open.join("db"), "\u{feff}# shop\r\nuser : me\r\npass=a\\\r\n  \\u00e9\r\n")
        .unwrap();
    std::fs::write(open.join("token"), " t0ken\r\n").unwrap();
    std::fs::write(open.join("large"), vec![b'a'; 2 << 20]).unwrap();
    std::fs::write(dir.path().join("closed"), "a=b").unwrap();
    std::os::unix::fs::symlink("../closed", open.join("link")).unwrap();
    let providers = providers(&open);
    let resolve = |text: &str| {
        let text = text.replace('~', open.to_str().unwrap());
        let resolved = providers.resolve(&config(&[("key", &text)]));
        resolved.map(|resolved| resolved.config["key"].clone()).map_err(|e| e[0].message.clone())
    };
    assert_eq!(resolve("${file:~/db:user}:${file:~/db:pass}@${topic}").unwrap(), "me:aé@${topic}");
    assert_eq!(resolve("${dir:~:token} ${env:CARGO_PKG_NAME}").unwrap(), "t0ken connect");
    assert_eq!(resolve("x${vault:a:b}${dir:~:token}").unwrap(), "x${vault:a:b}t0ken");
    for (text, reason) in [
        ("${env:PATH}", "allowlist.pattern"),
        ("${env:CARGO_PKG_NOTHING}", "no value"),
        ("${file:~/db:port}", "no value"),
        ("${file:~/../closed:a}", "allowed.paths"),
        ("${file:~/link:a}", "allowed.paths"),
        ("${dir:~2:token}", "allowed.paths"),
        ("${dir:~:../closed}", "without a directory"),
        ("${dir:~:large}", "more than"),
    ] {
        assert!(resolve(text).unwrap_err().contains(reason), "{text}: {:?}", resolve(text));
    }
}

#[test]
fn rejects_misconfigured_provider() {
    let class = ("config.providers.a.class", "FileConfigProvider");
    for more in [
        &[][..],
        &[("config.providers.a.class", "Vault")],
        &[class, ("config.providers.a.param.allowed.path", "/")],
        &[class, ("config.providers.a.param.allowed.paths", "relative")],
    ] {
        let properties = config(&[&[("config.providers", "a")], more].concat());
        assert!(
            Providers::from_worker_config(&Plugins::builtin(), properties).is_err(),
            "{more:?}"
        );
    }
}

#[test]
fn restores_references() {
    let provided = [("${a:pass}", "s3\"cret\n"), ("${a:count}", "1")];
    let redactor = Redactor::new(provided.map(|(r, v)| (r.to_owned(), v.to_owned())).into());
    let message = redactor.redact_message(format!("xs3\"cret or {:?}: 1 of 12", "s3\"cret"));
    assert_eq!(message, "x${a:pass} or \"${a:pass}\": ${a:count} of 12");
    assert_eq!(redactor.redact_message(&message), message);
    let resolved = Resolved { config: config(&[("max", "1")]), redactor };
    let task = config(&[("max", "1"), ("index", "1"), ("url", "me:s3\"cret@db")]);
    assert_eq!(
        resolved.unresolve(&config(&[("max", "${a:count}")]), task).unwrap(),
        config(&[("max", "${a:count}"), ("index", "1"), ("url", "me:${a:pass}@db")])
    );
}

#[test]
fn rejects_partial_secret_and_preserves_plain_text() {
    let provided = [("${a:accounts}", "alice:pw1,bob:pw2"), ("${a:pass}", "shop")];
    let redactor = Redactor::new(provided.map(|(r, v)| (r.to_owned(), v.to_owned())).into());
    let resolved = Resolved { config: Config::new(), redactor };
    let written = config(&[("tables", "shop.orders, shop.items")]);
    let stored = |value| resolved.unresolve(&written, config(&[("mine", value)]));
    let rejection = stored("alice:pw1").unwrap_err().to_string();
    assert!(rejection.contains("mine") && !rejection.contains("pw1"), "{rejection}");
    assert_eq!(stored("alice:pw1,bob:pw2").unwrap()["mine"], "${a:accounts}");
    assert_eq!(stored("shop.items").unwrap()["mine"], "shop.items");
    assert_eq!(stored("shop").unwrap()["mine"], "${a:pass}");
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default() })]

    #[test]
    fn finds_reference_positions(before in "[é${}:]{0,6}", after in "[é${}:]{0,6}") {
        let text = format!("{before}${{a:b:c}}{after}");
        let found: Vec<_> = reference::references(&text).map(|(at, one)| (at, one.path, one.key)).collect();
        prop_assert_eq!(found, [(before.len(), "b", "c")]);
    }

    #[test]
    fn escaped_property_round_trips(key in "[aé =:#\\\\]{1,6}", value in "[aé =:#\\\\]{0,6}") {
        let escape = |text: &str| text.replace('\\', "\\\\").replace(' ', "\\ ").replace('=', "\\=").replace(':', "\\:").replace('#', "\\#");
        let pairs = crate::config::properties::parse(format!("{} = {}", escape(&key), escape(&value)).into());
        prop_assert_eq!(pairs.unwrap(), config(&[(&key, &value)]));
    }
}
