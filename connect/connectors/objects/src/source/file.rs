//! Reads a file's records, with keys and headers from its companion files.

use std::sync::Arc;

use connect_api::{ConnectError, ConnectRecord, Header, SchemaAndValue, Value};
use connect_file_formats::FormatKind;

use super::client::StoreClient;
use super::error::ReadError;
use super::listed::QueuedFile;
use super::selection::Stream;
use super::settings::Settings;
use super::value_reader::ValueReader;

#[derive(Debug)]
pub(super) struct OpenFile {
    stream: Stream,
    values: ValueReader,
    keys: Option<ValueReader>,
    headers: Option<ValueReader>,
}

impl OpenFile {
    pub(super) async fn open(
        client: StoreClient,
        settings: Arc<Settings>,
        queued: QueuedFile,
    ) -> Result<OpenFile, ReadError> {
        // Raw bytes may start with anything, so only the file name indicates compression.
        if settings.values.kind() == FormatKind::Bytes
            && settings.selection.topics().is_none()
            && queued.file.rank.path.ends_with(".gz")
            && !settings.values.extension().ends_with(".gz")
        {
            let reason =
                format!("{} is compressed; set s3.compression.type=gzip", queued.file.rank.path);
            return Err(ConnectError::fatal(reason).into());
        }
        let values = ValueReader::open_listed(&client, &queued.file, &settings.values).await?;
        let mut file = OpenFile { stream: queued.file.stream, values, keys: None, headers: None };
        let companion = [
            (&mut file.keys, "keys", &settings.keys),
            (&mut file.headers, "headers", &settings.headers),
        ];
        for (part, infix, format) in companion {
            if let Some(format) = format {
                let extension = settings.values.extension();
                let stem = queued.file.rank.path.strip_suffix(extension);
                let stem = stem.ok_or_else(|| {
                    ReadError::Content(format!("its name does not end in {extension}"))
                })?;
                let path = format!("{stem}.{infix}{}", format.extension());
                part.insert(ValueReader::open_unlisted(&client, &path, format).await?)
                    .skip(queued.skip);
            }
        }
        file.values.skip(queued.skip);
        Ok(file)
    }

    pub(super) async fn next(
        &mut self,
        client: &StoreClient,
    ) -> Result<Option<ConnectRecord>, ReadError> {
        let Some(value) = self.values.next(client).await? else {
            for (part, what) in [(&mut self.keys, "keys"), (&mut self.headers, "headers")] {
                if let Some(part) = part
                    && part.next(client).await?.is_some()
                {
                    let reason = format!(
                        "the file of its {what} has more records, so its records may have got wrong {what}"
                    );
                    return Err(ReadError::Content(reason));
                }
            }
            return Ok(None);
        };
        let Stream { topic, partition } = self.stream.clone();
        let mut record =
            ConnectRecord { topic, kafka_partition: partition, value, ..ConnectRecord::default() };
        let too_few =
            |what| ReadError::Content(format!("the file of its {what} has fewer records"));
        if let Some(keys) = &mut self.keys {
            record.key = keys.next(client).await?.ok_or_else(|| too_few("keys"))?;
        }
        if let Some(part) = &mut self.headers {
            let list = part.next(client).await?.ok_or_else(|| too_few("headers"))?;
            let invalid =
                || ReadError::Content("the file of its headers has something else".to_owned());
            record.headers = headers(&list.value).ok_or_else(invalid)?;
        }
        Ok(Some(record))
    }
}

/// Parses a list of `key`/`value` pairs. In Parquet it may be the only field of a struct.
fn headers(list: &Value) -> Option<Vec<Header>> {
    match list {
        Value::Null => Some(Vec::new()),
        Value::Struct(wrapper) if wrapper.values().len() == 1 => headers(&wrapper.values()[0]),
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
