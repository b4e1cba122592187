//! Generates queries whose result, as a bag of rows, is fully defined.

use super::database::{COLUMNS, Kind, SOURCES, TABLES};
use super::scalar::{Scope, any_kind, comparison};
use crate::Random;

/// The levels of queries below the top one.
const MAX_DEPTH: usize = 3;
/// Limits the joins, set operations and subqueries of a view, and so the size of its result.
const MAX_BRANCHES: usize = 4;
/// Ends a subquery with a window function. For PostgreSQL it becomes `OFFSET 0`, which keeps outer
/// conditions out of the subquery. Version 15 otherwise turns a correlated condition into a *run
/// condition* of the window, and reuses stale results when the outer row changes.
///
/// On PostgreSQL 15.18, with the rows 1, 2, 3 in `o(k)` and 10, 20, 30 in `i(v)`, this query returns
/// 1, 1, 1. With `OFFSET 0` at the end of `s`, it returns the correct 1, 2, 3.
///
/// ```sql
/// select (select count(*) from (
///   select distinct c from (select row_number() over (order by v) c from i) s where c <= k
/// ) z) from o
/// ```
const WINDOW_END: &str = " /* OFFSET 0 */";

/// A query, and the views that it reads.
#[derive(Debug)]
pub(super) struct View {
    inputs: Vec<InputView>,
    query: String,
}

#[derive(Clone, Debug)]
struct InputView {
    name: String,
    kinds: Vec<Kind>,
    query: String,
}

impl View {
    pub(super) const NAME: &str = "v";

    pub(super) fn as_program(&self) -> String {
        let mut text = String::new();
        for InputView { name, query, .. } in &self.inputs {
            text += &format!("CREATE MATERIALIZED VIEW {name} AS {query};\n");
        }
        text + format!("CREATE MATERIALIZED VIEW {} AS {};", Self::NAME, self.query).as_str()
    }

    pub(super) fn as_query(&self) -> String {
        self.with_inputs(Vec::new())
    }

    /// Returns the query for PostgreSQL. `tables` define the relations, as in a `WITH` clause.
    pub(super) fn as_reference(&self, tables: Vec<String>) -> String {
        self.with_inputs(tables).replace(WINDOW_END, " OFFSET 0")
    }

    /// Returns the query after a `WITH` clause that has these expressions and the input views.
    fn with_inputs(&self, mut expressions: Vec<String>) -> String {
        expressions.extend(self.inputs.iter().map(|it| format!("{} AS ({})", it.name, it.query)));
        if expressions.is_empty() {
            return self.query.clone();
        }
        format!("WITH {}\n{}", expressions.join(",\n"), self.query)
    }
}

/// The position of a query within the statement.
#[derive(Clone, Copy)]
struct Level<'a> {
    /// The number of levels that may follow.
    depth: usize,
    /// The columns of an enclosing query, to which this one can refer.
    outer: Option<&'a Scope>,
}

impl Level<'_> {
    fn deeper(self) -> Self {
        Self { depth: self.depth.saturating_sub(1), ..self }
    }
}

#[derive(Debug)]
pub(super) struct Generator<'a> {
    random: &'a mut Random,
    inputs: Vec<InputView>,
    aliases: usize,
    branches_left: usize,
}

impl<'a> Generator<'a> {
    pub(super) fn view(random: &'a mut Random) -> View {
        let depth = 1 + random.below(MAX_DEPTH);
        let branches_left = 1 + random.below(MAX_BRANCHES);
        let mut generator = Self { random, inputs: Vec::new(), aliases: 0, branches_left };
        if generator.random.chance(15) {
            let kinds = generator.kinds();
            let query = generator.query(&kinds, Level { depth: 1, outer: None });
            generator.inputs.push(InputView { name: "m".to_owned(), kinds, query });
        }
        let kinds = generator.kinds();
        let query = generator.query(&kinds, Level { depth, outer: None });
        View { inputs: generator.inputs, query }
    }

