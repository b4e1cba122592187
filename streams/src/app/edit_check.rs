//! Validates an edit of a declarative app against the running version.

use super::{Fate, StateChange, StateKind, state_changes};
use crate::Topology;
use crate::compiler::Diagnostic;
use crate::manifest::{Conflict, Manifest};
use app_spec::AppSpec;

/// Compares the edited app, compiled from `spec`, with the running version. Returns a message for
/// each reason to rebuild, and for each store that the edit drops or starts empty.
/// [`Topology::preview_edit`] tells whether the input allows that rebuild.
///
/// # Errors
/// If `spec` disables backfill, and its tables or steps would misread or corrupt their state.
pub fn check_edit(
    running: &Topology,
    edited: &Topology,
    spec: &AppSpec,
) -> Result<Vec<String>, Vec<Diagnostic>> {
    let [old, new] = [running, edited].map(Manifest::of);
    let conflicts: Vec<_> = old.conflicts(&new).collect();
    let mut causes = Vec::new();
    if old.raises_state_version(&new) {
        causes.push("`processing.stateVersion` was raised".to_owned());
    } else if edited.provenance.backfills {
        let mut outdated = old.outdated(&new, |_| edited.has_views());
        outdated.extend(conflicts.into_iter().map(Conflict::into_outdated));
        causes.extend(outdated.into_iter().map(|cause| cause.reason));
    } else if !conflicts.is_empty() {
        return Err(conflicts.iter().map(|conflict| rejection(spec, conflict)).collect());
    }
    let changes = state_changes(running, edited);
    let notes = changes.iter().filter_map(|change| note(change, !causes.is_empty()));
    Ok(causes.iter().map(|cause| format!("rebuilding, because {cause}")).chain(notes).collect())
}

fn rejection(edited: &AppSpec, conflict: &Conflict) -> Diagnostic {
    let name = &conflict.name;
    let field = if edited.sql.is_some() { super::sql::PATH } else { "pipelines" };
    let (path, step) = owner(edited, name).unwrap_or((field.to_owned(), name));
    Diagnostic::new(path, conflict.describe(&format!("`{step}`")))
}

fn note(change: &StateChange, is_rebuilt: bool) -> Option<String> {
    let outcome = match (change.kind, &change.fate) {
        (StateKind::Store, Fate::New) if !is_rebuilt => "begins empty",
        (StateKind::Store, Fate::Dropped) => "is no longer used; its changelog topic stays",
        _ => return None,
    };
    Some(format!("the {} `{}` {outcome}", change.kind, change.name))
}

/// The path and name of the table or step that some state belongs to. State has its owner's name,
/// perhaps with a suffix.
fn owner<'a>(spec: &'a AppSpec, state: &str) -> Option<(String, &'a str)> {
    let tables = spec.tables.iter().enumerate();
    let tables = tables.map(|(i, table)| (format!("tables[{i}]"), &*table.name));
    let steps = spec.pipelines.iter().enumerate().flat_map(|(i, pipeline)| {
        let steps = pipeline.steps.iter().enumerate();
        steps.map(move |(j, step)| (format!("pipelines[{i}].steps[{j}]"), &*step.name))
    });
    let owns = |name: &str| {
        state.strip_prefix(name).is_some_and(|suffix| suffix.is_empty() || suffix.starts_with('-'))
    };
    tables.chain(steps).filter(|(_, name)| owns(name)).max_by_key(|(_, name)| name.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::compile_app;
    use crate::operators::testing::spec;

    fn check(running: &AppSpec, edited: &AppSpec) -> Result<Vec<String>, Vec<Diagnostic>> {
        check_edit(&compile_app(running).unwrap(), &compile_app(edited).unwrap(), edited)
    }

    fn app(right: &str, steps: &str) -> AppSpec {
        spec(&format!(
            "
processing: {{backfill: false}}
sources: [{{name: in, topic: in}}, {{name: right, topic: right, value: {right}}}]
pipelines: [{{name: p, from: in, steps: [{steps}], to: {{topic: out}}}}]"
        ))
    }

    #[test]
    fn reports_dropped_and_new_state() {
        let running = app("string", "{name: g, groupBy: {key: value}}, {name: c, count: {}}");
        assert_eq!(check(&running, &running), Ok(Vec::new()));
        let edited = app("string", "{name: h, groupBy: {key: value}}, {name: d, count: {}}");
        assert_eq!(
            check(&running, &edited).unwrap(),
            [
                "the store `c` is no longer used; its changelog topic stays",
                "the store `d` begins empty",
            ]
        );
        let mut backfilled = edited;
        backfilled.processing = None;
        assert_eq!(
            check(&running, &backfilled).unwrap(),
            [
                "rebuilding, because the store `d` is new",
                "the store `c` is no longer used; its changelog topic stays",
            ]
        );
    }

    #[test]
    fn join_may_change_window_but_not_record_type() {
        let join = |right, within| {
            let join = format!("join: {{with: right, within: {within}, value: left}}");
            app(right, &format!("{{name: j, filter: {{where: 'true'}}}}, {{name: j-2, {join}}}"))
        };
        assert_eq!(check(&join("string", "1m"), &join("string", "5m")), Ok(Vec::new()));
        let errors = check(&join("string", "1m"), &join("long", "1m")).unwrap_err();
        let text = errors[0].to_string();
        assert!(text.starts_with("pipelines[0].steps[1]: after this edit `j-2` could"), "{text}");
        assert!(text.contains("its value was string and is long; undo the edit"), "{text}");
    }

    #[test]
    fn window_bounds_may_not_change() {
        let versions = [
            "session: 1d",
            "tumbling: 1d",
            "tumbling: 1d, offset: 1h",
            "tumbling: 1d, offset: 2h",
            "tumbling: 1d, timeZone: Europe/Prague",
            "tumbling: 1d, timeZone: Asia/Tokyo",
            "tumbling: 2d, timeZone: Asia/Tokyo",
        ];
        let with = |fields| {
            let windows = format!("{{name: w, windowedBy: {{{fields}}}}}");
            app(
                "string",
                &format!("{{name: g, groupByKey: {{}}}}, {windows}, {{name: c, count: {{}}}}"),
            )
        };
        for (old, new) in versions.into_iter().flat_map(|old| versions.map(|new| (old, new))) {
            assert_eq!(check(&with(old), &with(new)).is_ok(), old == new, "{old} to {new}");
        }
    }

    #[test]
    fn timer_may_add_or_shorten_its_grace_but_not_remove_it() {
        let timer = |name: &str, grace: &str| {
            app("string", &format!("{{name: {name}, timer: {{after: 1m{grace}}}}}"))
        };
        let running = timer("t", ", grace: 5s");
        assert!(check(&timer("t", ""), &running).is_ok());
        assert!(check(&running, &timer("renamed", "")).is_ok());
        assert_eq!(check(&running, &timer("t", ", grace: 0s")), Ok(Vec::new()));
        let errors = check(&running, &timer("t", "")).unwrap_err();
        assert!(
            matches!(&errors[..], [only] if only.to_string().contains("`grace: 0s`")),
            "{errors:?}"
        );
    }
}
