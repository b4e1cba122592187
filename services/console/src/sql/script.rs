//! The editor's text: any declarations and settings, followed by one query.

use sql_session::{Outcome, Session, Statement, split};

use super::failure::Failure;
use crate::{Context, Error, Params, Result};

/// The statements of one request, and the session that runs them.
pub(super) struct Script {
    text: String,
    pub(super) session: Session,
}

impl Script {
    pub(super) fn new(cx: &Context, form: &Params) -> Result<Self> {
        let mut session = super::session(cx)?;
        if form.get("skip_undecodable").is_some() {
            session.set("skip_undecodable", "on").map_err(Error::internal)?;
        }
        Ok(Self { text: form.get("query").unwrap_or_default().to_owned(), session })
    }

    /// Executes every statement, and returns the outcome of the last one.
    pub(super) async fn execute(&mut self) -> Result<Outcome, Failure> {
        let statements = split(&self.text).map_err(|error| self.failure(&error))?;
        if statements.iter().any(Statement::is_subscription) {
            let error = Error::invalid("The console cannot run SUBSCRIBE.")
                .with_remedy("Use `vltava sql`, or the live tail on a topic's page.");
            return Err(error.into());
        }
        let mut last = None;
        for statement in &statements {
            if let Some(Outcome::Rows(_)) = last {
                let error = Error::invalid("Only the last statement can return rows.")
                    .with_remedy("Remove the other queries, or comment them out.");
                return Err(error.into());
            }
            let outcome = self.session.execute(statement, Vec::new()).await;
            last = Some(outcome.map_err(|error| self.failure(&error))?);
        }
        last.ok_or_else(|| Error::invalid("The editor has no statement.").into())
    }

    /// Returns the SQL of an app that maintains the query as `view`.
    pub(super) async fn app_sql(&mut self, view: &str) -> Result<String, Failure> {
        self.session.app_sql(&self.text, view).await.map_err(|error| self.failure(&error))
    }

    pub(super) fn failure(&self, error: &sql_types::Error) -> Failure {
        Failure::in_text(error, &self.text)
    }
}
