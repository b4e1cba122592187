//! The visitor methods of release 0.2. Their bounds name every operation, so they cannot cover later
//! ones without breaking existing visitors.

use super::{Operation, TypeVisitor, Visitor};

macro_rules! visitor_methods {
    ($($name:literal => $operation:ident,)*) => {
        impl Operation {
            /// Calls `visitor` with the concrete operation.
            ///
            /// # Panics
            /// If the operation was added after release 0.2.
            #[deprecated(since = "0.3.0", note = "match on the operation instead")]
            pub fn accept<V, R>(&self, visitor: V) -> R
            where
                $(V: Visitor<super::$operation, R>,)*
            {
                match self {
                    $(Operation::$operation(operation) => visitor.visit(operation),)*
                    newer => panic!("`Operation::accept` does not support `{}`", newer.name()),
                }
            }

            /// Calls `visitor` once for each type of operation in release 0.2.
            #[deprecated(since = "0.3.0", note = "use `Operation::NAMES` or the schema of `Step`")]
            pub fn visit_types<V>(visitor: &mut V)
            where
                $(V: TypeVisitor<super::$operation>,)*
            {
                $(TypeVisitor::<super::$operation>::visit(visitor, $name);)*
            }
        }
    };
}

visitor_methods! {
    "mapValues" => MapValues,
    "map" => Map,
    "selectKey" => SelectKey,
    "flatMapValues" => FlatMapValues,
    "flatMap" => FlatMap,
    "filter" => Filter,
    "filterNot" => FilterNot,
    "groupBy" => GroupBy,
    "groupByKey" => GroupByKey,
    "windowedBy" => WindowedBy,
    "count" => Count,
    "aggregate" => Aggregate,
    "reduce" => Reduce,
    "cogroup" => Cogroup,
    "suppress" => Suppress,
    "join" => Join,
    "leftJoin" => LeftJoin,
    "outerJoin" => OuterJoin,
    "toStream" => ToStream,
    "toTable" => ToTable,
    "merge" => Merge,
    "split" => Split,
    "repartition" => Repartition,
    "peek" => Peek,
    "foreach" => Foreach,
    "print" => Print,
    "deduplicate" => Deduplicate,
    "topN" => TopN,
    "timer" => Timer,
}
