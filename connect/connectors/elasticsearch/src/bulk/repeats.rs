//! Detects redeliveries for data streams and header versions by comparing the stored document.

use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::answer::Outcome;
use super::batch::Request;
use super::verdict::ItemAnswer;
use crate::comparison::is_same;
use crate::http::Servers;

#[derive(Debug, PartialEq)]
pub(super) struct Wanted<'a> {
    /// Index in the request.
    pub(super) place: usize,
    /// Its index and id.
    pub(super) address: Json,
    /// None for a deletion.
    pub(super) document: Option<&'a [u8]>,
}

#[derive(Deserialize)]
struct Found {
    docs: Vec<Stored>,
}

#[derive(Deserialize)]
struct Stored {
    found: Option<bool>,
    #[serde(rename = "_source")]
    source: Option<Text>,
}

/// Canonical JSON text, which takes far less memory than a parsed tree.
#[derive(Deserialize)]
#[serde(from = "Json")]
struct Text(String);

impl From<Json> for Text {
    fn from(json: Json) -> Text {
        Text(json.to_string())
    }
}

/// Sends a request. A conflict counts as written only if the server returns a matching document.
pub(super) async fn send(servers: &Servers, request: Request) -> Outcome {
    let (body, records) = (request.body.clone(), request.records);
    let answer = servers.bulk(request).await;
    let mut outcome = answer
        .map_or_else(|error| Outcome::Failed(error.to_string()), |answer| answer.outcome(records));
    if let Outcome::Items(answers) = &mut outcome
        && answers.iter().any(|answer| answer.status == 409)
    {
        let wanted = wanted(&body, answers);
        let query = json!({ "docs": wanted.iter().map(|one| &one.address).collect::<Vec<_>>() });
        if !wanted.is_empty()
            && let Ok(found) = servers.read(&["_mget"], &query, body.len()).await
        {
            for place in repeated(&wanted, &found.body) {
                answers[place] = ItemAnswer { status: 200, error: None, failure_store: None };
            }
        }
    }
    outcome
}

/// Returns the conflicts to look up. Offset-versioned ones are resolved from their partitions
/// instead.
pub(super) fn wanted<'a>(body: &'a [u8], answers: &[ItemAnswer]) -> Vec<Wanted<'a>> {
    let mut lines = body.split(|byte| *byte == b'\n');
    let wanted = answers.iter().enumerate().filter_map(|(place, answer)| {
        let head = lines.next()?;
        let document = if head.starts_with(br#"{"delete""#) { None } else { lines.next() };
        let cause = answer.error.as_ref().filter(|_| answer.status == 409)?;
        let head: Json = serde_json::from_slice(head).ok()?;
        let (operation, head) = head.as_object()?.iter().next()?;
        let index = cause.index.as_deref().or(head["_index"].as_str());
        (operation == "create" || head["version_type"] == "external").then(|| Wanted {
            place,
            address: json!({ "_index": index, "_id": head["_id"] }),
            document,
        })
    });
    wanted.collect()
}

/// Returns the indexes of the writes that match the stored documents.
pub(super) fn repeated(wanted: &[Wanted], answer: &[u8]) -> Vec<usize> {
    let found = serde_json::from_slice(answer).ok();
    let found = found.filter(|found: &Found| found.docs.len() == wanted.len());
    let pairs = wanted.iter().zip(found.into_iter().flat_map(|found| found.docs));
    let same = pairs.filter(|(wanted, stored)| match wanted.document {
        Some(line) => stored.source.as_ref().is_some_and(|Text(stored)| {
            let documents = [line, stored.as_bytes()].map(serde_json::from_slice);
            matches!(documents, [Ok(own), Ok(stored)] if is_same(&own, &stored))
        }),
        None => stored.found == Some(false),
    });
    same.map(|(wanted, _)| wanted.place).collect()
}
