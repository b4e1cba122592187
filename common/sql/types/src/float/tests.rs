use super::*;

fn outcome<F>(parsed: Result<F>, write: fn(F, &mut String)) -> String {
    let mut text = String::new();
    match parsed {
        Ok(value) => write(value, &mut text),
        Err(error) => text.push_str(error.state().code()),
    }
    text
}

#[test]
fn text_or_sqlstate_is_that_of_postgresql() {
    for (text, real, double) in [
        ("0", "0", "0"),
        ("-0", "-0", "-0"),
        (" 1.5 ", "1.5", "1.5"),
        ("100000", "100000", "100000"),
        ("1000000", "1e+06", "1000000"),
        ("1e14", "1e+14", "100000000000000"),
        ("1e15", "1e+15", "1e+15"),
        ("0.0001", "0.0001", "0.0001"),
        ("0.00001", "1e-05", "1e-05"),
        ("9e9", "8.999999e+09", "9000000000"),
        ("1.1e10", "1.1000001e+10", "11000000000"),
        ("1e23", "1e+23", "9.999999999999999e+22"),
        ("1125899906842624.25", "1.1258999e+15", "1.1258999068426242e+15"),
        ("2097152.25", "2.0971522e+06", "2097152.25"),
        ("5.9604644775390625e-8", "5.9604645e-08", "5.960464477539063e-08"),
        ("5e-324", "22003", "5e-324"),
        ("1e-400", "22003", "22003"),
        ("0e-400", "0", "0"),
        ("1.7976931348623157e308", "22003", "1.7976931348623157e+308"),
        ("1e309", "22003", "22003"),
        ("1e999x", "22003", "22003"),
        ("123e4567-e89b", "22003", "22003"),
        ("-inf", "-Infinity", "-Infinity"),
        ("nan", "NaN", "NaN"),
        ("", "22P02", "22P02"),
        ("1x", "22P02", "22P02"),
    ] {
        assert_eq!(outcome(parse4(text), write4), real, "{text}");
        assert_eq!(outcome(parse8(text), write8), double, "{text}");
    }
}

#[test]
fn text_round_trips() {
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..10_000 {
        let double = f64::from_bits(rng.u64(..));
        assert_eq!(parse8(&outcome(Ok(double), write8)).map(bits), Ok(bits(double)));
        let real = f32::from_bits(rng.u32(..));
        let parsed = parse4(&outcome(Ok(real), write4)).unwrap();
        assert_eq!(bits(parsed.into()), bits(real.into()));
    }
}

#[test]
fn nan_is_greatest_and_zeros_are_equal() {
    assert!(sql_cmp(f64::NAN, f64::INFINITY).is_gt());
    assert!(sql_cmp(f64::NAN, -f64::NAN).is_eq());
    assert!(sql_cmp(0.0, -0.0).is_eq());
}
