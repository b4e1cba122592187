//! [`Prepared`]: a statement whose parameters and columns are known.

use std::sync::Arc;

use bytes::Bytes;
use pgwire::messages::data::{NoData, ParameterDescription};
use sql_session::{Description, Parameter, Session};
use sql_types::{Datum, Error, Field, Result, Type, Zone, text};

use super::command::Command;
use crate::values::{self, Format, Formats};
use crate::wire::{Output, utf8, violation};

pub(super) struct Prepared {
    pub(super) command: Command,
    parameters: Vec<ParameterType>,
    /// `None` if the statement returns no rows.
    pub(super) columns: Option<Arc<[Field]>>,
}

struct ParameterType {
    /// The client's type. It differs from `ty` only if the engine lacks it.
    oid: u32,
    ty: Type,
}

impl Prepared {
    /// Plans the statement. A parameter whose `declared` type is 0, `unknown` or one that the engine
    /// lacks has the type that its context requires.
    pub(super) async fn new(
        command: Command,
        declared: &[u32],
        session: &mut Session,
    ) -> Result<Self> {
        let known = |oid: &u32| Type::from_oid(*oid).filter(|ty| *ty != Type::Unknown);
        let types: Vec<_> = declared.iter().map(known).collect();
        let Description { parameters: mut inferred, columns } = match &command.statement {
            Some(statement) => session.describe(statement, &types).await?,
            None => Description::default(),
        };
        // A client must also bind the parameters that it declared, but that the text does not use.
        let unused = types.into_iter().skip(inferred.len());
        inferred.extend(unused.map(|ty| ty.unwrap_or(Type::Text)));
        let parameters = inferred.into_iter().enumerate().map(|(index, ty)| {
            let oid = declared.get(index).filter(|oid| ![0, Type::Unknown.oid()].contains(oid));
            ParameterType { oid: oid.copied().unwrap_or_else(|| ty.oid()), ty }
        });
        Ok(Self { command, parameters: parameters.collect(), columns })
    }

    /// Returns the approximate memory that the statement uses. The session keeps a copy of its text.
    pub(super) fn size_bytes(&self) -> usize {
        let columns = self.columns.as_deref().unwrap_or_default();
        let names: usize = columns.iter().map(|column| column.name.len()).sum();
        let text = 2 * self.command.source().len();
        text + size_of_val(&*self.parameters) + size_of_val(columns) + names
    }

    pub(super) fn describe(&self, out: &mut Output) {
        out.send(ParameterDescription::new(self.parameters.iter().map(|it| it.oid).collect()));
        self.describe_rows(&Formats::default(), out);
    }

    pub(super) fn describe_rows(&self, formats: &Formats, out: &mut Output) {
        match &self.columns {
            Some(columns) if self.command.copy.is_none() => out.row_description(columns, formats),
            _ => out.send(NoData::new()),
        }
    }

    /// Decodes the values of a Bind message, and returns them with the memory that they use.
    pub(super) fn decode(
        &self,
        values: &[Option<Bytes>],
        formats: &Formats,
        zone: &Zone,
    ) -> Result<(Vec<Parameter>, usize)> {
        if values.len() != self.parameters.len() {
            return Err(violation(format!(
                "bind message supplies {} parameters, but the prepared statement requires {}",
                values.len(),
                self.parameters.len()
            )));
        }
        let mut parameters = Vec::with_capacity(values.len());
        let mut bytes = values.len() * size_of::<Parameter>();
        for (index, (value, ty)) in values.iter().zip(&self.parameters).enumerate() {
            let parameter = ty.decode(value.as_deref(), formats.get(index), zone)?;
            if let Parameter::Value(value, _) = &parameter {
                // A few bytes can denote a large `numeric`.
                bytes += value.heap_size();
                text::check_size(bytes)?;
            }
            parameters.push(parameter);
        }
        Ok((parameters, bytes))
    }
}

impl ParameterType {
    fn decode(&self, bytes: Option<&[u8]>, format: Format, zone: &Zone) -> Result<Parameter> {
        let Self { oid, ty } = self;
        let value = match (bytes, format) {
            (None, _) => Datum::Null,
            // Only the planner can find the object that has a name.
            (Some(bytes), Format::Text) if matches!(ty.element().unwrap_or(ty), Type::Reg(_)) => {
                return Ok(Parameter::Text(text::reject_nul(utf8(bytes)?)?.to_owned()));
            }
            (Some(bytes), Format::Text) => text::parse(utf8(bytes)?, ty, zone)?,
            (Some(bytes), Format::Binary) if *oid == ty.oid() => values::decode(bytes, ty)?,
            (Some(_), Format::Binary) => {
                let feature = format!("the binary format of the type with OID {oid}");
                return Err(Error::unsupported(feature, "send the parameter as text"));
            }
        };
        Ok(Parameter::Value(value, ty.clone()))
    }
}
