//! Values that a format cannot hold.

use bytes::Bytes;
use connect_api::{Schema, SchemaAndValue, SchemaBuilder, Value, logical};

use crate::support::{format, record, text, write};

#[test]
fn rejected_value_leaves_file_unchanged() {
    let price = logical::decimal(0).parameter("connect.decimal.precision", "3").build();
    let item = SchemaBuilder::structure().field("name", Schema::optional_string());
    let item = item.field("count", Schema::int32()).field("price", price).build();
    let items = SchemaBuilder::array(item.clone()).optional().build();
    let one = |name, price: &'static [u8]| {
        record(&item, [name, Value::Int32(1), Value::Bytes(Bytes::from_static(price))])
    };
    let list = |all: Vec<Value>| SchemaAndValue::new(items.clone(), Value::Array(all));
    let good = [
        list(vec![one(Value::string("a"), &[3, 0xe7])]),
        list(vec![]),
        list(vec![one(Value::Null, &[1])]),
    ];
    let mut bad =
        vec![list(vec![one(Value::string("b"), &[2]), one(Value::Null, &[2]), Value::Int8(1)])];
    for class in ["JsonFormat", "AvroFormat", "ParquetFormat"] {
        match class {
            "AvroFormat" => bad.push(text("of another schema")),
            "ParquetFormat" => bad.push(list(vec![one(Value::string("1000"), &[3, 0xe8])])),
            _ => {}
        }
        let format = format(class, &[]);
        let mut writer = format.writer(Some(&items)).unwrap();
        for value in &good {
            let before = (writer.records(), writer.size());
            assert!(bad.iter().all(|value| writer.write(value).is_err()), "{class}");
            assert_eq!((writer.records(), writer.size()), before);
            writer.write(value).unwrap();
        }
        let expected = format.read_all(&write(&format, &good, 3)).unwrap();
        assert_eq!(format.read_all(&writer.finish().unwrap()).unwrap(), expected, "{class}");
        assert_eq!(expected.len(), 3);
    }
}