    /// Returns the kinds of the columns of a relation. The first is an integer, to join on.
    fn kinds(&mut self) -> Vec<Kind> {
        let mut kinds = vec![Kind::Integer];
        for _ in 0..self.random.below(4) {
            kinds.push(any_kind(self.random));
        }
        kinds
    }

    fn alias(&mut self) -> String {
        self.aliases += 1;
        format!("x{}", self.aliases)
    }

    /// Decides whether to add an operator with a second input.
    fn branches(&mut self, level: Level<'_>, percent: usize) -> bool {
        let branches = level.depth > 0 && self.branches_left > 0 && self.random.chance(percent);
        self.branches_left -= usize::from(branches);
        branches
    }

    /// Returns a query with the columns `c0`, `c1` and so on.
    fn query(&mut self, kinds: &[Kind], level: Level<'_>) -> String {
        if self.branches(level, 14) {
            let operator = self.random.pick(&["UNION", "INTERSECT", "EXCEPT"]);
            let all = self.random.pick(&["", " ALL"]);
            let left = self.query(kinds, level.deeper());
            let right = self.query(kinds, level.deeper());
            return format!("({left}) {operator}{all} ({right})");
        }
        match self.random.below(10) {
            0..3 => {
                let key_count = self.random.pick(&[0, 1, 1, 1, 2]);
                self.aggregate(kinds, key_count, level)
            }
            3 if level.depth > 0 => self.top_n(kinds, level),
            _ => self.select(kinds, level),
        }
    }

    fn select(&mut self, kinds: &[Kind], level: Level<'_>) -> String {
        let (clauses, scope) = self.filtered_input(level);
        let mut outputs = Vec::new();
        for kind in kinds {
            outputs.push(if self.branches(level, 5) {
                self.scalar_subquery(*kind, &scope, level)
            } else {
                scope.expression(*kind, self.random)
            });
        }
        let distinct = if self.random.chance(15) { "DISTINCT " } else { "" };
        format!("SELECT {distinct}{} {clauses}", select_list(&outputs))
    }

    fn aggregate(&mut self, kinds: &[Kind], key_count: usize, level: Level<'_>) -> String {
        let (mut clauses, scope) = self.filtered_input(level);
        let keys = scope.subset(key_count, self.random);
        let mut outputs = Vec::new();
        for kind in kinds {
            let key = keys.column(*kind, self.random).filter(|key| !outputs.contains(key));
            outputs.push(match key {
                Some(key) if self.random.chance(75) => key,
                _ => scope.aggregate(*kind, "", self.random),
            });
        }
        if key_count > 0 {
            clauses += &match self.random.below(25) {
                0 => format!(" GROUP BY ROLLUP ({})", keys.list()),
                1 => format!(" GROUP BY CUBE ({})", keys.list()),
                _ => format!(" GROUP BY {}", keys.list()),
            };
        }
        if self.random.chance(20) {
            let value = scope.aggregate(Kind::Integer, "", self.random);
            clauses +=
                &format!(" HAVING {value} {} {}", comparison(self.random), self.random.below(3));
        }
        format!("SELECT {} {clauses}", select_list(&outputs))
    }

    fn top_n(&mut self, kinds: &[Kind], level: Level<'_>) -> String {
        let (input, scope) = self.derived(kinds, level);
        let total = scope.total_order(self.random);
        let key = scope.subset(1, self.random);
        let count = 1 + self.random.below(4);
        match self.random.below(6) {
            0 | 1 => {
                let key = key.list();
                format!("SELECT DISTINCT ON ({key}) * FROM {input} ORDER BY {key}, {total}")
            }
            2 => {
                let order = key.order(self.random);
                format!("SELECT * FROM {input} ORDER BY {order} FETCH FIRST {count} ROWS WITH TIES")
            }
            3 => format!("SELECT * FROM {input} ORDER BY {total} LIMIT {count} OFFSET 2"),
            _ => format!("SELECT * FROM {input} ORDER BY {total} LIMIT {count}"),
        }
    }

