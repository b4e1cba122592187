//! Step operations, one per file.
//!
//! Doc comments here appear in `kubectl explain` and on the reference page.

mod compat;
mod list;

mod aggregate;
mod cogroup;
mod count;
mod deduplicate;
mod filter;
mod filter_not;
mod flat_map;
mod flat_map_values;
mod foreach;
mod group_by;
mod group_by_key;
mod join;
mod lookup;
mod map;
mod map_values;
mod merge;
mod peek;
mod print;
mod reduce;
mod repartition;
mod select_key;
mod set_timestamp;
mod sort;
mod split;
mod summarize;
mod suppress;
mod timer;
mod to_stream;
mod to_table;
mod top_n;
mod windowed_by;

pub use list::{TypeVisitor, Visitor};

// In the order of the reference page.
list::operations! {
    "mapValues" => map_values::MapValues,
    "map" => map::Map,
    "selectKey" => select_key::SelectKey,
    "flatMapValues" => flat_map_values::FlatMapValues,
    "flatMap" => flat_map::FlatMap,
    "filter" => filter::Filter,
    "filterNot" => filter_not::FilterNot,
    "groupBy" => group_by::GroupBy,
    "groupByKey" => group_by_key::GroupByKey,
    "windowedBy" => windowed_by::WindowedBy,
    "count" => count::Count,
    "summarize" => summarize::Summarize,
    "aggregate" => aggregate::Aggregate,
    "reduce" => reduce::Reduce,
    "cogroup" => cogroup::Cogroup,
    "suppress" => suppress::Suppress,
    "join" => join::Join,
    "leftJoin" => join::LeftJoin,
    "outerJoin" => join::OuterJoin,
    "lookup" => lookup::Lookup,
    "toStream" => to_stream::ToStream,
    "toTable" => to_table::ToTable,
    "merge" => merge::Merge,
    "split" => split::Split,
    "repartition" => repartition::Repartition,
    "peek" => peek::Peek,
    "foreach" => foreach::Foreach,
    "print" => print::Print,
    "deduplicate" => deduplicate::Deduplicate,
    "topN" => top_n::TopN,
    "timer" => timer::Timer,
    "setTimestamp" => set_timestamp::SetTimestamp,
    "sort" => sort::Sort,
}
