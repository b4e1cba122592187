//! Sequential bulk requests.

use std::io::Write as _;

use anyhow::{Result, ensure};
use client::ConsumerRecord;

use crate::Input;

const REQUEST_RECORDS: u64 = 2_000;

pub(crate) async fn write(
    mut input: Input,
    http: reqwest::Client,
    url: &str,
    index: &str,
) -> Result<()> {
    let url = format!("{url}/{index}/_bulk?filter_path=errors");
    while let Some(body) = input.body(REQUEST_RECORDS, action).await? {
        let request = http.post(&url).header("content-type", "application/x-ndjson").body(body);
        let answer = request.send().await?.text().await?;
        ensure!(answer == r#"{"errors":false}"#, "the server answers {answer}");
    }
    Ok(())
}

fn action(body: &mut Vec<u8>, record: &ConsumerRecord) -> Result<()> {
    body.extend_from_slice(br#"{"index":{"_id":"#);
    serde_json::to_writer(&mut *body, str::from_utf8(record.key.as_deref().unwrap_or_default())?)?;
    Ok(writeln!(body, r#","version_type":"external_gte","version":{}}}}}"#, record.offset)?)
}
