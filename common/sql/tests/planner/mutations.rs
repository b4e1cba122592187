//! Checks that mutated statements cause neither a panic nor an internal error.

use std::panic;

use fastrand::Rng;

use crate::harness;

const SEEDS: u64 = 2000;
/// Words that no statement of the corpus has, and that are likely to be mishandled.
const UNUSUAL_WORDS: &str = "NULL '' ' \" $1 $$ /* -- ; . 0 -1 2147483648 9223372036854775807 \
    1e1000 'infinity' ž ROW() ARRAY[] t.* DEFAULT RECURSIVE NATURAL";

/// Returns the valid statements, one per line. They are also a corpus for `sql_planner`.
fn corpus() -> Vec<&'static str> {
    include_str!("statements.sql").lines().collect()
}

/// Splits a statement at spaces and around punctuation, but not within quotes.
fn words(statement: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut start = 0;
    let mut is_quoted = false;
    for (index, character) in statement.char_indices() {
        is_quoted ^= character == '\'';
        if !is_quoted && " (),;[]".contains(character) {
            words.extend([&statement[start..index], &statement[index..=index]]);
            start = index + 1;
        }
    }
    words.push(&statement[start..]);
    words.retain(|word| !word.trim().is_empty());
    words
}

fn mutate(statements: &[Vec<&'static str>], random: &mut Rng) -> String {
    let mut words = statements[random.usize(..statements.len())].clone();
    for _ in 0..random.usize(1..=2) {
        let donor = &statements[random.usize(..statements.len())];
        let start = random.usize(..donor.len());
        let fragment = &donor[start..donor.len().min(start + random.usize(1..6))];
        let index = random.usize(..words.len());
        let other = random.usize(..words.len());
        match random.u8(..8) {
            0 => words[index] = "",
            1 => words.swap(index, other),
            2 => drop(words.splice(index..index, fragment.iter().copied())),
            3 => {
                let unusual: Vec<_> = UNUSUAL_WORDS.split(' ').collect();
                words[index] = unusual[random.usize(..unusual.len())];
            }
            // A word of the same class usually keeps the syntax valid, so the binder is reached.
            _ => {
                let all = statements.iter().flatten().copied();
                let similar: Vec<_> = all.filter(|it| class(it) == class(words[index])).collect();
                words[index] = random.choice(similar).unwrap_or_default();
            }
        }
    }
    words.join(" ")
}

#[derive(PartialEq, Eq)]
enum Class {
    Keyword,
    /// A name or a literal.
    Operand,
    Punctuation,
    Operator,
}

fn class(word: &str) -> Class {
    match word.chars().next() {
        Some('A'..='Z') => Class::Keyword,
        Some('a'..='z' | '0'..='9' | '\'') => Class::Operand,
        Some('(' | ')' | ',' | ';' | '[' | ']') => Class::Punctuation,
        _ => Class::Operator,
    }
}

#[test]
fn statements_of_the_corpus_are_valid() {
    for statement in corpus() {
        if let Err(error) = harness::check(statement) {
            panic!("{statement}\nas a program: {error}\nas a query: {:?}", harness::run(statement));
        }
    }
}

#[test]
fn mutated_statements_are_planned_or_rejected() {
    let statements: Vec<_> = corpus().into_iter().map(words).collect();
    let mut failures = Vec::new();
    for seed in 0..SEEDS {
        let text = mutate(&statements, &mut Rng::with_seed(seed));
        if panic::catch_unwind(|| drop(harness::check(&text))).is_err() {
            failures.push(format!("seed {seed}: {text}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
