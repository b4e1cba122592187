//! Fuzzes the SQL endpoint's messages, its startup packets, its `COPY` syntax and binary values.
#![no_main]
#![allow(dead_code, unused_imports, reason = "the endpoint calls the rest")]

#[path = "../../../services/sql/src/backend/copy.rs"]
mod copy;
#[path = "../../../services/sql/src/startup.rs"]
mod startup;
#[path = "../../../services/sql/src/values/mod.rs"]
mod values;
#[path = "../../../services/sql/src/wire/mod.rs"]
mod wire;

use bytes::BytesMut;
use pgwire::messages::extendedquery::{Bind, Close, Describe, Execute, Parse};
use pgwire::messages::simplequery::Query;
use sql_types::{Field, Type, Zone, text};

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((&selector, data)) = data.split_first() else { return };
    let scalars: Vec<_> = Type::scalars().collect();
    let scalar = scalars[usize::from(selector) % scalars.len()].clone();
    let record = Type::Record([Field::new("a", scalar.clone())].into());
    for ty in [scalar.clone().array(), record, scalar] {
        if let Ok(value) = values::decode(data, &ty) {
            let mut encoded = BytesMut::new();
            values::encode(&value, &ty, &mut encoded).unwrap();
            drop(text::to_string(&value, Zone::utc()));
            assert_eq!(values::decode(&encoded, &ty), Ok(value));
        }
    }

    drop(startup::Negotiation::new(false).step(data, false));
    if let Ok(text) = str::from_utf8(data) {
        drop(copy::parse("", &format!("COPY{text}")));
    }
    let mut input = BytesMut::from(data);
    while let Ok(Some(frame)) = wire::Frame::next(&mut input, data.len()) {
        match frame.tag {
            b'Q' => drop(frame.decode::<Query>()),
            b'P' => drop(frame.decode::<Parse>()),
            b'B' => drop(frame.decode::<Bind>()),
            b'D' => drop(frame.decode::<Describe>()),
            b'E' => drop(frame.decode::<Execute>()),
            _ => drop(frame.decode::<Close>()),
        }
    }
});
