//! The rows of `pg_proc`: the built-in functions, and those that `pg_type` refers to.

use std::sync::LazyLock;

use sql_expr::environment::Signature;
use sql_expr::{Body, Table, Volatility};
use sql_types::Type;

use crate::types::{ANY_ARRAY, CSTRING, INTERNAL, TypeInfo, param_oid};

/// Functions are numbered consecutively. Clients refer to them by name, not by PostgreSQL's OIDs.
const FIRST_OID: u32 = 7000;

#[derive(Debug)]
pub(crate) struct Function {
    pub(crate) oid: u32,
    pub(crate) name: String,
    pub(crate) params: Vec<u32>,
    pub(crate) result: u32,
    /// `pg_proc.prokind`.
    pub(crate) kind: char,
    /// `pg_proc.provolatile`.
    pub(crate) volatility: char,
    pub(crate) is_strict: bool,
    pub(crate) is_variadic: bool,
    pub(crate) returns_set: bool,
}

impl Function {
    pub(crate) fn all() -> &'static [Self] {
        static ALL: LazyLock<Vec<Function>> = LazyLock::new(|| {
            let mut all = Function::of_types();
            let documented = Table::get().entries().iter().filter(|entry| entry.example.is_some());
            let named = documented.filter(|entry| entry.name.starts_with(char::is_alphabetic));
            all.extend(named.flat_map(|entry| &entry.overloads).map(Function::built_in));
            for (function, oid) in all.iter_mut().zip(FIRST_OID..) {
                function.oid = oid;
            }
            all
        });
        &ALL
    }

    pub(crate) fn get(oid: u32) -> Option<&'static Self> {
        Self::all().get(usize::try_from(oid.checked_sub(FIRST_OID)?).ok()?)
    }

    /// Returns the first function with this name.
    pub(crate) fn find(name: &str) -> Option<&'static Self> {
        Self::all().iter().find(|function| function.name == name)
    }

    pub(crate) fn signature(&self) -> Signature {
        let format = |oid: &u32| TypeInfo::get(*oid).map_or_default(|info| info.format(None));
        let mut params: Vec<_> = self.params.iter().map(format).collect();
        if self.is_variadic
            && let Some(last) = params.last_mut()
        {
            last.insert_str(0, "VARIADIC ");
        }
        let set = if self.returns_set { "SETOF " } else { "" };
        Signature { arguments: params.join(", "), result: format!("{set}{}", format(&self.result)) }
    }

    fn built_in(function: &sql_expr::Function) -> Self {
        let is_record = function.columns.len() > 1;
        Self {
            oid: 0,
            name: function.name.to_owned(),
            params: function.params.iter().map(param_oid).collect(),
            result: if is_record {
                Type::Record([].into()).oid()
            } else {
                param_oid(&function.returns)
            },
            kind: match function.body {
                Body::Scalar(_) | Body::Set(_) => 'f',
                Body::Aggregate(_) => 'a',
                Body::Window(_) => 'w',
            },
            volatility: match function.volatility {
                Volatility::Immutable if !function.needs_session => 'i',
                Volatility::Immutable | Volatility::Clock => 's',
                Volatility::Volatile => 'v',
            },
            is_strict: function.is_strict,
            is_variadic: function.is_variadic,
            returns_set: matches!(function.body, Body::Set(_)),
        }
    }

    /// Returns the functions that convert each type from and to its text and binary formats.
    fn of_types() -> Vec<Self> {
        let mut functions = Vec::<Self>::new();
        for info in TypeInfo::all() {
            let value = if info.is_array() { ANY_ARRAY } else { info.oid };
            for (operation, param, result) in [
                ("in", CSTRING, value),
                ("out", value, CSTRING),
                ("recv", INTERNAL, value),
                ("send", value, Type::Bytea.oid()),
            ] {
                let name = info.function(operation);
                if functions.iter().all(|function| function.name != name) {
                    functions.push(Self {
                        oid: 0,
                        name,
                        params: vec![param],
                        result,
                        kind: 'f',
                        volatility: 's',
                        is_strict: true,
                        is_variadic: false,
                        returns_set: false,
                    });
                }
            }
        }
        functions
    }
}
