//! Plans and runs one statement. Everything here blocks, unless the statement runs inline.

use std::cell::RefCell;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use sql::execute::{self, Scan, Sources};
use sql::plan::Node;
use sql::relation::Definition;
use sql::{Parameter, Plan, Program, Query, Relation};
use sql_expr::Context;
use sql_scan::{Interrupt, Options, Progress, Reader, Scans};
use sql_system::{Server, SystemCatalog};
use sql_types::{Datum, Error, Field, Result, SqlState, Timestamp, Type};

use crate::admission::Slot;
use crate::catalog::{Registered, StatementCatalog};
use crate::command::{Command, Fragment};
use crate::listing::Listing;
use crate::rows::{self, Header, RowSender, Rows};
use crate::topics::{Entry, Lookup};
use crate::{Description, app_sql, subscription};

/// The state of a session when one of its statements starts.
pub(crate) struct Job {
    pub(crate) catalog: Arc<StatementCatalog>,
    pub(crate) reader: Reader,
    pub(crate) limits: execute::Limits,
    pub(crate) max_result_bytes: Option<u64>,
    /// An inline job has none.
    pub(crate) slot: Option<Slot>,
    /// The result of `now()`.
    pub(crate) now: SystemTime,
}

/// A statement whose rows can be computed.
pub(crate) enum Prepared {
    Listing { listing: Listing, tag: &'static str },
    Query(Planned),
    Subscription { planned: Planned, has_snapshot: Option<bool> },
}

pub(crate) struct Planned {
    query: Query,
    fragment: Fragment,
    system: SystemCatalog,
    context: Context,
}

impl Job {
    /// Returns the parameters and the columns of a statement that returns rows.
    pub(crate) fn describe(
        &self,
        command: &Command,
        declared: &[Option<Type>],
    ) -> Result<Description> {
        let (Command::Query(fragment) | Command::Subscribe { query: fragment, .. }) = command
        else {
            let columns = Some(self.prepare(command, &[])?.columns());
            return Ok(Description { parameters: Vec::new(), columns });
        };
        let (_, context) = self.environment()?;
        let described = Query::describe(&fragment.text, &*self.catalog, &context, declared);
        let described = described.map_err(|error| self.explain(fragment, error))?;
        let columns = match command {
            Command::Subscribe { .. } => subscription::columns(&described.columns),
            _ if described.is_explain => Listing::plan(None).columns,
            _ => described.columns.into(),
        };
        Ok(Description { parameters: described.parameters, columns: Some(columns) })
    }

    /// Plans a statement that returns rows.
    pub(crate) fn prepare(&self, command: &Command, parameters: &[Parameter]) -> Result<Prepared> {
        let listing = match command {
            Command::Query(fragment) => {
                let planned = self.plan(fragment, parameters)?;
                if !planned.query.is_explain {
                    return Ok(Prepared::Query(planned));
                }
                let listing = Listing::plan(Some(&planned.query.plan));
                return Ok(Prepared::Listing { listing, tag: "EXPLAIN" });
            }
            Command::Subscribe { query, has_snapshot } => {
                let planned = self.plan(query, parameters)?;
                if planned.query.is_explain {
                    return Err(Error::unsupported("EXPLAIN in SUBSCRIBE", "explain the query"));
                }
                subscription::check(&planned.query.plan).map_err(|error| query.locate(error))?;
                return Ok(Prepared::Subscription { planned, has_snapshot: *has_snapshot });
            }
            Command::Show(name) => {
                let (name, value) = self.catalog.settings.get(name)?;
                Listing::setting(name, value)
            }
            Command::ShowAll => Listing::settings(&self.catalog.settings),
            Command::ShowTables => Listing::relations(&self.catalog.relations()?),
            Command::Describe(name) => Listing::columns(&*self.find(name)?),
            _ => return Err(Error::internal("the statement returns no rows")),
        };
        Ok(Prepared::Listing { listing, tag: "SHOW" })
    }

    /// Gives the result to `respond`, and then computes its rows. Returns whether all were sent.
    pub(crate) fn run(self, prepared: Prepared, respond: impl FnOnce(Rows)) -> bool {
        let (tag, max_bytes) = match &prepared {
            Prepared::Listing { tag, .. } => (*tag, None),
            Prepared::Query(_) => ("SELECT", self.max_result_bytes),
            Prepared::Subscription { .. } => ("SUBSCRIBE", None),
        };
        let header = Header { columns: prepared.columns(), tag, max_bytes };
        let progress = Arc::<Progress>::default();
        if matches!(prepared, Prepared::Query(_)) {
            self.catalog.warnings().for_each(|warning| progress.warn(warning));
        }
        let StatementCatalog { interrupt, runtime, .. } = &*self.catalog;
        let (sender, rows) = rows::channel(header, Arc::clone(&progress), interrupt, runtime);
        respond(rows);

        let sender = RefCell::new(sender);
        let outcome = self.compute(prepared, progress, &sender);
        sender.into_inner().finish(outcome, self.slot)
    }

