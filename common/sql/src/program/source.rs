//! `CREATE SOURCE` and `CREATE TABLE`.

use std::sync::Arc;

use sql_expr::Volatility;
use sql_types::{Error, Field, Interval, Result, SqlState, Type};

use super::topic::TopicSettings;
use super::{Compiler, column_index, duplicate_column, invalid_definition, key_indexes};
use crate::Relation;
use crate::bind::expr::{self, Scope};
use crate::bind::{Declared, check_columns};
use crate::relation::{Definition, Envelope, Format, Origin, Source, TopicOption, Watermark};
use crate::syntax::{self, ColumnDefinition, CreateSource, Include, Included, Name};
use crate::syntax::{RowFormat, WatermarkDefinition};

/// A source while its clauses are applied.
struct Draft {
    columns: Vec<Field>,
    source: Source,
}

impl Compiler<'_> {
    pub(super) fn create_source(&mut self, statement: &CreateSource) -> Result<()> {
        let CreateSource {
            name,
            is_table,
            columns,
            wildcard,
            primary_key,
            watermark,
            includes,
            is_append_only,
            encoding,
        } = statement;
        let mut settings = TopicSettings::new(name, &encoding.options, encoding.format)?;
        let idle_timeout = settings.take("idle.timeout");
        let mut registered = wildcard.map(|_| self.registered(&settings.name)).transpose()?;
        let topic = settings.into_topic(registered.as_ref().map(|topic| &topic.source.topic));
        let mut draft = Draft {
            columns: Vec::new(),
            source: Source {
                topic,
                origins: Vec::new(),
                not_null: Vec::new(),
                primary_key: None,
                watermark: None,
                inferred_key: None,
                inferred_value: None,
                zone: None,
                is_view: false,
            },
        };

        let (before, after) = columns.split_at(wildcard.unwrap_or(0).min(columns.len()));
        for column in before {
            let is_registered = match &mut registered {
                Some(registered) => registered.redeclare(column)?,
                None => false,
            };
            if !is_registered {
                draft.add_declared(column)?;
            }
        }
        if let Some(registered) = registered {
            draft.add_registered(registered)?;
        }
        for column in after {
            if !draft.redeclare(column)? {
                draft.add_declared(column)?;
            }
        }
        includes.iter().try_for_each(|include| draft.include(include, columns))?;
        self.generate_columns(&mut draft, columns)?;

        let is_upsert = matches!(encoding.format, Some((RowFormat::Upsert, _)));
        if *is_append_only {
            draft.source.primary_key = None;
        }
        if let Some(names) = primary_key {
            if *is_append_only {
                let error = invalid_definition("an APPEND ONLY table cannot have a primary key");
                return Err(error.with_hint("remove one of the two"));
            }
            if !is_table && !is_upsert && draft.source.topic.envelope == Envelope::None {
                let error = invalid_definition("a source of plain records has no primary key");
                return Err(error.with_hint("use CREATE TABLE to keep the last record of each key"));
            }
            draft.source.primary_key = Some(key_indexes(&draft.columns, names)?);
        }
        if let Some(watermark) = watermark {
            draft.source.watermark = Some(self.watermark(&draft.columns, watermark)?);
        }
        if let Some(option) = idle_timeout {
            draft.set_idle_timeout(&option).map_err(|error| error.at(option.location))?;
        }
        let relation = draft.finish(name, is_upsert)?;
        self.binder.relations.declare(name, Declared::Relation(Arc::new(relation)))
    }

    /// Returns the description of a topic in the catalog.
    fn registered(&self, topic: &str) -> Result<Draft> {
        let catalog = self.binder.relations.catalog;
        if let Some(Relation { columns, definition: Definition::Source(source), .. }) =
            catalog.topic(topic)?
        {
            return Ok(Draft { columns, source });
        }
        let message = format!("topic \"{topic}\" has no registered schema");
        let error = Error::new(SqlState::UndefinedTable, message).with_hint("list its columns");
        let names = catalog.names().into_iter().filter(|name| name != topic);
        Err(expr::did_you_mean(error, topic, names))
    }

    /// Binds the generated columns, which can read all others.
    fn generate_columns(&mut self, draft: &mut Draft, columns: &[ColumnDefinition]) -> Result<()> {
        let generated: Vec<_> = (columns.iter())
            .filter_map(|column| Some((&column.name, column.generated.as_ref()?)))
            .collect();
        let is_input = |index: &usize| {
            let name = &draft.columns[*index].name;
            !matches!(draft.source.origins[*index], Origin::Generated(_))
                && generated.iter().all(|(generated, _)| generated.text != *name)
        };
        let positions: Vec<_> = (0..draft.columns.len()).filter(is_input).collect();
        let inputs: Vec<_> = positions.iter().map(|&index| draft.columns[index].clone()).collect();
        for (name, definition) in generated {
            let located = |error: Error| error.at(syntax::location(definition));
            let index = column_index(&draft.columns, name)?;
            let field = &mut draft.columns[index];
            let value = self.binder.generated_column(definition, &inputs)?;
            let mut value = if field.ty == Type::Unknown {
                let value = expr::resolve_unknown(value);
                field.ty = value.ty.clone();
                field.modifier = expr::modifier(&value);
                value
            } else {
                expr::coerce_to_field(value, field, self.binder.context()).map_err(located)?
            };
            if value.volatility() != Volatility::Immutable {
                let message = "generation expression is not immutable";
                let error = Error::new(SqlState::InvalidObjectDefinition, message);
                return Err(located(
                    error.with_hint("for the time of a record, INCLUDE timestamp"),
                ));
            }
            value.remap_columns(&|input| positions[input]);
            draft.source.origins[index] = Origin::Generated(value);
        }
        Ok(())
    }

    fn watermark(&mut self, columns: &[Field], clause: &WatermarkDefinition) -> Result<Watermark> {
        let WatermarkDefinition { column: name, delay } = clause;
        let column = column_index(columns, name)?;
        let ty = &columns[column].ty;
        if !matches!(ty, Type::Timestamp | Type::TimestampTz) {
            let message =
                format!("watermark column \"{}\" must be a timestamp, not type {ty}", name.text);
            let error = Error::new(SqlState::DatatypeMismatch, message).at(name.location);
            return Err(error.with_hint("declare a generated column with to_timestamp()"));
        }
        let Some(value) = delay else {
            let delay = Interval { months: 0, days: 0, micros: 0 };
            return Ok(Watermark { column, delay, idle_timeout: None });
        };
        let delay = self.binder.duration(value, "the delay of a watermark")?;
        if delay.span() < 0 {
            let message = "the delay of a watermark must not be negative";
            let error = Error::new(SqlState::InvalidParameterValue, message);
            return Err(error.at(syntax::location(value)));
        }
        Ok(Watermark { column, delay, idle_timeout: None })
    }
}

