use super::*;

fn properties(pairs: &[(&str, &str)]) -> Properties {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

#[test]
fn security_settings_are_never_ignored() {
    let mode_of = |pairs: &[(&str, &str)]| mode(&properties(pairs)).unwrap();
    assert_eq!(mode_of(&[("ssl.keystore.type", "PEM")]), Mode::None);
    assert_eq!(mode_of(&[(AUTHENTICATION, " Cluster")]), Mode::Cluster);
    assert_eq!(mode_of(&[(AUTHENTICATION, "optional")]), Mode::Optional);
    assert_eq!(mode_of(&[(AUTHENTICATION, "none"), (SUPER_USERS, "User:a")]), Mode::None);
    for key in [AUTHENTICATION, SUPER_USERS, "listeners.https.ssl.keystore.location"] {
        assert_eq!(mode(&properties(&[(key, "on")])).unwrap_err().key(), AUTHENTICATION);
    }
}

#[test]
fn parses_lists_and_reports_invalid_key() {
    let config = properties(&[(SUPER_USERS, "User:CN=a,O=b; User:vltava:operator")]);
    let settings = Settings::new(&config, "a:1, SSL://[::1]:2").unwrap();
    assert_eq!(settings.super_users, ["CN=a,O=b", "vltava:operator"].map(Principal::user));
    assert_eq!(settings.servers, ["a:1", "[::1]:2"]);
    assert_eq!(settings.mechanisms, [Mechanism::ScramSha512, Mechanism::ScramSha256]);
    for key in [SUPER_USERS, SERVERS, MECHANISMS] {
        assert_eq!(Settings::new(&properties(&[(key, "x")]), "a:1").unwrap_err().key(), key);
    }
}

#[test]
fn https_keys_replace_all_client_keys() {
    let mut config = properties(&[("ssl.a", "1"), ("ssl.b", "2"), ("sasl.c", "3")]);
    assert_eq!(tls(&config), properties(&[("ssl.a", "1"), ("ssl.b", "2")]));
    config.insert("listeners.https.ssl.a".to_owned(), "4".to_owned());
    assert_eq!(tls(&config), properties(&[("ssl.a", "4")]));
}
