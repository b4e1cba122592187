use super::NoShortName::{Malformed, NoRule, NotSimple, Reference};
use super::*;

#[test]
fn first_matching_rule_wins() {
    for (rules, principal, expected) in [
        ("DEFAULT", "ann@HOME", Ok("ann")),
        ("DEFAULT", "app/host@HOME", Ok("app")),
        ("DEFAULT", "ann@home", Err(NoRule)),
        ("DEFAULT", "a/b/c@HOME", Err(Malformed)),
        ("RULE:[1:x]", "a@b@HOME", Err(Malformed)),
        ("RULE:[1:$1@$0](.*@AWAY)s/@.*//,DEFAULT", "ann@AWAY", Ok("ann")),
        ("RULE:[1:$1@$0](.*@AWAY)s/@.*//", "ann@AWAY2", Err(NoRule)),
        ("RULE:[1:$1](a|an),RULE:[1:other]", "ann@HOME", Ok("other")),
        ("RULE:[1:$1],RULE:[2:$2-$1]/U", "app/host@HOME", Ok("HOST-APP")),
        ("RULE:[2:$1](App.*)s/App-(.*)/$1_x/g/L", "App-One/h@HOME", Ok("one_x")),
        ("RULE:[1:$1]s/n/m/", "ann@HOME", Ok("amn")),
        ("RULE:[1:$1]s/n/m/gU", "ann@HOME", Ok("AMM")),
        ("RULE:[1:$1]s/.*/x/g", "ann@HOME", Ok("xx")),
        ("RULE:[1:$1]s//-/g", "až@HOME", Ok("-a-ž-")),
        ("RULE:[1:$1@$0],DEFAULT", "ann@HOME", Err(NotSimple)),
        ("RULE:[1:$2],DEFAULT", "ann@HOME", Err(Reference)),
        ("RULE:[1:$1$],DEFAULT", "ann@HOME", Err(Reference)),
        ("RULE:[1:$1]s/a/$1/,DEFAULT", "ann@HOME", Err(Reference)),
    ] {
        let names = ShortNames::new(rules.split(','), Some("HOME")).unwrap();
        let (name, realm) = principal.rsplit_once('@').unwrap();
        let components: Vec<String> = name.split('/').map(str::to_owned).collect();
        assert_eq!(names.name_of(&components, realm), expected.map(str::to_owned), "{rules}");
    }
}

#[test]
fn rejects_malformed_rule_with_its_index() {
    for rule in [
        "default",
        "DEFAULT/L",
        "RULE:[:$1]",
        "RULE:[1:$1]/LU",
        "RULE:[1:$1]((a))",
        "RULE:[1:$1]([)",
    ] {
        let error = ShortNames::new(["DEFAULT", rule], None).unwrap_err();
        assert!(error.to_string().starts_with("rule 2: "), "{rule}");
    }
}
