//! Reads a file's records, with keys and headers from its companion files.

use std::sync::Arc;

use connect_api::{ConnectError, ConnectRecord, Header, SchemaAndValue, Value};
use connect_file_formats::FormatKind;

use super::failure::Failure;
use super::link::Link;
use super::listed::Due;
use super::part::Part;
use super::selection::Stream;
use super::settings::Settings;

#[derive(Debug)]
pub(super) struct OpenFile {
    stream: Stream,
    values: Part,
    keys: Option<Part>,
    headers: Option<Part>,
}

impl OpenFile {
    pub(super) async fn open(
        link: Link,
        settings: Arc<Settings>,
        due: Due,
    ) -> Result<OpenFile, Failure> {
        // Raw bytes may start with anything, so only the file name indicates compression.
        if settings.values.kind() == FormatKind::Bytes
            && settings.selection.topics().is_none()
            && due.file.rank.path.ends_with(".gz")
            && !settings.values.extension().ends_with(".gz")
        {
            let why = format!("{} is compressed; set s3.compression.type=gzip", due.file.rank.path);
            return Err(ConnectError::fatal(why).into());
        }
        let values = Part::listed(&link, &due.file, &settings.values).await?;
        let mut file = OpenFile { stream: due.file.stream, values, keys: None, headers: None };
        let beside = [
            (&mut file.keys, "keys", &settings.keys),
            (&mut file.headers, "headers", &settings.headers),
        ];
        for (part, infix, format) in beside {
            if let Some(format) = format {
                let extension = settings.values.extension();
                let stem = due.file.rank.path.strip_suffix(extension);
                let stem = stem.ok_or_else(|| {
                    Failure::Content(format!("its name does not end in {extension}"))
                })?;
                let path = format!("{stem}.{infix}{}", format.extension());
                part.insert(Part::expected(&link, &path, format).await?).skip(due.skip);
            }
        }
        file.values.skip(due.skip);
        Ok(file)
    }

    pub(super) async fn next(&mut self, link: &Link) -> Result<Option<ConnectRecord>, Failure> {
        let Some(value) = self.values.next(link).await? else {
            for (part, what) in [(&mut self.keys, "keys"), (&mut self.headers, "headers")] {
                if let Some(part) = part
                    && part.next(link).await?.is_some()
                {
                    let why = format!(
                        "the file of its {what} has more records, so its records may have got wrong {what}"
                    );
                    return Err(Failure::Content(why));
                }
            }
            return Ok(None);
        };
        let Stream { topic, partition } = self.stream.clone();
        let mut record =
            ConnectRecord { topic, kafka_partition: partition, value, ..ConnectRecord::default() };
        let too_few = |what| Failure::Content(format!("the file of its {what} has fewer records"));
        if let Some(keys) = &mut self.keys {
            record.key = keys.next(link).await?.ok_or_else(|| too_few("keys"))?;
        }
        if let Some(part) = &mut self.headers {
            let list = part.next(link).await?.ok_or_else(|| too_few("headers"))?;
            let wrong =
                || Failure::Content("the file of its headers has something else".to_owned());
            record.headers = headers(&list.value).ok_or_else(wrong)?;
        }
        Ok(Some(record))
    }
}

/// Parses a list of `key`/`value` pairs. In Parquet it may be the only field of a struct.
fn headers(list: &Value) -> Option<Vec<Header>> {
    match list {
        Value::Null => Some(Vec::new()),
        Value::Struct(around) if around.values().len() == 1 => headers(&around.values()[0]),
        Value::Array(pairs) => {
            let header = |pair| match member(pair, "key")?.value {
                Value::String(key) => Some(Header { key, value: member(pair, "value")? }),
                _ => None,
            };
            pairs.iter().map(header).collect()
        }
        _ => None,
    }
}

fn member(pair: &Value, name: &str) -> Option<SchemaAndValue> {
    match pair {
        Value::Struct(pair) => {
            let (index, schema) = pair.schema().field(name)?;
            Some(SchemaAndValue::new(schema.clone(), pair.values().get(index)?.clone()))
        }
        Value::Map(members) => {
            let found =
                members.iter().find(|(key, _)| matches!(key, Value::String(key) if *key == name));
            found.map(|(_, value)| SchemaAndValue { schema: None, value: value.clone() })
        }
        _ => None,
    }
}