    /// Returns the `FROM` and `WHERE` clauses.
    fn filtered_input(&mut self, level: Level<'_>) -> (String, Scope) {
        let (mut clauses, scope) = self.joined(level);
        let mut conditions = Vec::new();
        if let Some(outer) = level.outer
            && self.random.chance(75)
        {
            let operator = if self.random.chance(75) { "=" } else { comparison(self.random) };
            conditions.push(scope.link(outer, operator, self.random));
        }
        if self.random.chance(25) {
            conditions.push(scope.condition(self.random));
        }
        if self.branches(level, 20) {
            let test = self.subquery_test(&scope, level);
            conditions.push(if self.random.chance(20) {
                format!("({test} OR {})", scope.condition(self.random))
            } else {
                test
            });
        }
        if !conditions.is_empty() {
            clauses += &format!(" WHERE {}", conditions.join(" AND "));
        }
        (format!("FROM {clauses}"), scope)
    }

    fn subquery_test(&mut self, scope: &Scope, level: Level<'_>) -> String {
        let (column, kind) = self.random.pick(&scope.0);
        let not = self.random.pick(&["", "NOT "]);
        let operator = comparison(self.random);
        let outer = self.random.chance(50).then_some(scope);
        let inner = Level { depth: level.depth - 1, outer };
        match self.random.below(8) {
            0..3 => {
                let correlated = Level { outer: Some(scope), ..inner };
                format!("{not}EXISTS ({})", self.query(&[kind], correlated))
            }
            3..5 => format!("{column} {not}IN ({})", self.query(&[kind], inner)),
            5 => {
                let quantifier = self.random.pick(&["ANY", "ALL"]);
                format!("{column} {operator} {quantifier} ({})", self.query(&[kind], inner))
            }
            _ => format!("{column} {operator} {}", self.scalar_subquery(kind, scope, level)),
        }
    }

    /// Returns a subquery that has at most one row.
    fn scalar_subquery(&mut self, kind: Kind, scope: &Scope, level: Level<'_>) -> String {
        let inner = Level { depth: level.depth - 1, outer: Some(scope) };
        if self.random.chance(75) {
            return format!("({})", self.aggregate(&[kind], 0, inner));
        }
        let direction = self.random.pick(&["ASC", "DESC"]);
        format!("({} ORDER BY 1 {direction} LIMIT 1)", self.select(&[kind], inner))
    }

    fn joined(&mut self, level: Level<'_>) -> (String, Scope) {
        let (mut sql, mut scope) = self.relation(level);
        while self.branches(level, 40) {
            let (clause, right) = match self.random.below(12) {
                0 => self.lateral(&scope, level),
                1 => self.unnest(&scope),
                _ => self.join(&scope, level),
            };
            sql += &clause;
            scope.0.extend(right.0);
        }
        (sql, scope)
    }

    fn join(&mut self, left: &Scope, level: Level<'_>) -> (String, Scope) {
        let (sql, right) = self.relation(level);
        if self.random.chance(4) {
            return (format!(" CROSS JOIN {sql}"), right);
        }
        let kind = self.random.pick(&["INNER", "INNER", "LEFT", "LEFT", "RIGHT", "FULL"]);
        let operator = match self.random.below(12) {
            // PostgreSQL needs an equality for a full join.
            _ if kind == "FULL" => "=",
            0 => "IS NOT DISTINCT FROM",
            1 => comparison(self.random),
            _ => "=",
        };
        let mut condition = left.link(&right, operator, self.random);
        match self.random.below(10) {
            0 | 1 => {
                let operator = comparison(self.random);
                condition += &format!(" AND {}", left.link(&right, operator, self.random));
            }
            2 => condition += &format!(" AND {}", left.condition(self.random)),
            3 => condition += &format!(" AND {}", right.condition(self.random)),
            _ => {}
        }
        (format!(" {kind} JOIN {sql} ON {condition}"), right)
    }

