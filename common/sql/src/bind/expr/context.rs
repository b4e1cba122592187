//! The inputs of binding other than the statement and the catalog.

use std::cell::RefCell;
use std::ops::Deref;

use sql_expr::Expr;
use sql_types::{Datum, Error, Result, SqlState, Type, text};

use crate::program::Parameter;

/// The protocol counts parameters in 16 bits.
const MAX_PARAMETERS: usize = u16::MAX as usize;

/// The context in which constants are evaluated, and the parameters of the statement.
#[derive(Default)]
pub(crate) struct Context {
    evaluation: sql_expr::Context,
    parameters: Parameters,
}

#[derive(Default)]
pub(crate) enum Parameters {
    /// The statement belongs to an app.
    #[default]
    Forbidden,
    /// Each parameter is bound as its value.
    Values(Vec<Parameter>),
    /// The statement is only described, and each parameter is bound as null.
    ///
    /// Until it has a type, a parameter is an unknown literal that holds its index instead of text.
    /// The first conversion of that literal decides the type, as it does for a quoted literal.
    Types(RefCell<Vec<Inference>>),
}

/// The knowledge about the type of one parameter.
#[derive(Clone)]
pub(crate) enum Inference {
    Unused,
    Untyped,
    Typed(Type),
}

impl Context {
    pub(crate) fn new(evaluation: sql_expr::Context, parameters: Parameters) -> Self {
        Self { evaluation, parameters }
    }

    /// Returns whether the statement is only described, so that its parameters have no values.
    pub(crate) fn is_describing(&self) -> bool {
        matches!(self.parameters, Parameters::Types(_))
    }

    /// Binds a placeholder such as `$1`.
    pub(super) fn parameter(&self, placeholder: &str) -> Result<Expr> {
        let undefined = || {
            Error::new(SqlState::UndefinedParameter, format!("there is no parameter {placeholder}"))
        };
        let number = placeholder.strip_prefix('$').and_then(|digits| digits.parse::<usize>().ok());
        let index = number.filter(|it| (1..=MAX_PARAMETERS).contains(it)).map(|it| it - 1);
        match &self.parameters {
            Parameters::Forbidden => Err(Error::unsupported("a parameter", "write its value")),
            Parameters::Values(values) => {
                Ok(match index.and_then(|index| values.get(index)).ok_or_else(undefined)? {
                    Parameter::Value(value, ty) => Expr::literal(value.clone(), ty.clone()),
                    Parameter::Text(text) => Expr::literal(text::reject_nul(text)?, Type::Unknown),
                    Parameter::Null => Expr::null(Type::Unknown),
                })
            }
            Parameters::Types(types) => {
                let index = index.ok_or_else(undefined)?;
                let mut types = types.borrow_mut();
                if types.len() <= index {
                    types.resize(index + 1, Inference::Unused);
                }
                if let Inference::Typed(ty) = &types[index] {
                    return Ok(Expr::null(ty.clone()));
                }
                types[index] = Inference::Untyped;
                Ok(Expr::literal(index as i64, Type::Unknown))
            }
        }
    }

    /// Records that the parameter which an unknown literal stands for is used as a `ty`.
    pub(super) fn infer(&self, index: &Datum, ty: &Type) -> Result<()> {
        let index = usize::try_from(index.as_integer()?).map_err(Error::internal)?;
        if let Parameters::Types(types) = &self.parameters
            && let Some(inference @ Inference::Untyped) = types.borrow_mut().get_mut(index)
        {
            *inference = Inference::Typed(ty.clone());
        }
        Ok(())
    }

    /// Returns the type of each parameter. As a quoted literal is, one without a type is `text`.
    pub(crate) fn parameter_types(&self) -> Result<Vec<Type>> {
        let Parameters::Types(types) = &self.parameters else { return Ok(Vec::new()) };
        let types = types.borrow();
        let resolved = types.iter().zip(1_usize..).map(|(inference, number)| match inference {
            Inference::Typed(ty) => Ok(ty.clone()),
            Inference::Untyped => Ok(Type::Text),
            Inference::Unused => {
                let message = format!("could not determine data type of parameter ${number}");
                Err(Error::new(SqlState::IndeterminateDatatype, message))
            }
        });
        resolved.collect()
    }
}

impl Deref for Context {
    type Target = sql_expr::Context;

    fn deref(&self) -> &Self::Target {
        &self.evaluation
    }
}
