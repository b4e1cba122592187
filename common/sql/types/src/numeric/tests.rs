//! Expected results are PostgreSQL 15's text or SQLSTATE.

use super::*;

fn number(text: &str) -> Numeric {
    Numeric::parse(text).unwrap()
}

fn outcome(result: Result<Numeric>) -> String {
    result.map_or_else(|error| error.state().code().to_owned(), |value| value.to_string())
}

fn random_small(rng: &mut fastrand::Rng) -> Numeric {
    Numeric::from_scaled(rng.i64(..) >> rng.u32(..64), rng.u16(..24))
}

#[test]
fn parses_as_postgresql_does() {
    for (text, expected) in [
        (" 1.50 ", "1.50"),
        ("-0.0", "0.0"),
        ("+.5", "0.5"),
        ("5.", "5"),
        ("1.5e3", "1500"),
        ("15e-3", "0.015"),
        ("0e999999999", "0"),
        ("1e 2", "100"),
        ("-9223372036854775808", "-9223372036854775808"),
        ("0.00000000000000000000123", "0.00000000000000000000123"),
        ("123456789012345678901234567890.10", "123456789012345678901234567890.10"),
        ("-inf", "-Infinity"),
        ("nan", "NaN"),
        ("-nan", "22P02"),
        (".", "22P02"),
        ("", "22P02"),
        ("1e", "22P02"),
        ("1 2", "22P02"),
        ("1e131072", "22003"),
        ("1e-16384", "22003"),
        ("1e99999999999999999999", "22003"),
    ] {
        assert_eq!(outcome(Numeric::parse(text)), expected, "{text}");
    }
}

#[test]
fn binary_operations_have_postgresql_results() {
    for (left, operator, right, expected) in [
        ("1.50", "+", "2.125", "3.625"),
        ("9223372036854775807", "+", "1", "9223372036854775808"),
        ("1e-20", "+", "1", "1.00000000000000000001"),
        ("Inf", "+", "-Inf", "NaN"),
        ("0.10", "-", "0.1", "0.00"),
        ("1", "-", "Inf", "-Infinity"),
        ("1.5", "*", "-0.20", "-0.300"),
        ("9e131071", "*", "10", "22003"),
        ("Inf", "*", "0", "NaN"),
        ("1", "/", "3", "0.33333333333333333333"),
        ("0", "/", "3.0", "0.00000000000000000000"),
        ("100000", "/", "3", "33333.333333333333"),
        ("-2", "/", "3", "-0.66666666666666666667"),
        ("0.00001", "/", "7", "0.000001428571428571428571"),
        ("1e30", "/", "7", "142857142857142857142857142857"),
        ("1", "/", "0", "22012"),
        ("1", "/", "Inf", "0"),
        ("NaN", "/", "0", "NaN"),
        ("-7.5", "%", "2", "-1.5"),
        ("1e30", "%", "7.0", "1.0"),
        ("5", "%", "Inf", "5"),
        ("5", "%", "0", "22012"),
        ("-9.5", "div", "2", "-4"),
        ("1e30", "div", "7", "142857142857142857142857142857"),
        ("1.20", "gcd", "1.8", "0.60"),
        ("1.20", "lcm", "-1.8", "3.60"),
        ("0.00", "lcm", "0", "0.00"),
        ("2", "^", "0.5", "1.4142135623730950"),
        ("10", "^", "20", "100000000000000000000.0000000000000000"),
        ("10", "^", "-3", "0.0010000000000000"),
        ("0.5", "^", "17", "0.0000076293945313"),
        ("-2", "^", "3", "-8.0000000000000000"),
        ("0", "^", "0", "1.0000000000000000"),
        ("0", "^", "2.5", "0.0000000000000000"),
        ("0", "^", "-1", "2201F"),
        ("-2", "^", "0.5", "2201F"),
        ("12.345", "^", "6.7", "20558448.275898109"),
        ("0.99", "^", "-1234", "243315.5508824394569360"),
        ("1.000000001", "^", "3000000000", "20.085536893059362"),
        ("10", "^", "200000", "22003"),
        ("0.1", "^", "30", "0.0000000000000000"),
        ("-Inf", "^", "3", "-Infinity"),
        ("-1", "^", "Inf", "1"),
        ("0.5", "^", "-Inf", "Infinity"),
        ("1", "^", "NaN", "1"),
        ("10", "log", "1000", "3.0000000000000000"),
        ("1.001", "log", "5", "1610.2424973375089"),
        ("1", "log", "5", "22012"),
        ("2", "log", "0", "2201E"),
        ("2.5", "round", "0", "3"),
        ("-2.5", "round", "0", "-3"),
        ("1.5", "round", "3", "1.500"),
        ("1250", "round", "-2", "1300"),
        ("0.4", "round", "-30", "0"),
        ("-1.99", "trunc", "1", "-1.9"),
    ] {
        let (a, b) = (number(left), number(right));
        let result = match operator {
            "+" => a.checked_add(&b),
            "-" => a.checked_sub(&b),
            "*" => a.checked_mul(&b),
            "/" => a.checked_div(&b),
            "%" => a.checked_rem(&b),
            "^" => a.pow(&b),
            "div" => a.div_trunc(&b),
            "gcd" => a.gcd(&b),
            "lcm" => a.lcm(&b),
            "log" => b.log(&a),
            "round" => a.round(right.parse().unwrap()),
            _ => a.trunc(right.parse().unwrap()),
        };
        assert_eq!(outcome(result), expected, "{left} {operator} {right}");
    }
}