    /// Compiles `CREATE SOURCE` or `CREATE TABLE`.
    pub(crate) fn declare(&self, fragment: &Fragment) -> Result<Entry> {
        let program = Program::compile(&fragment.text, &Registered(&self.catalog));
        let relation = program.map_err(|error| fragment.locate(error))?.relations.pop();
        let relation = relation.ok_or_else(|| Error::internal("nothing was declared"))?;
        let source = relation.source().ok_or_else(|| Error::internal("a view was declared"))?;
        self.catalog.check_topic(&source.topic.name)?;
        self.reader.check(&relation).map_err(|error| fragment.locate(error))?;
        Ok(Entry::new(Arc::unwrap_or_clone(relation).without_locations()))
    }

    /// Returns the statements of an app whose view has the result of a query.
    pub(crate) fn app_sql(&self, fragment: &Fragment, view: &str) -> Result<String> {
        let planned = self.plan(fragment, &[])?;
        app_sql::statements(view, &fragment.text, &planned.query, &self.catalog)
    }

    fn find(&self, name: &str) -> Result<Arc<Entry>> {
        if let Lookup::Found(entry) = self.catalog.find(name)? {
            return Ok(entry);
        }
        let message = format!("relation \"{name}\" does not exist");
        Err(self.catalog.explain(Error::new(SqlState::UndefinedTable, message)))
    }

    fn environment(&self) -> Result<(SystemCatalog, Context)> {
        let system = SystemCatalog::new(self.catalog.clone());
        let mut context = system.context(self.catalog.settings.zone.clone());
        let since_epoch = self.now.duration_since(UNIX_EPOCH).unwrap_or_default();
        context.limit_row(self.limits.memory_bytes);
        context.set_now(Timestamp::from_micros(since_epoch.as_micros().cast_signed())?);
        Ok((system, context))
    }

    fn plan(&self, fragment: &Fragment, parameters: &[Parameter]) -> Result<Planned> {
        let (system, context) = self.environment()?;
        let query = Query::plan(&fragment.text, &*self.catalog, &context, parameters);
        let query = query.map_err(|error| self.explain(fragment, error))?;
        Ok(Planned { query, fragment: fragment.clone(), system, context })
    }

    fn explain(&self, fragment: &Fragment, error: Error) -> Error {
        fragment.locate(self.catalog.explain(error))
    }

    fn compute(
        &self,
        prepared: Prepared,
        progress: Arc<Progress>,
        sender: &RefCell<RowSender>,
    ) -> Result<()> {
        let StatementCatalog { settings, interrupt, .. } = &*self.catalog;
        let disables_indexes =
            matches!(&prepared, Prepared::Query(planned) if repeats_topic(&planned.query.plan));
        let scans = self.reader.scans(Options {
            max_disorder: settings.max_disorder,
            skips_undecodable: settings.skips_undecodable,
            disables_indexes,
            progress,
            interrupt: interrupt.clone(),
        });
        match prepared {
            Prepared::Listing { listing, .. } => {
                listing.rows.into_iter().try_for_each(|row| sender.borrow_mut().push(row))
            }
            Prepared::Query(Planned { query, fragment, system, context }) => {
                let sources = QuerySources { scans: &scans, system: &system, sender, interrupt };
                let mut send = |row: &[Datum]| sender.borrow_mut().push(row.to_vec());
                execute::stream(&query.plan, &sources, &context, self.limits, &mut send)
                    .map_err(|error| fragment.locate(error))
            }
            Prepared::Subscription { planned, has_snapshot } => {
                let Planned { query, fragment, context, .. } = planned;
                subscription::run(&query.plan, has_snapshot, &scans, &context, self.limits, sender)
                    .map_err(|error| fragment.locate(error))
            }
        }
    }
}

impl Prepared {
    fn columns(&self) -> Arc<[Field]> {
        match self {
            Self::Listing { listing, .. } => Arc::clone(&listing.columns),
            Self::Query(planned) => planned.query.plan.columns.as_slice().into(),
            Self::Subscription { planned, .. } => {
                subscription::columns(&planned.query.plan.columns)
            }
        }
    }
}

fn repeats_topic(plan: &Plan) -> bool {
    let mut topics = HashSet::new();
    plan.any(&mut |plan| match &plan.node {
        Node::Scan { relation, .. } => {
            relation.source().is_some_and(|source| !topics.insert(source.topic.name.clone()))
        }
        _ => false,
    })
}

/// The topics and the system catalogs.
struct QuerySources<'a> {
    scans: &'a Scans,
    system: &'a SystemCatalog,
    sender: &'a RefCell<RowSender>,
    interrupt: &'a Interrupt,
}

impl Sources for QuerySources<'_> {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        if scan.relation.definition != Definition::System {
            return self.scans.scan(scan, sink);
        }
        if !self.interrupt.may_wait() {
            return Err(Error::internal("a system table is too large to build inline"));
        }
        self.system.rows(scan.relation)?.iter().try_for_each(|row| {
            sink(&scan.columns.iter().map(|&column| row[column].clone()).collect::<Vec<_>>())
        })
    }

    fn estimate_rows(&self, relation: &Relation) -> Option<u64> {
        relation.source().and_then(|_| self.scans.estimate_rows(relation))
    }

    fn check_interrupt(&self) -> Result<()> {
        self.scans.check_interrupt()?;
        self.sender.borrow_mut().flush_delayed()
    }
}
