//! Finds the record that an error of a connector, an app or a query names.

use crate::topics;

/// Returns the address of the record's page. It is also a template filter.
pub(crate) fn record_url(message: &str) -> Option<String> {
    let (topic, partition, offset) = in_connect(message)
        .or_else(|| in_words(message, " of the topic `", '`'))
        .or_else(|| in_words(message, " of topic \"", '"'))?;
    let partition = partition.parse::<u32>().ok()?;
    let offset = offset.parse::<u64>().ok()?;
    (!topic.is_empty()).then(|| format!("{}/records/{partition}/{offset}", topics::url(topic)))
}

fn in_connect(message: &str) -> Option<(&str, &str, &str)> {
    let (location, _) = message.split_once("(record ")?.1.split_once(')')?;
    let (id, offset) = location.split_once(" at offset ")?;
    let (topic, partition) = id.rsplit_once('-')?;
    Some((topic, partition, offset))
}

/// Parses "offset 7 of partition 2", followed by the topic between `start` and `end`.
fn in_words<'a>(message: &'a str, start: &str, end: char) -> Option<(&'a str, &'a str, &'a str)> {
    let (before, after) = message.split_once(start)?;
    let (offset, partition) = before.rsplit_once("offset ")?.1.split_once(" of partition ")?;
    Some((after.split_once(end)?.0, partition, offset))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_record_in_each_format() {
        for message in [
            "VALUE_CONVERTER (record eu-1-2 at offset 7): invalid (JSON)",
            "the record at offset 7 of partition 2 of the topic `eu-1` fails in the step `in`",
            "cannot decode the record at offset 7 of partition 2 of topic \"eu-1\": invalid JSON",
        ] {
            assert_eq!(record_url(message).unwrap(), "/topics/eu-1/records/2/7");
        }
        assert_eq!(record_url("KAFKA_PRODUCE (record for topic eu-1): too large"), None);
    }

    #[test]
    fn arbitrary_text_links_only_to_a_record() {
        let parts = ["(record ", " at offset ", "-", "1", ")", "/", "..", "é", "?", "`"];
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..2000 {
            let topic: String = (0..rng.usize(..5)).filter_map(|_| rng.choice(parts)).collect();
            if let Some(url) = record_url(&format!("(record {topic}-0 at offset 1)")) {
                assert!(url.split('/').count() == 6 && !url.contains("/../"), "{url}");
            }
        }
    }
}
