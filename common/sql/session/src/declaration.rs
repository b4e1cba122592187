//! Writes the `CREATE` statement that declares a relation.

use sql::Relation;
use sql::relation::{Envelope, Origin, Source};
use sql_expr::quote::{identifier, literal};
use sql_types::{Datum, Field, Modifier, Result, Type, Zone, text};

/// Returns the declaration of `relation` with those hidden columns for which `is_used` holds, or
/// `None` if its registered schemas describe all of that.
pub(crate) fn statement(
    relation: &Relation,
    is_used: impl Fn(&str) -> bool,
) -> Result<Option<String>> {
    let Some(source) = relation.source() else { return Ok(None) };
    let visible = relation.visible_columns().len();
    let key = source.primary_key.as_deref().unwrap_or_default();
    let inferred = || source.inferred_key.iter().chain(&source.inferred_value);
    let is_registered = inferred().next().is_some();

    let mut elements = Vec::new();
    let mut includes = String::new();
    for (index, column) in relation.columns.iter().enumerate() {
        let is_needed = index < visible || key.contains(&index) || is_used(&column.name);
        if !is_needed || inferred().any(|part| part.columns.contains(column)) {
            continue;
        }
        let name = identifier(&column.name);
        let mut element = format!("{name} {}", type_name(column));
        if let Origin::Generated(value) = &source.origins[index] {
            element += &format!(" AS {}", value.display(&relation.columns));
        } else if let Some(part) = included_part(&source.origins[index]) {
            includes += &format!("\nINCLUDE {part} AS {name}");
        }
        if source.not_null.contains(&index) && !key.contains(&index) {
            element += " NOT NULL";
        }
        elements.push(element);
    }
    if let Some(watermark) = &source.watermark {
        let name = identifier(&relation.columns[watermark.column].name);
        let delay = text::to_string(&Datum::Interval(watermark.delay), Zone::utc())?;
        elements.push(format!("WATERMARK FOR {name} AS {name} - INTERVAL {}", literal(&delay)));
    }
    if is_registered {
        if elements.is_empty() && relation.name == source.topic.name {
            return Ok(None);
        }
        elements.insert(0, "*".to_owned());
    }
    if !key.is_empty() {
        let names = key.iter().map(|&index| identifier(&relation.columns[index].name));
        elements.push(format!("PRIMARY KEY ({})", names.collect::<Vec<_>>().join(", ")));
    }

    let kind = if key.is_empty() { "SOURCE" } else { "TABLE" };
    let name = identifier(&relation.name);
    let options = options(&relation.name, source);
    Ok(Some(format!("CREATE {kind} {name} ({}){includes}{options};", elements.join(", "))))
}

fn included_part(origin: &Origin) -> Option<&'static str> {
    match origin {
        Origin::Key | Origin::RecordKey => Some("key"),
        Origin::Value | Origin::RecordValue => Some("value"),
        Origin::Partition => Some("partition"),
        Origin::Offset => Some("offset"),
        Origin::Timestamp => Some("timestamp"),
        Origin::Headers => Some("headers"),
        Origin::Field | Origin::KeyField(_) | Origin::Generated(_) => None,
    }
}

/// Returns the `WITH` clause, or nothing if all options have their defaults.
fn options(relation: &str, Source { topic, .. }: &Source) -> String {
    let mut options = Vec::new();
    if topic.name != relation {
        options.push(("topic", topic.name.as_str()));
    }
    options.extend(topic.value_format.map(|format| ("format", format.name())));
    options.extend(topic.key_format.map(|format| ("key.format", format.name())));
    if topic.envelope == Envelope::Debezium {
        options.push(("envelope", "debezium"));
    }
    options.extend(topic.options.iter().map(|it| (it.name.as_str(), it.value.as_str())));
    if options.is_empty() {
        return String::new();
    }
    let options = options.iter().map(|(name, value)| {
        let name = if name.contains('.') { literal(name) } else { (*name).to_owned() };
        format!("{name} = {}", literal(value))
    });
    format!("\nWITH ({})", options.collect::<Vec<_>>().join(", "))
}

/// Returns the type of a column as a declaration has it.
pub(crate) fn type_name(column: &Field) -> String {
    modified_type_name(&column.ty, column.modifier)
}

fn modified_type_name(ty: &Type, modifier: Option<Modifier>) -> String {
    let name = match ty {
        Type::Array(element) => return format!("{}[]", modified_type_name(element, modifier)),
        Type::Record(fields) => {
            let fields =
                fields.iter().map(|it| format!("{} {}", identifier(&it.name), type_name(it)));
            return format!("STRUCT<{}>", fields.collect::<Vec<_>>().join(", "));
        }
        // The standard names of these types have the modifier in the middle, or imply one.
        Type::Time => "time".to_owned(),
        Type::Timestamp => "timestamp".to_owned(),
        Type::TimestampTz => "timestamptz".to_owned(),
        Type::Char if modifier.is_none() => "bpchar".to_owned(),
        _ => ty.to_string(),
    };
    match modifier {
        None => name,
        Some(Modifier::Decimal { precision, scale }) => format!("{name}({precision}, {scale})"),
        Some(Modifier::Length(length)) => format!("{name}({length})"),
        Some(Modifier::Precision(digits)) => format!("{name}({digits})"),
    }
}