    fn lateral(&mut self, left: &Scope, level: Level<'_>) -> (String, Scope) {
        let kinds = self.kinds();
        let (sql, right) = self.derived(&kinds, Level { depth: level.depth, outer: Some(left) });
        let kind = self.random.pick(&["INNER", "LEFT"]);
        (format!(" {kind} JOIN LATERAL {sql} ON true"), right)
    }

    fn unnest(&mut self, left: &Scope) -> (String, Scope) {
        let alias = self.alias();
        let elements = [(); 2].map(|()| left.value(Kind::Integer, self.random)).join(", ");
        let sql = format!(" CROSS JOIN LATERAL unnest(ARRAY[{elements}]) AS {alias} (c0)");
        (sql, Scope::derived(&alias, &[Kind::Integer]))
    }

    fn relation(&mut self, level: Level<'_>) -> (String, Scope) {
        // Most correlations are in the subquery's own `WHERE` clause.
        let outer = level.outer.filter(|_| self.random.chance(20));
        let nested = Level { depth: level.depth, outer };
        match self.random.below(10) {
            0..3 if level.depth > 0 => {
                let kinds = self.kinds();
                self.derived(&kinds, nested)
            }
            3 | 4 if level.depth > 0 => self.windowed(nested),
            _ => self.stored(),
        }
    }

    fn stored(&mut self) -> (String, Scope) {
        let alias = self.alias();
        if !self.inputs.is_empty() && self.random.chance(60) {
            let InputView { name, kinds, .. } = self.random.pick(&self.inputs);
            return (format!("{name} AS {alias}"), Scope::derived(&alias, &kinds));
        }
        let names = if self.random.chance(65) { TABLES } else { SOURCES };
        let columns = COLUMNS.map(|(name, kind)| (format!("{alias}.{name}"), kind));
        (format!("{} AS {alias}", self.random.pick(&names)), Scope(columns.into()))
    }

    fn derived(&mut self, kinds: &[Kind], level: Level<'_>) -> (String, Scope) {
        let query = self.query(kinds, level.deeper());
        let alias = self.alias();
        (format!("({query}) AS {alias}"), Scope::derived(&alias, kinds))
    }

    /// Returns a relation with the result of one window function. With two, the results of
    /// identical rows could be paired in several ways.
    fn windowed(&mut self, level: Level<'_>) -> (String, Scope) {
        let (input, scope) = self.relation(level.deeper());
        let is_top_n = self.random.chance(35);
        let kind = if is_top_n { Kind::Integer } else { any_kind(self.random) };
        let call = if is_top_n {
            scope.ranking(self.random)
        } else {
            scope.window_call(kind, self.random)
        };
        // Few other columns remain, so that the enclosing query is likely to read the result.
        let mut columns =
            vec![(scope.value(Kind::Integer, self.random), Kind::Integer), (call, kind)];
        columns.extend(scope.subset(1, self.random).0);
        let (outputs, kinds): (Vec<_>, Vec<_>) = columns.into_iter().unzip();

        let alias = self.alias();
        let outputs = select_list(&outputs);
        let mut sql = format!("(SELECT {outputs} FROM {input}{WINDOW_END}) AS {alias}");
        if is_top_n {
            let bound = self.random.pick(&["= 1", "<= 1", "<= 2", "< 4", "= 2", "BETWEEN 2 AND 3"]);
            sql = format!("(SELECT * FROM {sql} WHERE c1 {bound}) AS {alias}");
        }
        (sql, Scope::derived(&alias, &kinds))
    }
}

fn select_list(outputs: &[String]) -> String {
    let items = outputs.iter().enumerate().map(|(index, output)| format!("{output} AS c{index}"));
    items.collect::<Vec<_>>().join(", ")
}
