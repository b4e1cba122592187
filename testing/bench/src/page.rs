//! Updates the measured sections of `docs/performance.md` and preserves the rest.

const HEADING: &str = "\n## ";

/// A second-level heading and its content.
#[derive(Debug)]
pub(crate) struct Section {
    heading: String,
    body: String,
}

impl Section {
    pub(crate) fn new(heading: &str, body: String) -> Self {
        Self { heading: heading.to_owned(), body }
    }

    /// Returns the text without the heading marker.
    fn text(&self) -> String {
        format!("{}\n\n{}\n", self.heading, self.body.trim())
    }
}

/// Replaces the sections of `page` that have matching headings and appends the rest.
pub(crate) fn with_sections(page: &str, sections: &[Section]) -> String {
    let mut parts: Vec<String> = page.split(HEADING).map(str::to_owned).collect();
    for section in sections {
        let is_it = |part: &&mut String| part.lines().next() == Some(&section.heading);
        match parts.iter_mut().skip(1).find(is_it) {
            Some(part) => *part = section.text(),
            None => parts.push(section.text()),
        }
    }
    parts.join(HEADING)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_unmeasured_sections() {
        let page = "# Title\n\n## One\n\nold\n\n## One more\n\nremark\n";
        let new = [Section::new("Two", "2".into()), Section::new("One", "1\n".into())];
        let expected = "# Title\n\n## One\n\n1\n\n## One more\n\nremark\n\n## Two\n\n2\n";
        assert_eq!(with_sections(page, &new), expected);
        assert_eq!(with_sections(expected, &new), expected);
    }
}