impl Draft {
    fn add(&mut self, field: Field, origin: Origin) -> Result<()> {
        check_columns(self.columns.len() + 1, "a list of columns")?;
        if self.columns.iter().any(|column| column.name == field.name) {
            return Err(duplicate_column(&field.name));
        }
        self.columns.push(field);
        self.source.origins.push(origin);
        Ok(())
    }

    /// Adds a column. A generated one gets its origin later, and its type if it declares none.
    fn add_declared(&mut self, column: &ColumnDefinition) -> Result<()> {
        let ColumnDefinition { name, data_type, generated: _, is_not_null } = column;
        let located = |error: Error| error.at(name.location);
        let (ty, modifier) = match data_type {
            Some(data_type) => expr::data_type(data_type).map_err(located)?,
            None => (Type::Unknown, None),
        };
        if *is_not_null {
            self.source.not_null.push(self.columns.len());
        }
        self.add(Field { name: name.text.clone(), ty, modifier }, Origin::Field).map_err(located)
    }

    /// Gives an inferred column its declared type. Returns `false` if `column` is not inferred.
    fn redeclare(&mut self, column: &ColumnDefinition) -> Result<bool> {
        let ColumnDefinition { name, data_type: Some(data_type), generated: None, is_not_null } =
            column
        else {
            return Ok(false);
        };
        let Source { inferred_key, inferred_value, not_null, .. } = &mut self.source;
        let mut is_inferred = false;
        for inferred in inferred_key.iter_mut().chain(inferred_value.iter_mut()) {
            is_inferred |= inferred.columns.iter().any(|field| field.name == name.text);
            inferred.columns.retain(|field| field.name != name.text);
        }
        if !is_inferred {
            return Ok(false);
        }
        let index = column_index(&self.columns, name)?;
        let (ty, modifier) = expr::data_type(data_type).map_err(|error| error.at(name.location))?;
        self.columns[index] = Field { name: name.text.clone(), ty, modifier };
        if *is_not_null {
            not_null.push(index);
        }
        Ok(true)
    }

    fn add_registered(&mut self, registered: Self) -> Result<()> {
        let Source {
            topic: _,
            origins,
            not_null,
            primary_key,
            watermark,
            inferred_key,
            inferred_value,
            zone: _,
            is_view: _,
        } = registered.source;
        self.source.inferred_key = inferred_key;
        self.source.inferred_value = inferred_value;
        let first = self.columns.len();
        let shift = |index: usize| first + index;
        for (field, mut origin) in registered.columns.into_iter().zip(origins) {
            if let Origin::Generated(value) = &mut origin {
                value.remap_columns(&shift);
            }
            self.add(field, origin)?;
        }
        self.source.not_null.extend(not_null.into_iter().map(shift));
        self.source.primary_key = primary_key.map(|key| key.into_iter().map(shift).collect());
        self.source.watermark =
            watermark.map(|watermark| Watermark { column: shift(watermark.column), ..watermark });
        Ok(())
    }

