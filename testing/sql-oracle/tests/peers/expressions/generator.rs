//! Expands the productions of the grammar, guided by types.

use sql_expr::Param;
use sql_types::{Type, float};

use super::cases::{CaseId, Cases, evaluate};
use super::grammar::{Grammar, Piece, Production};
use super::values::{any_type, related_type, scalar_type, type_name};
use crate::Random;
use crate::postgres::VERSION;

/// The levels of productions below the top one.
const MAX_DEPTH: usize = 2;
/// The number of literals that are tried before an operand becomes null.
const MAX_ATTEMPTS: usize = 5;
/// The share of productions whose operands are mostly untyped literals. They test type resolution.
const UNTYPED_CALL_PERCENT: usize = 4;

/// SQL text, and the case that checks it alone. A null or an untyped literal has none.
type Operand = (String, Option<CaseId>);

#[derive(Debug)]
pub(super) struct Generator<'a> {
    grammar: &'a Grammar,
    cases: &'a mut Cases,
    random: Random,
    seed: u64,
}

impl<'a> Generator<'a> {
    /// Adds an expression and its subexpressions to the cases of one time zone. Consecutive seeds
    /// start from consecutive productions, so that a run covers all of them.
    pub(super) fn run(grammar: &'a Grammar, zones: &'a mut [Cases], seed: u64) {
        let mut random = Random::new(seed);
        let zone = random.below(zones.len());
        let production = &grammar.productions[(seed % grammar.productions.len() as u64) as usize];
        let mut generator = Self { grammar, cases: &mut zones[zone], random, seed };
        generator.expand(production, None, MAX_DEPTH);
    }

    fn expand(
        &mut self,
        production: &Production,
        ty: Option<&Type>,
        depth: usize,
    ) -> (String, CaseId) {
        let element = self.element_type(production, ty);
        let untyped_percent = if self.random.chance(UNTYPED_CALL_PERCENT) { 75 } else { 0 };
        let mut sql = String::new();
        let mut operands = Vec::new();
        let mut texts = Vec::new();
        for piece in &production.pieces {
            match piece {
                Piece::Text(text) => sql += text,
                Piece::Literal(pool) => {
                    let literal = self.grammar.pools.pick(pool, &mut self.random);
                    sql += literal.unwrap_or_else(|| panic!("values.txt lacks the pool {pool}"));
                }
                Piece::Operand(param) => {
                    let ty = self.operand_type(param, &element);
                    let (text, id) = if self.random.chance(untyped_percent) {
                        self.untyped(&ty)
                    } else {
                        self.operand(&ty, depth)
                    };
                    sql += &text;
                    operands.extend(id);
                    texts.push(text);
                }
            }
        }
        if production.label == "width_bucket" && overflows_in_postgresql(&texts) {
            return self.expand(production, ty, depth);
        }
        let id = self.cases.add(&sql, &production.label, operands, self.seed);
        (sql, id)
    }

    /// Chooses the type that the polymorphic parameters share, so that the result has type `ty`.
    fn element_type(&mut self, production: &Production, ty: Option<&Type>) -> Type {
        let required = match production.returns {
            Some(Param::AnyElement | Param::AnyNonArray | Param::AnyCompatible) => ty,
            Some(Param::AnyArray | Param::AnyCompatibleArray) => ty.and_then(Type::element),
            Some(Param::Exact(_) | Param::Any) | None => None,
        };
        match required {
            Some(required) => required.clone(),
            None if production.accepts_array_element() => any_type(&mut self.random),
            None => scalar_type(&mut self.random),
        }
    }

    /// Usually returns the type of the parameter, sometimes a related one, and rarely any other.
    fn operand_type(&mut self, param: &Param, element: &Type) -> Type {
        let (ty, related_percent) = match param {
            Param::Exact(ty) => (ty.clone(), 8),
            Param::Any => return any_type(&mut self.random),
            Param::AnyElement | Param::AnyNonArray => (element.clone(), 4),
            Param::AnyArray => (element.clone().array(), 4),
            Param::AnyCompatible => (element.clone(), 35),
            Param::AnyCompatibleArray => (element.clone().array(), 25),
        };
        if self.random.chance(2) {
            any_type(&mut self.random)
        } else if self.random.chance(related_percent) {
            related_type(&ty, &mut self.random)
        } else {
            ty
        }
    }

    fn operand(&mut self, ty: &Type, depth: usize) -> Operand {
        let name = type_name(ty);
        let null = (format!("NULL::{name}"), None);
        match self.random.below(100) {
            0 => return ("NULL".to_owned(), None),
            1..5 => return null,
            5..12 => return self.untyped(ty),
            12..42 if depth > 0 => {
                let productions = self.grammar.productions.iter();
                let candidates: Vec<_> = productions.filter(|it| it.can_return(ty)).collect();
                let production = self.random.pick(&candidates);
                let (sql, id) = self.expand(production, Some(ty), depth - 1);
                if self.cases.can_be_operand(id) {
                    return (format!("({sql})"), Some(id));
                }
            }
            _ => {}
        }
        for _ in 0..MAX_ATTEMPTS {
            let sql = self.constant(ty, &name);
            let id = self.cases.add(&sql, &format!("literal of {name}"), Vec::new(), self.seed);
            if self.cases.can_be_operand(id) {
                return (sql, Some(id));
            }
        }
        null
    }

    fn untyped(&mut self, ty: &Type) -> Operand {
        let literal = self.grammar.pools.pick(&type_name(ty), &mut self.random);
        (literal.unwrap_or("'{}'").to_owned(), None)
    }

    fn constant(&mut self, ty: &Type, name: &str) -> String {
        let pools = &self.grammar.pools;
        if let Some(literal) = pools.pick(name, &mut self.random) {
            return match literal.trim_matches('\'').parse::<i32>() {
                Ok(number) if *ty == Type::Int4 => format!("({number})"),
                _ => format!("{literal}::{name}"),
            };
        }
        let element = name.trim_end_matches("[]");
        let mut elements = Vec::new();
        for _ in 0..self.random.below(4) {
            let literal = pools.pick(element, &mut self.random);
            elements.push(literal.filter(|_| self.random.chance(85)).unwrap_or("NULL"));
        }
        format!("ARRAY[{}]::{name}", elements.join(", "))
    }
}

/// Returns whether `width_bucket` with these arguments overflows `count * (value - start)`. Before
/// version 16, PostgreSQL converts that infinity to the bucket -2147483648.
fn overflows_in_postgresql(args: &[String]) -> bool {
    let [value, start, end, count] = args else { return false };
    let product = format!(
        "SELECT CASE WHEN n > 0 AND v BETWEEN SYMMETRIC a AND b AND v <> b THEN n * (v - a) END
         FROM (VALUES ({value}::float8, {start}::float8, {end}::float8, {count}::int4)) t (v, a, b, n)"
    );
    VERSION < "16"
        && evaluate(&product).is_err_and(|error| error.message() == float::overflow().message())
}

#[test]
fn avoids_only_the_buckets_that_overflow() {
    for (args, overflows) in [
        (["1e308", "0", "1.7e308", "10"], true),
        (["1", "1.7e308", "0", "10"], true),
        (["1", "0", "1.7e308", "10"], false),
        (["1.7e308", "0", "1", "10"], false),
        (["1e308", "0", "1.7e308", "1"], false),
    ] {
        assert_eq!(overflows_in_postgresql(&args.map(str::to_owned)), overflows, "{args:?}");
    }
}
