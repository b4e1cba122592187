//! Runs the SQL lookups of StreamsApps with the JDBC connector's drivers.

use connect_jdbc::lookup::{Query, QueryError, Row, SqlValue};
use futures_util::future::BoxFuture;
use protocol::TextKind;
use streams::lookup::{Backend, LookupError, SqlUse, decimal};
use streams::{Map, Serde, Value};

pub(crate) fn backend(usage: &SqlUse<'_>) -> Result<Box<dyn Backend>, QueryError> {
    Ok(Box::new(SqlBackend {
        query: Query::new(usage.url, usage.credentials, usage.query, usage.params, usage.timeout)?,
        params: usage.params.to_vec(),
        all_rows: usage.all_rows,
        max_bytes: usage.max_response_bytes,
    }))
}

struct SqlBackend {
    query: Query,
    params: Vec<String>,
    all_rows: bool,
    max_bytes: usize,
}

impl Backend for SqlBackend {
    fn fetch<'a>(&'a self, params: &'a Value) -> BoxFuture<'a, Result<Value, LookupError>> {
        Box::pin(async move {
            let mut values = Vec::new();
            for name in &self.params {
                values.push(parameter(params.get(name).unwrap_or(&Value::Null))?);
            }
            let rows =
                self.query.rows(&values, self.max_bytes).await.map_err(|error| match error {
                    QueryError::Rejected(message) => LookupError::Rejected(message),
                    other => LookupError::Unavailable(other.to_string()),
                })?;
            let mut rows = rows.into_iter().map(row).collect::<Result<Vec<_>, _>>()?;
            match rows.len() {
                _ if self.all_rows => Ok(Value::list(rows)),
                0 | 1 => Ok(rows.pop().unwrap_or_default()),
                count => Err(LookupError::Rejected(format!(
                    "the query returned {count} rows: add LIMIT 1, or set sql.allRows"
                ))),
            }
        })
    }
}

fn parameter(value: &Value) -> Result<SqlValue, LookupError> {
    Ok(match value {
        Value::Null => SqlValue::Null,
        Value::Bool(value) => SqlValue::Boolean(*value),
        Value::Int(number) => SqlValue::Int(*number),
        Value::Double(number) => SqlValue::Float(*number),
        Value::String(text) if text.kind() == TextKind::Number => {
            SqlValue::Decimal(text.to_string())
        }
        Value::String(text) => SqlValue::Text(text.to_string()),
        Value::List(items) => {
            SqlValue::Array(items.iter().map(parameter).collect::<Result<_, _>>()?)
        }
        Value::Map(_) | Value::Bytes(_) => {
            let json =
                Serde::Json.write(value).map_err(|e| LookupError::Rejected(e.to_string()))?;
            SqlValue::Text(String::from_utf8_lossy(&json.unwrap_or_default()).into_owned())
        }
    })
}

fn row(columns: Row) -> Result<Value, LookupError> {
    let mut row = Map::new();
    for (name, value) in columns {
        let unsupported = || {
            LookupError::Rejected(format!("the column `{name}` is out of range: cast it to text"))
        };
        let value = match value {
            SqlValue::Null => Value::Null,
            SqlValue::Boolean(value) => value.into(),
            SqlValue::Int(number) => number.into(),
            SqlValue::Float(number) => number.into(),
            SqlValue::Decimal(digits) => decimal(&digits).ok_or_else(unsupported)?,
            SqlValue::Text(text) => text.into(),
            _ => return Err(unsupported()),
        };
        row.insert(name.into(), value);
    }
    Ok(Value::Map(row.into()))
}