    fn set_idle_timeout(&mut self, option: &TopicOption) -> Result<()> {
        let Some(watermark) = &mut self.source.watermark else {
            let error = invalid_definition("the option \"idle.timeout\" needs a watermark");
            return Err(error.with_hint("declare WATERMARK FOR a column, or remove the option"));
        };
        // A number without a unit would be seconds, although most settings are in milliseconds.
        let has_unit = option.value.trim().parse::<f64>().is_err();
        match Interval::parse(&option.value) {
            Ok(timeout) if has_unit && timeout.months == 0 && timeout.span() > 0 => {
                watermark.idle_timeout = Some(timeout);
                Ok(())
            }
            _ => {
                let message = "invalid value for option \"idle.timeout\"";
                Err(Error::new(SqlState::InvalidParameterValue, message)
                    .with_hint("use a positive interval without months, such as '30 seconds'"))
            }
        }
    }

    /// Adds a part of the record as a column. A declared column with its name chooses its type.
    fn include(&mut self, include: &Include, declared: &[ColumnDefinition]) -> Result<()> {
        let Include { part, alias, location } = include;
        let topic = &self.source.topic;
        let (origin, default_name, ty) = match part {
            Included::Key => {
                (Origin::Key, "_key", topic.key_format.map_or(Type::Bytea, Format::whole_type))
            }
            Included::Value => (
                Origin::Value,
                "_value",
                topic.value_format.map_or(Type::Jsonb, Format::whole_type),
            ),
            Included::Partition => (Origin::Partition, "_partition", Type::Int4),
            Included::Offset => (Origin::Offset, "_offset", Type::Int8),
            Included::Timestamp => (Origin::Timestamp, "_timestamp", Type::TimestampTz),
            Included::Headers => (Origin::Headers, "_headers", Type::Jsonb),
        };
        let name = alias.as_ref().map_or(default_name, |alias| alias.text.as_str());
        let column = declared.iter().find(|c| c.name.text == name && c.generated.is_none());
        let Some(column) = column else {
            return self.add(Field::new(name, ty), origin).map_err(|error| error.at(*location));
        };
        let index = column_index(&self.columns, &column.name)?;
        if self.source.origins[index] != Origin::Field {
            return Err(duplicate_column(name).at(*location));
        }
        if !matches!(origin, Origin::Key | Origin::Value) && self.columns[index].ty != ty {
            let message = format!("included column \"{name}\" must be type {ty}");
            return Err(Error::new(SqlState::DatatypeMismatch, message).at(*location));
        }
        self.source.origins[index] = origin;
        Ok(())
    }

    fn finish(mut self, name: &Name, is_upsert: bool) -> Result<Relation> {
        if self.columns.is_empty() {
            return Err(invalid_definition("a source must have at least one column"));
        }
        let source = &mut self.source;
        if source.primary_key.is_none()
            && (is_upsert || source.topic.envelope == Envelope::Debezium)
        {
            let error = invalid_definition("a topic of upserts or change events needs a key");
            return Err(error.with_hint("declare a PRIMARY KEY"));
        }
        source.not_null.extend(source.primary_key.iter().flatten());
        source.not_null.sort_unstable();
        source.not_null.dedup();
        self.assign_whole_value()?;
        Ok(Relation {
            name: name.text.clone(),
            columns: self.columns,
            hidden_columns: 0,
            definition: Definition::Source(self.source),
            location: name.location,
        })
    }

    /// In a format without fields, makes the only column outside the record's key the whole value.
    fn assign_whole_value(&mut self) -> Result<()> {
        let Source { topic, origins, primary_key, .. } = &mut self.source;
        let Some(format @ (Format::Text | Format::Bytes)) = topic.value_format else {
            return Ok(());
        };
        let mut fields: Vec<_> =
            (0..origins.len()).filter(|&index| origins[index] == Origin::Field).collect();
        if fields.len() > 1 {
            fields.retain(|index| !primary_key.iter().flatten().any(|key| key == index));
        }
        match fields[..] {
            [] => Ok(()),
            [index] if format == Format::Text || self.columns[index].ty == Type::Bytea => {
                origins[index] = Origin::Value;
                Ok(())
            }
            [_] => Err(invalid_definition("the column of the format 'bytes' must be type bytea")),
            _ => Err(invalid_definition("the formats 'text' and 'bytes' have only one column")
                .with_hint("derive the others as generated columns")),
        }
    }
}
