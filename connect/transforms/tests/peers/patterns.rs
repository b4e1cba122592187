//! Random regular expressions and date formats, and texts for them.

use fastrand::Rng;

use crate::records::pick;

const ATOMS: [&str; 20] = [
    "a",
    "a",
    "b",
    "B",
    "-",
    ".",
    ".",
    r"\.",
    r"\d",
    r"\w",
    r"\W",
    "[ab]",
    "[^a]",
    "[a-z1]",
    r"[\w&&[^b]]",
    "[.-]",
    r"\p{Upper}",
    r"\Q.\E",
    r"\x61",
    "[]a]",
];
const REPEATS: [&str; 14] =
    ["", "", "", "", "*", "*", "+", "?", "*?", "+?", "*+", "{2}", "{1,2}", "{0,2}?"];

/// Generates a pattern with two groups, the second named `rest`.
pub(crate) fn regex(rng: &mut Rng) -> String {
    let flags = pick(rng, &["", "", "", "(?i)", "^"]);
    let end = pick(rng, &[".*", ".*", ".*?", "", "$", r"\1.*"]);
    format!("{flags}({})(?<rest>{}{end})", sequence(rng, 1), sequence(rng, 0))
}

fn sequence(rng: &mut Rng, depth: u8) -> String {
    let part = |rng: &mut Rng| match rng.u8(..if depth == 0 { 6 } else { 12 }) {
        0..=5 => [pick(rng, &ATOMS), pick(rng, &REPEATS)].concat(),
        6..=8 => {
            let opening = pick(rng, &["(?:", "(?:", "(?>", "(?i:"]);
            format!(
                "{opening}{}|{}){}",
                sequence(rng, depth - 1),
                sequence(rng, 0),
                pick(rng, &REPEATS)
            )
        }
        9 => format!("{}{})", pick(rng, &["(?=", "(?!"]), sequence(rng, depth - 1)),
        10 => format!("{}{})", pick(rng, &["(?<=", "(?<!"]), pick(rng, &ATOMS)),
        _ => pick(rng, &[r"\b", r"\B", r"\b", r"\B", "[b-a]", "{", r"\y"]).to_owned(),
    };
    (0..rng.usize(1..3)).map(|_| part(rng)).collect()
}

pub(crate) fn format_to_write(rng: &mut Rng) -> String {
    let letters: Vec<char> = "GyyYMMLwWDddFEuaHkKhmsSzZX".chars().collect();
    let part = |rng: &mut Rng| {
        let letter = pick(rng, &letters);
        let field = letter.to_string().repeat(rng.usize(1..if letter == 'X' { 4 } else { 5 }));
        field + pick(rng, &["-", " ", ":", "'T'", "''", "'o''c'", "é"])
    };
    (0..rng.usize(1..6)).map(|_| part(rng)).collect()
}

/// Formats, and texts for them in which `#` is any digit.
pub(crate) const FORMATS_TO_READ: [(&str, &[&str]); 9] = [
    ("yyyy-MM-dd", &["20##-0#-##", "19##-##-1#T10", "0###-#-#", "20##/01/01", " 2024- 1-31", ""]),
    ("yyyyMMddHHmmss", &["20##0#1#1#####", "20##01", "2024010100000099"]),
    (
        "yyyy-MM-dd'T'HH:mm:ss.SSSXXX",
        &[
            "20##-01-1#T1#:0#:##.###Z",
            "2024-01-01T00:00:00.######-0#:3#",
            "2024-01-01T00:00:00.0+0100",
        ],
    ),
    ("dd.MM.yy HH:mm X", &["0#.0#.## 1#:00 +0#", "1.1.### 0:0 Z", "1.1.# 0:0 Z"]),
    (
        "EEE, d MMM yyyy HH:mm:ss Z",
        &[
            "Mon, 1# Feb 20## 10:00:00 +0#00",
            "friday, # DECEMBER 1999 0:0:0 GMT",
            "Mon, 1 Foo 2000 0:0:0 UTC",
        ],
    ),
    ("MM/dd/yyyy hh:mm a", &["0#/1#/20## 1#:00 PM", "01/01/2000 1#:30 am", "01/01/2000 10:30"]),
    ("kk:mm z", &["2#:## UTC", "0#:00 GMT+0#:30", "1#:00 -0#00"]),
    ("K:mm:ss a", &["#:##:## PM", "1#:00:00 AM"]),
    ("yyyy MMMM", &["-## March", "1### Oct"]),
];

pub(crate) fn fill(rng: &mut Rng, text: &str) -> String {
    text.chars().map(|c| if c == '#' { rng.digit(10) } else { c }).collect()
}
