use super::RegexCache;
use super::regex::Flags;
use crate::functions::strings::tests::check;

#[test]
fn like_matches_wildcards_and_escapes() {
    check(&[
        "~~|héllo|h_llo => t",
        "~~|abab|%ab => t",
        "~~|aéb|%_b% => t",
        "~~|ab|%___ => f",
        r"~~|a%|a\% => t",
        r"~~|ab|a\% => f",
        r"~~|a|a\ => f",
        r"~~|ab|a\ => 22025",
        r"~~|a|%_\ => 22025",
        r"~~|\xc3a9|\x5f5f => t",
        "~~*|CAFÉ|%fé => t",
        r"like_escape|a#%\##|# => a\%\\\#",
        "like_escape|a|## => 22025",
    ]);
}

#[test]
fn like_does_not_take_exponential_time() {
    check(&[&format!("~~|{}|{}b => f", "a".repeat(1000), "%a".repeat(100))]);
}

#[test]
fn translates_similar_patterns() {
    check(&[
        r"similar_to_escape|[^]a%]%[[:alpha:]_]_\ => ^(?:[^]a%].*[[:alpha:]_].)$",
        r##"substring|foobar|%#"o_b#"%|# => oob"##,
        r##"substring|a|#"#"#"|# => 2200C"##,
    ]);
}

#[test]
fn takes_the_longest_or_shortest_match() {
    check(&[
        "regexp_match|abc|a¦ab => {ab}",
        "regexp_match|abab|a?(?:ab)* => {abab}",
        "regexp_match|xaab|x.*?a+ => {xa}",
        "regexp_match|xy123|y*([0-9]{1,3}) => {123}",
        "regexp_match|xy123|y*?([0-9]{1,3}) => {1}",
        "regexp_match|aXbXc|a.*?X¦q => {aXbX}",
        r"regexp_match|é éa éab|\m(é¦éa)b?\M\s*$ => {éa}",
    ]);
}

#[test]
fn divides_a_match_as_postgresql_does() {
    check(&[
        "regexp_match|weeknights|(week¦wee)(night¦knights) => {wee,knights}",
        "regexp_match|abcd|(a¦ab)(c¦bcd)(d*) => {ab,c,d}",
        "regexp_match|abc|(.*).* => {abc}",
        r#"regexp_match|bc|(a*)* => {""}"#,
        "regexp_match|bc|(a*?)* => {NULL}",
        r#"regexp_match|aaa|(a*)+ => {""}"#,
        "regexp_match|aaa|(a+)* => {aaa}",
        "regexp_match|aaa|(a+)+ => {a}",
        "regexp_match|aaa|(a+?)* => {a}",
        "regexp_match|aaaa|(a+?){0,2} => {aaa}",
        "regexp_match|ab|(?:(a)¦(b))* => {NULL,b}",
        "regexp_match|abb|a*?(b*)(b*)$ => {bb,\"\"}",
        "regexp_match|aab|(a){0}a*(a?b) => {NULL,b}",
    ]);
}

#[test]
fn parses_advanced_syntax() {
    check(&[
        "~|a{|a{ => t",
        "~|]-|^[]a][a-]$ => t",
        "~|&|[a&&b] => t",
        "~|a\nb|a.b => t",
        "~|a\nb|(?n)a.b => f",
        "~|a\nb|(?n)^b => t",
        "~|ab|(?x) a (?#one) b # two => t",
        "~|a*|***=a* => t",
        r"~|AA|^\u0041\101$ => t",
        r"~|١|\d => f",
        r"~|a{x|a\y{x => t",
        "~*|É|[à-ï] => t",
        "~*|A|[^a] => f",
        r"~|é !A|^[[:lower:]][[:space:]][[:punct:]][[:upper:]]$ => t",
        r"~|aaaé|[[:alpha:]][[:graph:]][[:print:]][^\W] => t",
    ]);
}

#[test]
fn rejects_invalid_and_unsupported_patterns() {
    check(&[
        "~|a|a** => 2201B",
        "~|a|^* => 2201B",
        "~|a|a) => 2201B",
        "~|a|a{256} => 2201B",
        "~|a|a{2,1} => 2201B",
        "~|a|[a-c-e] => 2201B",
        "~|a|[[:foo:]] => 2201B",
        r"~|a|\q => 2201B",
        r"~|a|\1 => 2201B",
        "~|a|a(?i) => 2201B",
        r"~|a|(a)\1 => 0A000",
        "~|a|(?=a) => 0A000",
        "regexp_like|a|a|z => 22023",
        "regexp_like|a|a|g => 22023",
    ]);
}

#[test]
fn iterates_over_empty_matches() {
    check(&[
        "regexp_replace|abc|b*|-|g => -a--c-",
        r"regexp_replace|abc|(b)|[\1\2\&\\\q] => a[bb\\q]c",
        "regexp_replace|aéa|^a|-|2 => aéa",
        "regexp_replace|aéaa|a|-|2|2 => aéa-",
        "regexp_replace|abc||x|4 => abcx",
        "regexp_split_to_array|a béc| * => {a,b,é,c}",
        r#"regexp_split_to_array|,a,|, => {"",a,""}"#,
        "regexp_count|abc||5 => 0",
        "regexp_instr|éab|(a)(b)|1|1|1||1 => 3",
        "regexp_substr|ab|a|1|1||2 => NULL",
        "regexp_matches|ab|. => {a}",
    ]);
}

#[test]
fn stages_agree_on_random_patterns() {
    let tokens = [
        "a", "é", ".", "(", ")", "(", ")", "(?:", "|", "*", "+", "?", "{0,2}", "{2}", "^", "$",
        r"\y", "[^a]", "[", "]", "-", "\\",
    ];
    let cache = RegexCache::default();
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..5000 {
        let source: String = (0..rng.u8(..9)).map(|_| rng.choice(tokens).unwrap()).collect();
        let text: String = (0..rng.u8(..6)).map(|_| rng.choice(['a', 'é', ' ']).unwrap()).collect();
        let mut pattern = match cache.get(&source, Flags::default()) {
            Ok(pattern) => pattern,
            Err(error) => {
                assert!(matches!(error.state().code(), "2201B" | "0A000"), "{source}: {error}");
                continue;
            }
        };
        let mut search = pattern.search(&text, 0);
        while let Some(found) = search.next_match().expect(&source) {
            for group in search.groups(found.clone()).expect(&source).into_iter().flatten() {
                assert!(found.start <= group.start && group.end <= found.end, "{source}");
            }
        }
    }
}
