//! The table of built-in functions, which the planner searches and the reference lists.

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::{Body, Example, Function, Param, ScalarFn, SetFn, Volatility, functions};

/// All built-in functions and operators.
#[derive(Debug)]
pub struct Table {
    entries: Vec<Entry>,
    /// The indexes of the entries with each name. `length` has one for text and one for bytes.
    by_name: HashMap<&'static str, Vec<usize>>,
}

/// The overloads of one name that share a description.
#[derive(Debug)]
pub struct Entry {
    pub name: &'static str,
    /// The heading under which the reference lists the entry.
    pub category: &'static str,
    pub description: &'static str,
    /// The reference omits an entry without an example. It implements syntax, or only tools call it.
    pub example: Option<Example>,
    pub overloads: Vec<Function>,
}

impl Table {
    pub fn get() -> &'static Self {
        static TABLE: LazyLock<Table> = LazyLock::new(|| Table::new(functions::all()));
        &TABLE
    }

    fn new(entries: Vec<Entry>) -> Self {
        let mut by_name = HashMap::<_, Vec<_>>::new();
        for (index, entry) in entries.iter().enumerate() {
            by_name.entry(entry.name).or_default().push(index);
        }
        Self { entries, by_name }
    }

    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Returns the overloads of a function or an operator.
    pub fn overloads(&self, name: &str) -> Vec<&Function> {
        let indexes = self.by_name.get(name).into_iter().flatten();
        indexes.flat_map(|&index| &self.entries[index].overloads).collect()
    }
}

/// Collects the entries of one category.
#[derive(Debug)]
pub(crate) struct Category {
    name: &'static str,
    pub(crate) entries: Vec<Entry>,
}

impl Category {
    pub(crate) fn new(name: &'static str) -> Self {
        Self { name, entries: Vec::new() }
    }

    /// Starts an entry. The methods of [`Entry`] add its overloads.
    pub(crate) fn add(&mut self, name: &'static str, description: &'static str) -> &mut Entry {
        let category = self.name;
        let overloads = Vec::new();
        self.entries.push_mut(Entry { name, category, description, example: None, overloads })
    }
}

impl Entry {
    pub(crate) fn example(&mut self, sql: &'static str, result: &'static str) -> &mut Self {
        self.example = Some(Example { sql, result });
        self
    }

    pub(crate) fn scalar(&mut self, params: &[Param], returns: Param, body: ScalarFn) -> &mut Self {
        self.overload(params, returns, Body::Scalar(body))
    }

    pub(crate) fn set(&mut self, params: &[Param], returns: Param, body: SetFn) -> &mut Self {
        self.overload(params, returns, Body::Set(body))
    }

    /// Adds a strict and immutable overload.
    pub(crate) fn overload(&mut self, params: &[Param], returns: Param, body: Body) -> &mut Self {
        self.overloads.push(Function {
            name: self.name,
            params: params.to_vec(),
            is_variadic: false,
            returns,
            columns: Vec::new(),
            is_strict: true,
            volatility: Volatility::Immutable,
            needs_session: false,
            body,
        });
        self
    }

    /// Lets the body of the last overload receive null arguments.
    pub(crate) fn accepts_null(&mut self) -> &mut Self {
        self.edit_last(|function| function.is_strict = false)
    }

    /// Lets the last parameter of the last overload repeat.
    pub(crate) fn variadic(&mut self) -> &mut Self {
        self.edit_last(|function| function.is_variadic = true)
    }

    pub(crate) fn volatility(&mut self, volatility: Volatility) -> &mut Self {
        self.edit_last(|function| function.volatility = volatility)
    }

    /// Names the columns that the last overload returns.
    pub(crate) fn columns(&mut self, columns: &[(&'static str, Param)]) -> &mut Self {
        self.edit_last(|function| function.columns = columns.to_vec())
    }

    fn edit_last(&mut self, edit: impl FnOnce(&mut Function)) -> &mut Self {
        if let Some(function) = self.overloads.last_mut() {
            edit(function);
        }
        self
    }
}