#[test]
fn unary_functions_have_postgresql_results() {
    for (function, argument, expected) in [
        ("sqrt", "0", "0.000000000000000"),
        ("sqrt", "2", "1.414213562373095"),
        ("sqrt", "1e10", "100000.00000000000"),
        ("sqrt", "0.0001234", "0.01110855526159905"),
        ("sqrt", "-1", "2201F"),
        ("exp", "0", "1.0000000000000000"),
        ("exp", "1", "2.7182818284590452"),
        ("exp", "-50", "0.0000000000000000000001928749847963918"),
        ("exp", "100", "26881171418161354484126255515800135873611119"),
        ("exp", "6000", "22003"),
        ("exp", "-Inf", "0"),
        ("ln", "1", "0.0000000000000000"),
        ("ln", "1.05", "0.048790164169432003"),
        ("ln", "0.95", "-0.051293294387550533"),
        ("ln", "1e-20", "-46.05170185988091368036"),
        ("ln", "123456789.1", "18.631401766978018"),
        ("ln", "0", "2201E"),
        ("floor", "-0.1", "-1"),
        ("ceil", "-0.1", "0"),
        ("ceil", "1e-30", "1"),
        ("trim_scale", "100.500", "100.5"),
        ("trim_scale", "100000000000000000000.000", "100000000000000000000"),
        ("abs", "-9223372036854775808", "9223372036854775808"),
    ] {
        let value = number(argument);
        let result = match function {
            "sqrt" => value.sqrt(),
            "exp" => value.exp(),
            "ln" => value.ln(),
            "floor" => value.floor(),
            "ceil" => value.ceil(),
            "trim_scale" => value.trim_scale(),
            _ => Ok(value.abs()),
        };
        assert_eq!(outcome(result), expected, "{function}({argument})");
    }
}

#[test]
fn constrain_rounds_before_it_checks_the_precision() {
    for (text, precision, scale, expected) in [
        ("9.994", 3, 2, "9.99"),
        ("9.995", 3, 2, "22003"),
        ("12345", 3, -2, "12300"),
        ("0.001", 1, 3, "0.001"),
        ("0.01", 1, 3, "22003"),
        ("NaN", 1, 0, "NaN"),
        ("Inf", 1, 0, "22003"),
    ] {
        assert_eq!(outcome(number(text).constrain(precision, scale)), expected, "{text}");
    }
}

#[test]
fn floats_convert_with_their_guaranteed_digits() {
    assert_eq!(Numeric::from_f64(0.1 + 0.2), number("0.3"));
    assert_eq!(Numeric::from_f64(-1e20), number("-100000000000000000000"));
    assert_eq!(Numeric::from_f64(-0.0), Numeric::ZERO);
    assert_eq!(Numeric::from_f32(1_234_567.0), number("1234570"));
    assert!(number("1e309").to_f64().is_err());
    assert!(number("1e-50").to_f32().is_err());
}

#[test]
fn fast_paths_agree_with_big_arithmetic() {
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..2000 {
        let (a, b) = (random_small(&mut rng), random_small(&mut rng));
        let (x, y) = (a.to_decimal().unwrap(), b.to_decimal().unwrap());
        let big = |value: Option<Decimal>| Numeric::from_decimal(value?).ok();
        let scale = rng.i32(0..30);
        assert_eq!(a.checked_sub(&b).ok(), big(Some(x.minus(&y))));
        assert_eq!(a.checked_mul(&b).ok(), big(Some(x.times(&y))));
        assert_eq!(a.checked_div(&b).ok(), big(x.quotient(&y)), "{a} / {b}");
        assert_eq!(a.checked_rem(&b).ok(), big(x.remainder(&y)));
        assert_eq!(a.round(scale).ok(), big(Some(x.round(scale))));
        assert_eq!(a.sql_cmp(&b), x.compare(&y));
        assert_eq!(a.to_f64(), Ok(x.to_f64()));
    }
}

#[test]
fn text_round_trips() {
    let mut rng = fastrand::Rng::with_seed(2);
    for _ in 0..2000 {
        let value = random_small(&mut rng).checked_mul(&random_small(&mut rng)).unwrap();
        assert_eq!(number(&value.to_string()), value);
    }
}
