//! Character classes.

/// A character class. As in Java without Unicode flags, letters, digits and case are ASCII-only.
#[derive(Clone, Debug)]
pub(super) enum Class {
    Range { first: char, last: char, ignores_case: bool },
    Named(fn(char) -> bool),
    Not(Box<Class>),
    AnyOf(Vec<Class>),
    AllOf(Vec<Class>),
}

impl Class {
    pub(super) fn contains(&self, c: char) -> bool {
        match self {
            Class::Range { first, last, ignores_case } => {
                let contains = |c| (*first..=*last).contains(&c);
                contains(c)
                    || *ignores_case
                        && (contains(c.to_ascii_lowercase()) || contains(c.to_ascii_uppercase()))
            }
            Class::Named(contains) => contains(c),
            Class::Not(class) => !class.contains(c),
            Class::AnyOf(classes) => classes.iter().any(|class| class.contains(c)),
            Class::AllOf(classes) => classes.iter().all(|class| class.contains(c)),
        }
    }

    pub(super) fn negated_if(self, negated: bool) -> Class {
        if negated { Class::Not(Box::new(self)) } else { self }
    }

    /// The class of `\p{name}`.
    pub(super) fn named(name: &str, ignores_case: bool) -> Option<Class> {
        Some(Class::Named(match name {
            "Lower" | "Upper" if ignores_case => |c| c.is_ascii_alphabetic(),
            "Lower" => |c| c.is_ascii_lowercase(),
            "Upper" => |c| c.is_ascii_uppercase(),
            "ASCII" => |c| c.is_ascii(),
            "Alpha" => |c| c.is_ascii_alphabetic(),
            "Digit" => |c| c.is_ascii_digit(),
            "Alnum" => |c| c.is_ascii_alphanumeric(),
            "Punct" => |c| c.is_ascii_punctuation(),
            "Graph" => |c| c.is_ascii_graphic(),
            "Print" => |c| c.is_ascii_graphic() || c == ' ',
            "Blank" => |c| c == ' ' || c == '\t',
            "Cntrl" => |c| c.is_ascii_control(),
            "XDigit" => |c| c.is_ascii_hexdigit(),
            "Space" => is_space,
            _ => return None,
        }))
    }
}

pub(super) fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t'..='\r')
}

pub(super) fn is_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

pub(super) fn is_line_terminator(c: char) -> bool {
    matches!(c, '\n' | '\r' | '\u{85}' | '\u{2028}' | '\u{2029}')
}
