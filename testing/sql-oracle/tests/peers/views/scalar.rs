//! Generates expressions over the columns of a query. None of them can fail.

use super::database::Kind;
use crate::Random;

const KINDS: [Kind; 6] =
    [Kind::Integer, Kind::Integer, Kind::Integer, Kind::Integer, Kind::Text, Kind::Decimal];
const COMPARISONS: [&str; 7] = ["=", "=", "<>", "<", "<=", ">", ">="];
const DIRECTIONS: [&str; 5] = ["", "", " DESC", " NULLS FIRST", " DESC NULLS LAST"];

/// The qualified columns that an expression can read.
#[derive(Clone, Debug, Default)]
pub(super) struct Scope(pub(super) Vec<(String, Kind)>);

impl Scope {
    /// Returns the columns of a derived table, which are named `c0`, `c1` and so on.
    pub(super) fn derived(alias: &str, kinds: &[Kind]) -> Self {
        let columns = kinds.iter().enumerate();
        Self(columns.map(|(index, kind)| (format!("{alias}.c{index}"), *kind)).collect())
    }

    pub(super) fn column(&self, kind: Kind, random: &mut Random) -> Option<String> {
        let columns: Vec<_> = self.0.iter().filter(|(_, other)| *other == kind).collect();
        (!columns.is_empty()).then(|| random.pick(&columns).0.clone())
    }

    /// Returns a column, or a constant if there is none of this kind.
    pub(super) fn value(&self, kind: Kind, random: &mut Random) -> String {
        self.column(kind, random).unwrap_or_else(|| constant(kind, random))
    }

    /// Returns up to `count` different columns, in a random order.
    pub(super) fn subset(&self, count: usize, random: &mut Random) -> Self {
        let mut columns = self.0.clone();
        random.shuffle(&mut columns);
        columns.truncate(count);
        Self(columns)
    }

    pub(super) fn list(&self) -> String {
        self.0.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(", ")
    }

    /// Returns sort keys for the columns, in their order.
    pub(super) fn order(&self, random: &mut Random) -> String {
        let keys = self.0.iter().map(|(name, _)| format!("{name}{}", random.pick(&DIRECTIONS)));
        keys.collect::<Vec<_>>().join(", ")
    }

    /// Returns sort keys under which only identical rows are peers.
    pub(super) fn total_order(&self, random: &mut Random) -> String {
        self.subset(self.0.len(), random).order(random)
    }

    pub(super) fn expression(&self, kind: Kind, random: &mut Random) -> String {
        let value = self.value(kind, random);
        let other =
            if random.chance(50) { self.value(kind, random) } else { constant(kind, random) };
        match (random.below(20), kind) {
            (0, _) => other,
            (1, _) => format!("coalesce({value}, {other})"),
            (2, _) => format!("nullif({value}, {other})"),
            (3, _) => format!("CASE WHEN {} THEN {value} ELSE {other} END", self.test(random)),
            (4, Kind::Text) => format!("({value} || {other})"),
            (4, _) => format!("({value} {} {other})", random.pick(&["+", "-"])),
            (5, Kind::Integer) => format!("({value} % 2)"),
            (5, _) => format!("greatest({value}, {other})"),
            _ => value,
        }
    }

    pub(super) fn condition(&self, random: &mut Random) -> String {
        match random.below(10) {
            0 => format!("({} AND {})", self.test(random), self.test(random)),
            1 | 2 => format!("({} OR {})", self.test(random), self.test(random)),
            3 => format!("NOT ({})", self.test(random)),
            _ => self.test(random),
        }
    }

    fn test(&self, random: &mut Random) -> String {
        let (column, kind) = random.pick(&self.0);
        let other =
            if random.chance(40) { self.value(kind, random) } else { constant(kind, random) };
        let not = random.pick(&["", "NOT "]);
        match random.below(8) {
            0 => format!("{column} IS {not}NULL"),
            1 => format!("{column} IS {not}DISTINCT FROM {other}"),
            2 => format!("{column} {not}IN ({other}, {})", constant(kind, random)),
            _ => format!("{column} {} {other}", comparison(random)),
        }
    }

    /// Compares a column with one of `other`. Both scopes have an integer column.
    pub(super) fn link(&self, other: &Self, operator: &str, random: &mut Random) -> String {
        let column_pair = |kind| self.column(kind, random).zip(other.column(kind, random));
        let pairs: Vec<_> = KINDS.into_iter().filter_map(column_pair).collect();
        let (left, right) = random.pick(&pairs);
        format!("{left} {operator} {right}")
    }

