//! An AMQP message as a JMS client sees it.

mod body;
mod sections;
#[cfg(test)]
mod tests;

use bytes::Bytes;
use connect_api::Value;

use super::value::{Amqp, entry, uuid};
use super::{DESTINATION_KIND, MESSAGE_TYPE, REPLY_TO_KIND};
use crate::error::JmsError;
use crate::message::{DEFAULT_PRIORITY, Destination, Incoming, Kind};
use sections::Sections;

pub(crate) fn message(bytes: &Bytes) -> Result<Incoming, JmsError> {
    let Sections { header, annotations, fields, properties, content } = Sections::read(bytes)?;
    let annotation = |name| {
        let (_, value) = annotations.iter().find(|(key, _)| key.text() == Some(name))?;
        i8::try_from(value.number()?).ok()
    };
    let kind =
        |name| annotation(name).map(|code| if code % 2 == 0 { Kind::Queue } else { Kind::Topic });
    let [durable, priority, _ttl, _first_acquirer, delivery_count] = padded(header);
    let [
        id,
        user,
        to,
        subject,
        reply_to,
        correlation,
        type_,
        _,
        expiry,
        created,
        group,
        group_sequence,
    ] = padded(fields);
    let delivery_count = delivery_count.number().unwrap_or(0);
    let int = |number: i64| Value::Int32(number.try_into().unwrap_or(i32::MAX));
    let user = match user {
        Amqp::Plain(Value::Bytes(name)) => Some(Value::string(&String::from_utf8_lossy(&name))),
        _ => None,
    };
    let mut properties: Vec<_> = properties.into_iter().map(entry).collect();
    for (name, value) in [
        ("JMSXDeliveryCount", Some(int(delivery_count.saturating_add(1)))),
        ("JMSXGroupID", group.text().map(Value::string)),
        ("JMSXGroupSeq", group_sequence.number().map(int)),
        ("JMSXUserID", user),
    ] {
        if let Some(value) = value {
            properties.retain(|(existing, _)| existing != name);
            properties.push((name.to_owned(), value));
        }
    }
    let content_type = type_.text().unwrap_or_default().to_ascii_lowercase();
    Ok(Incoming {
        id: id_text(&id, "ID:AMQP_NO_PREFIX:").unwrap_or_default(),
        timestamp: created.number().unwrap_or(0),
        expiration: expiry.number().unwrap_or(0),
        is_persistent: durable.is_true(),
        is_redelivered: delivery_count > 0,
        priority: priority.number().map_or(DEFAULT_PRIORITY, |number| number.clamp(0, 9) as i32),
        correlation_id: id_text(&correlation, ""),
        type_: subject.text().map(str::to_owned),
        reply_to: reply_to
            .text()
            .map(|to| Destination::from_address(to, kind(REPLY_TO_KIND).unwrap_or(Kind::Queue))),
        destination: to
            .text()
            .zip(kind(DESTINATION_KIND))
            .map(|(to, kind)| Destination::from_address(to, kind)),
        properties,
        body: body::body(content, annotation(MESSAGE_TYPE), &content_type),
    })
}

/// The first fields of a list, whose last ones are left out if they are null.
fn padded<const N: usize>(fields: Vec<Amqp>) -> [Amqp; N] {
    let mut fields = fields.into_iter();
    std::array::from_fn(|_| fields.next().unwrap_or(Amqp::Plain(Value::Null)))
}

/// `prefix` goes before a string that does not begin as the ids of JMS do.
fn id_text(id: &Amqp, prefix: &str) -> Option<String> {
    Some(match id {
        Amqp::Ulong(number) => format!("ID:AMQP_ULONG:{number}"),
        Amqp::Uuid(id) => format!("ID:AMQP_UUID:{}", uuid(id)),
        Amqp::Plain(Value::Bytes(bytes)) => {
            format!("ID:AMQP_BINARY:{}", hex::encode_upper(bytes))
        }
        other => {
            let text = other.text()?;
            format!("{}{text}", if text.starts_with("ID:") { "" } else { prefix })
        }
    })
}
