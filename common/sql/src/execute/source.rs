//! The interface between the executor and the data that it reads.

use sql_expr::{Context, Expr};
use sql_types::{Datum, Result};

use super::Budget;
use crate::Relation;

/// A request for the rows of a relation. For a table, these are its current rows.
#[derive(Clone, Copy, Debug)]
pub struct Scan<'a> {
    pub relation: &'a Relation,
    /// The columns of the relation that each row has, in this order.
    pub columns: &'a [usize],
    /// A condition over `columns`. The source may skip the rows for which it is not true, but need
    /// not, because the executor applies it too.
    pub filter: Option<&'a Expr>,
    pub context: &'a Context,
    /// The source reserves from this budget the memory that grows with its data.
    pub budget: &'a Budget,
}

/// Supplies the rows of relations.
pub trait Sources {
    /// Passes each row to `sink`, which may start other scans.
    ///
    /// # Errors
    ///
    /// An error of `sink` must end the scan and be returned unchanged, because the executor also
    /// stops a scan in this way when it has enough rows.
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()>;

    /// Returns roughly how many rows a relation has, if that is cheap to find out. A join holds
    /// the input that it expects to be smaller.
    fn estimate_rows(&self, _relation: &Relation) -> Option<u64> {
        None
    }

    /// Fails if the query is cancelled or has timed out. The executor calls it about every thousand
    /// steps.
    fn check_interrupt(&self) -> Result<()> {
        Ok(())
    }
}
