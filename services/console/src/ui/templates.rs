//! The template engine, with the console's filters and functions.

use std::error::Error as _;

use minijinja::value::Kwargs;
use minijinja::{AutoEscape, Environment, UndefinedBehavior, Value};
use url::form_urlencoded::Serializer;

use super::{files, format, links};
use crate::{Error, Params, Result};

/// All templates. Each is compiled when it is first used.
pub(crate) struct Templates(Environment<'static>);

impl Templates {
    /// Creates the templates of a console that is served under `base_path`.
    pub(crate) fn new(base_path: &str) -> Self {
        let mut engine = Environment::new();
        engine.set_undefined_behavior(UndefinedBehavior::Strict);
        engine.set_auto_escape_callback(|_| AutoEscape::Html);
        engine.set_loader(|name| Ok(files::read(name).map(|it| links::wrap_attributes(&it))));
        let base_path = base_path.to_owned();
        engine.add_filter(links::FILTER, move |url: Value| links::with_base_path(&base_path, url));
        engine.add_function("asset", files::url);
        engine.add_filter("segment", super::segment);
        engine.add_filter("with_query", with_query);
        for (name, format) in [
            ("number", format::number as fn(f64) -> String),
            ("bytes", format::bytes),
            ("rate", format::rate),
            ("duration", format::duration),
            ("timestamp", format::timestamp),
        ] {
            engine.add_filter(name, move |value: Option<f64>| value.map_or("–".to_owned(), format));
        }
        engine.add_filter("plural", format::plural);
        engine.add_filter("record_url", super::record_url);
        Self(engine)
    }

    pub(crate) fn render(&self, name: &str, variables: Value) -> Result<String> {
        // A copy loads its templates again, because the original then never loads any.
        let reloaded = files::SOURCE.is_some().then(|| self.0.clone());
        let template = reloaded.as_ref().unwrap_or(&self.0).get_template(name);
        template.and_then(|template| template.render(variables)).map_err(|error| {
            let causes = std::iter::successors(error.source(), |&cause| cause.source());
            Error::internal(causes.fold(error.to_string(), |text, it| format!("{text}: {it}")))
        })
    }

    #[cfg(test)]
    pub(crate) fn render_source(&self, source: &str, variables: Value) -> String {
        self.0.render_str(source, variables).unwrap()
    }
}

/// Replaces parameters of a URL; `none` removes one. For example, `request.url|with_query(page=2)`.
fn with_query(url: &str, changes: Kwargs) -> Result<String, minijinja::Error> {
    let (path, old) = url.split_once('?').unwrap_or((url, ""));
    let mut query = Serializer::new(String::new());
    query.extend_pairs(Params::decode(old.as_bytes()).iter().filter(|(key, _)| !changes.has(key)));
    for key in changes.args() {
        if let Some(value) = changes.get::<Option<Value>>(key)? {
            query.append_pair(key, &value.to_string());
        }
    }
    let query = query.finish();
    Ok(if query.is_empty() { path.to_owned() } else { format!("{path}?{query}") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn templates_compile_and_never_disable_escaping() {
        let templates = Templates::new("");
        for file in files::all().filter(|file| file.path.ends_with(".html")) {
            templates.0.get_template(file.path).unwrap();
            for forbidden in ["|safe", "| safe", "autoescape", " style=", "hx-on"] {
                assert!(!file.content.contains(forbidden), "{} contains {forbidden}", file.path);
            }
        }
    }

    #[test]
    fn adds_the_base_path_to_links_but_not_to_text() {
        let templates = Templates::new("/k");
        for (source, expected) in [
            (r#"<a href="/a?src=" title="/b">"#, r#"<a href="/k/a?src=" title="/b">"#),
            (r#"<a href="{{ "/a" }}/{{ '"' }}">"#, r#"<a href="/k/a/&quot;">"#),
            (r#"{% if 1 %}hx-post="/"{% endif %}"#, r#"hx-post="/k/""#),
            (r#"<a href="{{ 'https://a' }}" src="">"#, r#"<a href="https://a" src="">"#),
            (r#"{# src=" #}{{ 'href="/a"' }}"#, "href=&quot;/a&quot;"),
        ] {
            let page = templates.0.render_str(&links::wrap_attributes(source), ()).unwrap();
            assert_eq!(page.replace("&#x2f;", "/"), expected);
        }
    }

    #[test]
    fn with_query_keeps_other_parameters() {
        let source = "{{ 'a?q=%22&page=2&sort=x'|with_query(sort='<', page=none) }}";
        assert_eq!(Templates::new("").0.render_str(source, ()).unwrap(), "a?q=%22&amp;sort=%3C");
    }
}
