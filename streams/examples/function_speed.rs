//! Measures a step that calls a JavaScript function against the same step in CEL, in nanoseconds
//! per record. The target for a simple function is at most 5,000 ns more.
//!
//! `cargo run --release -p streams --example function_speed`
#![allow(clippy::print_stdout, reason = "it prints its figures")]

use serde_json::json;
use std::error::Error;
use std::time::Instant;
use streams::app::{Environment, compile_app_in};
use streams::{Serde, TestDriver, Value};

const RECORDS: u32 = 10_000;
const ROUNDS: usize = 10;
const ORDER: &str = r#"{"user": "alice", "amount": 12.5}"#;

/// An expression in CEL, and the argument, type and body of the equivalent function.
const CASES: [[&str; 4]; 4] = [
    ["value.amount * 2.0", "value.amount", "double", "return x * 2"],
    ["value.user.upper()", "value.user", "string", "return x.toUpperCase()"],
    [
        "{'name': value.user, 'total': value.amount * 3.0}",
        "value",
        "dyn",
        "return {name: x.user, total: x.amount * 3}",
    ],
    ["decimal(value.amount) * 3", "value.amount", "decimal", "return x.times(3)"],
];

fn main() -> Result<(), Box<dyn Error>> {
    println!("   CEL  JavaScript");
    for [expression, argument, ty, body] in CASES {
        let cel = measure(expression, ty, body)?;
        let javascript = measure(&format!("f({argument})"), ty, body)?;
        println!("{cel:>6}  {javascript:>10}  {body}");
    }
    Ok(())
}

/// Returns the time per record of the fastest round.
fn measure(expression: &str, ty: &str, body: &str) -> Result<u128, Box<dyn Error>> {
    let spec = serde_json::from_value(json!({
        "functions": [{"name": "f", "params": [{"name": "x", "type": ty}], "returns": ty, "body": body}],
        "sources": [{"name": "in", "topic": "in", "value": "json"}],
        "pipelines": [{
            "name": "pipeline",
            "from": "in",
            "steps": [{"name": "step", "mapValues": {"value": expression}}],
            "to": {"topic": "out", "value": "json"},
        }],
    }))?;
    let environment = Environment::default().with_engine(&javascript::JavaScript);
    let mut fastest = u128::MAX;
    for _ in 0..ROUNDS {
        let topology =
            compile_app_in(&spec, environment).map_err(|errors| format!("{errors:?}"))?;
        let mut driver = TestDriver::new(topology)?;
        let started = Instant::now();
        for _ in 0..RECORDS {
            driver.pipe(
                "in",
                (Serde::String, Value::Null),
                (Serde::String, Value::text(ORDER)),
                0,
            )?;
        }
        fastest = fastest.min(started.elapsed().as_nanos());
        assert_eq!(driver.written("out").len(), RECORDS as usize);
    }
    Ok(fastest / u128::from(RECORDS))
}
