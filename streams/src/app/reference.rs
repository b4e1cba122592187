//! Generates the reference page for operations, variables and functions.

use crate::cel::{FUNCTIONS, VARIABLES};
use crate::compiler::Operator;
use app_spec::operations::TypeVisitor;
use app_spec::{Described, Operation};
use std::collections::BTreeSet;

const INTRODUCTION: &str = "# Operations of a StreamsApp

A step of a pipeline has a name and one operation: `{name: counts, count: {}}`. Each example below is the `spec` of an app with a test, which `vltava app test` runs. The other fields of a StreamsApp are in [Custom resources](crds.md#streamsapp).
";

/// Returns the page as Markdown.
pub fn reference_page() -> String {
    let link = |name: &&str| format!("[{name}](#{})", name.to_lowercase());
    let links: Vec<String> = Operation::NAMES.iter().map(link).collect();
    let mut page = Page(format!("{INTRODUCTION}\n{}\n", links.join(" · ")));
    Operation::for_each_type(&mut page);
    page.0 + &variables() + &functions()
}

struct Page(String);

impl<T: Operator + Described> TypeVisitor<T> for Page {
    fn visit(&mut self, name: &'static str) {
        let description = T::description();
        self.0 += &format!("\n## {name}\n\n{}\n", description.about);
        if !description.fields.is_empty() {
            self.0 += "\n| field | meaning |\n|---|---|\n";
        }
        for field in description.fields {
            let required = if field.required { " (required)" } else { "" };
            self.0 +=
                &format!("| `{}`{required} | {} |\n", field.path, field.about.replace('|', "\\|"));
        }
        self.0 += &format!("\n```yaml\n{}\n```\n", T::EXAMPLE.trim());
        for (introduction, example) in T::EXTRA_EXAMPLES {
            self.0 += &format!("\n{introduction}:\n\n```yaml\n{}\n```\n", example.trim());
        }
    }
}

fn variables() -> String {
    let rows = VARIABLES.iter().map(|(name, about)| format!("| `{name}` | {about} |\n"));
    format!("\n## Variables\n\n| variable | is |\n|---|---|\n{}", rows.collect::<String>())
}

fn functions() -> String {
    let usages: BTreeSet<String> = FUNCTIONS.iter().map(|f| format!("`{}`", f.usage)).collect();
    let usages = Vec::from_iter(usages).join(", ");
    format!(
        "\n## Functions\n\n[Expressions](expressions.md) describes each function.\n\n{usages}\n"
    )
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_operation_and_field_is_documented() {
        let page = super::reference_page();
        assert!(page.contains("\n## filter\n\nKeeps the records"), "{page}");
        assert!(page.contains("| `where` (required) | CEL expression"), "{page}");
        assert!(!page.contains("|  |") && !page.contains("\n\n\n"), "{page}");
    }
}
