use proptest::prelude::*;

use super::*;
use crate::mapping::time::Unit;
use crate::mysql::charset::Charset;

#[test]
fn decodes_signed_decimals() {
    let bytes = [0x81, 0x0d, 0xfb, 0x38, 0xd2, 0x04, 0xd2];
    assert_eq!(decimal(&bytes, 14, 4).unwrap(), "1234567890.1234");
    assert_eq!(decimal(&bytes.map(|byte| !byte), 14, 4).unwrap(), "-1234567890.1234");
    assert_eq!(decimal(&[0x85], 2, 2).unwrap(), "0.05");
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn decodes_signed_times(hours in 0i64..839, minutes in 0i64..60, hundredths in 0i64..100, sign in prop::sample::select(&[-1i64, 1][..])) {
        let stored = (0x8000_0000 + sign * ((hours << 12 | minutes << 6) << 8 | hundredths)) as u32;
        let field = Field { name: String::new(), kind: Kind::Time(2), charset: Charset::Binary, is_required: true, width: 0 };
        let read = value(&field, &Representation::Time(Unit::Micros), Cursor(stored.to_be_bytes().to_vec().into()));
        prop_assert_eq!(read, Some(Value::Int64(sign * ((hours * 60 + minutes) * 60 * SECOND_US + hundredths * 10_000))));
    }

    #[test]
    fn cell_stays_within_its_row(bytes in prop::collection::vec(any::<u8>(), 0..40), a in 0usize..12, b in 0usize..12) {
        for kind in [Kind::Time(a), Kind::DateTime(a), Kind::Timestamp(a), Kind::Date, Kind::Decimal { precision: a, scale: b }, Kind::Enum(Vec::new()), Kind::Json] {
            let field = Field { name: String::new(), kind, charset: Charset::Utf8, is_required: false, width: b };
            let mut input = Cursor(bytes.clone().into());
            if let Some(cell) = split_value(&field, &mut input) {
                prop_assert!(bytes[..bytes.len() - input.0.len()].ends_with(&cell.0));
                value(&field, &Representation::Time(Unit::Micros), cell);
            }
        }
    }
}