    /// Returns a call of an aggregate function. `over` is empty, or an `OVER` clause.
    pub(super) fn aggregate(&self, kind: Kind, over: &str, random: &mut Random) -> String {
        let value = self.expression(kind, random);
        let argument_kind = any_kind(random);
        let argument = self.expression(argument_kind, random);
        // PostgreSQL's window functions have neither `DISTINCT` nor `ORDER BY`.
        let is_plain = over.is_empty();
        let distinct = if is_plain && random.chance(25) { "DISTINCT " } else { "" };
        let mut suffix = over.to_owned();
        if random.chance(15) {
            suffix = format!(" FILTER (WHERE {}){over}", self.condition(random));
        }
        match (kind, random.below(8)) {
            (Kind::Integer, 0 | 1) => format!("count(*){suffix}"),
            (Kind::Integer, 2) => format!("count({distinct}{argument}){suffix}"),
            (Kind::Integer, 3 | 4) => format!("(sum({distinct}{value}){suffix})::bigint"),
            (Kind::Integer, 5) => {
                let name = random.pick(&["bool_and", "bool_or"]);
                format!("({name}({}){suffix})::int", self.test(random))
            }
            (Kind::Decimal, 0..3) => format!("sum({distinct}{value}){suffix}"),
            (Kind::Decimal, 3..6) => {
                let name = random.pick(&["avg", "avg", "var_pop", "stddev_samp"]);
                let input = random.pick(&[Kind::Integer, Kind::Decimal]);
                format!("round({name}({distinct}{}){suffix}, 2)", self.value(input, random))
            }
            (Kind::Text, 0 | 1) if is_plain => {
                let direction = random.pick(&DIRECTIONS);
                format!("string_agg({distinct}{value}, ',' ORDER BY {value}{direction}){suffix}")
            }
            (Kind::Text, 2 | 3) if is_plain => {
                let (column, _) = random.pick(&self.0);
                format!("(array_agg({column} ORDER BY {}){suffix})::text", self.total_order(random))
            }
            _ => format!("{}({value}){suffix}", random.pick(&["min", "max"])),
        }
    }

    /// Returns a call of a window function, whose results do not depend on the order of peers
    /// that differ. The first column is an integer.
    pub(super) fn window_call(&self, kind: Kind, random: &mut Random) -> String {
        let partition = self.partition(random);
        let total = self.total_order(random);
        let partial = self.subset(1, random).order(random);
        let value = self.value(kind, random);
        let frame = random.pick(&[
            "UNBOUNDED PRECEDING AND CURRENT ROW",
            "UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING",
            "CURRENT ROW AND UNBOUNDED FOLLOWING",
            "2 PRECEDING AND CURRENT ROW",
            "1 PRECEDING AND 1 FOLLOWING",
            "2 PRECEDING AND 1 PRECEDING",
            "1 FOLLOWING AND 2 FOLLOWING",
        ]);
        let rows = format!(" OVER ({partition}ORDER BY {total} ROWS BETWEEN {frame})");
        match random.below(12) {
            0 | 1 if kind == Kind::Integer => self.ranking(random),
            2 if kind == Kind::Integer => format!("ntile(3) OVER ({partition}ORDER BY {total})"),
            3 | 4 => {
                let name = random.pick(&["lag", "lead"]);
                let default = format!(", 1, {}", constant(kind, random));
                let options = random.pick(&["", ", 2", default.as_str()]);
                format!("{name}({value}{options}) OVER ({partition}ORDER BY {total})")
            }
            5 => format!("{}({value}){rows}", random.pick(&["first_value", "last_value"])),
            6 => format!("nth_value({value}, 2){rows}"),
            7 => self.aggregate(kind, &format!(" OVER ({partition})"), random),
            8 => self.aggregate(kind, &format!(" OVER ({partition}ORDER BY {partial})"), random),
            9 => {
                let key = self.value(Kind::Integer, random);
                let order = format!("{key}{}", random.pick(&DIRECTIONS));
                let units = random.pick(&["RANGE", "GROUPS"]);
                let over = format!(" OVER ({partition}ORDER BY {order} {units} BETWEEN {frame})");
                self.aggregate(kind, &over, random)
            }
            _ => self.aggregate(kind, &rows, random),
        }
    }

    pub(super) fn ranking(&self, random: &mut Random) -> String {
        let partition = self.partition(random);
        let (name, order) = match random.pick(&["row_number", "row_number", "rank", "dense_rank"]) {
            name @ "row_number" => (name, self.total_order(random)),
            name => (name, self.subset(2, random).order(random)),
        };
        format!("{name}() OVER ({partition}ORDER BY {order})")
    }

    fn partition(&self, random: &mut Random) -> String {
        if random.chance(25) {
            return String::new();
        }
        format!("PARTITION BY {} ", self.subset(1, random).list())
    }
}

pub(super) fn any_kind(random: &mut Random) -> Kind {
    random.pick(&KINDS)
}

pub(super) fn comparison(random: &mut Random) -> &'static str {
    random.pick(&COMPARISONS)
}

pub(super) fn constant(kind: Kind, random: &mut Random) -> String {
    let value = random.pick(kind.values());
    kind.literal(random.chance(95).then_some(value))
}
