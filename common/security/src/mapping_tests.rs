use super::*;

fn name(rules: &str, subject: &str) -> Option<String> {
    rules.parse::<MappingRules>().unwrap().name_of(subject)
}

#[test]
fn first_rule_matching_whole_subject_wins() {
    let rules = "RULE:^CN=(.*?),OU=Services.*$/$1/,\n RULE:CN=(.*?),OU=(.*),O=x/$1@$2/L, \
                 RULE:^.*[Cc][Nn]=([a-z]*),.*$/$1/U, DEFAULT";
    for (subject, expected) in [
        ("CN=Shop,OU=Services,O=x", "Shop"),
        ("CN=Ann,OU=People,O=x", "ann@people"),
        ("L=a,cn=bob,O=xy", "BOB"),
        ("CN=Ann,OU=People,O=xy", "CN=Ann,OU=People,O=xy"),
    ] {
        assert_eq!(name(rules, subject).unwrap(), expected);
    }
    assert_eq!(name("RULE:CN=(a)/$1/", "CN=ab"), None);
    assert_eq!(name("", "CN=a"), None);
}

#[test]
fn expands_replacements_like_java() {
    for (rule, expected) in [
        (r"RULE:CN=(a)\/(b)/$1_$2/", "a_b"),
        (r"RULE:CN=(a)\/(b)/$12\/$4/", "a2/$4"),
        (r"RULE:CN=(?<x>a).{1,2}/${x}\$1,/", "a$1,"),
    ] {
        assert_eq!(name(rule, "CN=a/b").unwrap(), expected, "{rule}");
    }
}

#[test]
fn error_names_invalid_rule() {
    for wrong in ["default", "DEFAULTS", "RULE:a", "RULE:a/b", "RULE:a/b/X", "RULE:(/b/"] {
        let error = format!("DEFAULT,{wrong}").parse::<MappingRules>().unwrap_err();
        assert!(error.to_string().starts_with("rule 2: "), "{wrong}: {error}");
    }
}

#[test]
fn parser_never_panics_and_ignores_rules_after_default() {
    let pieces = ["RULE:", "RULE:(.*)/", "/", "\\", ",", "$", "1", "{", "}", "é", "L", "DEFAULT"];
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..500 {
        let text: String = (0..random.usize(..8)).map(|_| random.choice(pieces).unwrap()).collect();
        let behind = format!("DEFAULT,{text}").parse::<MappingRules>();
        assert_eq!(text.parse::<MappingRules>().map(|r| r.name_of("é")).is_ok(), behind.is_ok());
        assert!(behind.is_err() || behind.unwrap().name_of("CN=é").unwrap() == "CN=é");
    }
}
