//! `docs/performance.md`: a run replaces the sections that it has measured, and leaves the others and the remarks as they are.

const HEADING: &str = "\n## ";

/// A heading of the second level, and all up to the next one.
#[derive(Debug)]
pub(crate) struct Section {
    heading: String,
    body: String,
}

impl Section {
    pub(crate) fn new(heading: &str, body: String) -> Self {
        Self { heading: heading.to_owned(), body }
    }

    /// Without the mark of its heading.
    fn text(&self) -> String {
        format!("{}\n\n{}\n", self.heading, self.body.trim())
    }
}

/// The page with these sections: each in the place of the one with its heading, or else at the end.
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
    fn what_was_not_measured_stays() {
        let page = "# Title\n\n## One\n\nold\n\n## One more\n\nremark\n";
        let new = [Section::new("Two", "2".into()), Section::new("One", "1\n".into())];
        let expected = "# Title\n\n## One\n\n1\n\n## One more\n\nremark\n\n## Two\n\n2\n";
        assert_eq!(with_sections(page, &new), expected);
        assert_eq!(with_sections(expected, &new), expected);
    }
}
