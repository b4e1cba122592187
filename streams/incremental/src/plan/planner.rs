//! Builds a dataflow: adds operators, inserts exchanges and names state.

use std::collections::{HashMap, HashSet};
use std::mem;
use std::sync::Arc;

use sql::plan::{self as logical, WindowShape};
use sql::{Plan, Relation};
use sql_expr::Volatility;
use sql_types::{Error, Result, SqlState, Zone};
use xxhash_rust::xxh3::xxh3_64;

use super::fingerprint::Fingerprints;
use super::{
    Dataflow, Distribution, Exchange, ExchangeId, Factory, Fragment, FragmentId, Node, NodeId,
    NodeKind, Options, Parallelism, Properties, Retention, Sink, SinkId, Source, SourceId, Store,
    Stream, names,
};
use crate::StoreId;
use crate::exchange::Routing;
use crate::operator::Operator;
use crate::operators::source::Sources;
use crate::operators::{
    aggregate, expand, join, map, now_filter, over, session, source, time_window, top_n, union,
    values,
};

/// Each store and each exchange is a topic, and each node has buffers in every task.
const MAX_NODES: usize = 10_000;
/// Leaves room for the app's id, a role and a suffix in a topic name.
const MAX_OWNER_CHARS: usize = 64;

/// The description of an operator.
#[derive(Debug)]
pub(crate) struct Step {
    /// Such as `Aggregate`.
    pub title: &'static str,
    /// The parameters, for `EXPLAIN`.
    pub details: String,
    pub store: Option<StoreId>,
    /// The properties of the output.
    pub properties: Properties,
}

#[derive(Debug)]
pub(crate) struct Planner {
    dataflow: Dataflow,
    fingerprints: Fingerprints,
    pub(super) views: HashMap<String, Stream>,
    pub sources: Sources,
    options: Options,
    scope: Scope,
    /// The names in use, each with the kind of its object.
    names: HashSet<(&'static str, String)>,
    /// The fragment of constant rows. With a single task, it has all views.
    main: Option<FragmentId>,
}

/// The relation or the sink that is being planned.
#[derive(Debug, Default)]
struct Scope {
    /// The start of names.
    owner: String,
    emits_on_close: bool,
    /// The subplans so far, by fingerprint. They are shared only within a view, so that the names of
    /// its state do not depend on other views.
    streams: HashMap<u128, Stream>,
}

impl Planner {
    pub(super) fn new(zone: Zone, options: Options, sources: Sources) -> Self {
        Self {
            fingerprints: Fingerprints::new(&zone, options),
            dataflow: Dataflow {
                zone,
                nodes: Vec::new(),
                fragments: Vec::new(),
                sources: Vec::new(),
                exchanges: Vec::new(),
                stores: Vec::new(),
                sinks: Vec::new(),
            },
            views: HashMap::new(),
            sources,
            options,
            scope: Scope::default(),
            names: HashSet::new(),
            main: None,
        }
    }

    pub(crate) fn zone(&self) -> &Zone {
        &self.dataflow.zone
    }

    /// Returns whether the view has `EMIT ON WINDOW CLOSE`.
    ///
    /// An operator whose results a watermark makes final should then emit only those. It may also
    /// ignore this, because the planner holds back the view's changes until they are final.
    pub(crate) fn emits_on_close(&self) -> bool {
        self.scope.emits_on_close
    }

    /// Plans a subplan. An error without a location gets that of `plan`.
    pub(crate) fn plan(&mut self, plan: &Plan) -> Result<Stream> {
        let fingerprint = self.fingerprints.plan(plan);
        let mut stream = match self.scope.streams.get(&fingerprint) {
            Some(stream) => stream.clone(),
            None => self.plan_node(plan).map_err(|error| error.at(plan.location))?,
        };
        if stream.columns.len() != plan.columns.len() {
            return Err(Error::internal("an operator has the wrong number of columns"));
        }
        stream.properties.columns.clone_from(&plan.columns);
        self.scope.streams.insert(fingerprint, stream.clone());
        Ok(stream)
    }

    fn plan_node(&mut self, plan: &Plan) -> Result<Stream> {
        if self.dataflow.nodes.len() > MAX_NODES {
            let message = format!("the app has more than {MAX_NODES} operators");
            let error = Error::new(SqlState::StatementTooComplex, message);
            return Err(error.with_hint("split it into several apps"));
        }
        match &plan.node {
            logical::Node::Scan { relation, columns } => {
                let Some(view) = self.views.get(&relation.name).cloned() else {
                    return source::plan(self, relation, columns);
                };
                Ok(map::select(self, &view, columns))
            }
            logical::Node::Values(rows) => values::plan(self, plan, rows),
            logical::Node::Filter { input, condition }
                if condition.volatility() == Volatility::Clock =>
            {
                now_filter::plan(self, plan, input, condition)
            }
            logical::Node::Filter { .. } | logical::Node::Project { .. } => map::plan(self, plan),
            logical::Node::Expand(node) => expand::plan(self, plan, node),
            logical::Node::Aggregate(node) => aggregate::plan(self, plan, node),
            logical::Node::Join(node) => join::plan(self, plan, node),
            logical::Node::Union(inputs) => union::plan(self, plan, inputs),
            logical::Node::TopN(node) => top_n::plan(self, plan, node),
            logical::Node::Over(node) => over::plan(self, plan, node),
            logical::Node::TimeWindow(node) => match node.shape {
                WindowShape::Fixed { .. } => time_window::plan(self, plan, node),
                WindowShape::Session { .. } => session::plan(self, plan, node),
            },
            // A view has no order, as in PostgreSQL.
            logical::Node::Sort { input, .. } => self.plan(input),
            logical::Node::Recursive(_)
            | logical::Node::WorkTable { .. }
            | logical::Node::Limit { .. }
            | logical::Node::Materialize { .. } => {
                Err(Error::internal("a view has an operator of ad-hoc queries"))
            }
        }
    }

    /// Returns the fingerprint of whatever has `role` in `plan`.
    pub(crate) fn fingerprint(&mut self, plan: &Plan, role: &str) -> u128 {
        self.fingerprints.state(plan, role, self.scope.emits_on_close)
    }

    /// Declares a store of the operator that implements `plan`.
    ///
    /// `role` is a few lowercase words with hyphens, such as `top-n`. It is part of the name and of
    /// the fingerprint, so different formats for the same plan need different roles.
    pub(crate) fn store(&mut self, plan: &Plan, role: &str, retention: Retention) -> StoreId {
        let name = self.name("store", role);
        let fingerprint = self.fingerprint(plan, role);
        self.dataflow.stores.push(Store { name, fingerprint, retention });
        StoreId(self.dataflow.stores.len() - 1)
    }

    /// Adds an operator, which `create` makes for each task. Its inputs must be in one fragment,
    /// which [`Self::copartition`] ensures. Without inputs, it runs in a single task.
    pub(crate) fn add(
        &mut self,
        inputs: &[&Stream],
        step: Step,
        create: impl Fn() -> Box<dyn Operator> + Send + Sync + 'static,
    ) -> Stream {
        let fragment = inputs.first().map_or_else(|| self.main(), |input| input.fragment);
        self.add_node(fragment, inputs, step, NodeKind::Operator(Factory(Box::new(create))))
    }

    /// Brings rows that are equal in `keys` into one task, by an exchange if necessary. Without keys,
    /// that applies to all rows. `plan` and `role` identify the exchange, as in [`Self::store`].
    pub(crate) fn partition(
        &mut self,
        plan: &Plan,
        role: &str,
        input: Stream,
        keys: &[usize],
    ) -> Stream {
        if input.is_partitioned_by(keys) {
            return input;
        }
        let routing = if self.options.is_single_task { Routing::Single } else { Routing::by(keys) };
        let reader = self.reader(&routing);
        self.exchange(plan, role, &input, routing, reader)
    }

    /// Brings left and right rows that are equal in the `keys`, which are pairs of a left and a right
    /// column of one type, into one task. The results are in one fragment.
    pub(crate) fn copartition(
        &mut self,
        plan: &Plan,
        left: Stream,
        right: Stream,
        keys: &[(usize, usize)],
    ) -> (Stream, Stream) {
        let are_single = [&left, &right].iter().all(|it| it.distribution == Distribution::Single);
        // A side that is already partitioned by some of the keys can stay where it is.
        let keys = if are_single {
            Vec::new()
        } else {
            let by_left = pairs_of(&left, keys, |pair| pair.0);
            by_left.or_else(|| pairs_of(&right, keys, |pair| pair.1)).unwrap_or(keys.to_vec())
        };
        let (left_keys, right_keys): (Vec<_>, Vec<_>) = keys.into_iter().unzip();
        let left_routing = Routing::by(&left_keys);
        let right_routing = Routing::by(&right_keys);
        let reader = self.common_reader(&[(&left, &left_routing), (&right, &right_routing)]);
        let left = self.move_to(plan, "join-left", left, left_routing, reader);
        let right = self.move_to(plan, "join-right", right, right_routing, reader);
        (left, right)
    }

    /// Brings streams into one fragment, in any of its tasks.
    pub(crate) fn gather(&mut self, plan: &Plan, inputs: Vec<Stream>) -> Vec<Stream> {
        if inputs.windows(2).all(|pair| pair[0].fragment == pair[1].fragment) {
            return inputs;
        }
        let are_single = inputs.iter().all(|input| input.distribution == Distribution::Single);
        let routing = if are_single { Routing::Single } else { Routing::Forward };
        let routed: Vec<_> = inputs.iter().map(|input| (input, &routing)).collect();
        let reader = self.common_reader(&routed);
        let numbered = inputs.into_iter().enumerate();
        numbered
            .map(|(index, input)| {
                self.move_to(plan, &format!("union-{}", index + 1), input, routing.clone(), reader)
            })
            .collect()
    }

    /// Sends a source's stream to the only task, if there is only one.
    pub(crate) fn leave_source(&mut self, plan: &Plan, role: &str, input: Stream) -> Stream {
        if self.options.is_single_task { self.partition(plan, role, input, &[]) } else { input }
    }

    /// Runs `plan` with names that start with `owner`.
    pub(crate) fn scoped<T>(
        &mut self,
        owner: &str,
        emits_on_close: bool,
        plan: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let scope = Scope { owner: topic_safe(owner), emits_on_close, streams: HashMap::new() };
        let outer = mem::replace(&mut self.scope, scope);
        let result = plan(self);
        self.scope = outer;
        result
    }

    /// Adds a fragment that reads these columns of a source.
    pub(crate) fn add_source(
        &mut self,
        relation: &Arc<Relation>,
        columns: Vec<usize>,
        step: Step,
    ) -> Stream {
        let id = SourceId(self.dataflow.sources.len());
        let fragment = self.add_fragment(Parallelism::Source(id));
        self.dataflow.sources.push(Source { relation: relation.clone(), columns, fragment });
        self.add_node(fragment, &[], step, NodeKind::Source(id))
    }

    pub(crate) fn add_sink(&mut self, input: &Stream, sink: Sink) {
        let id = SinkId(self.dataflow.sinks.len());
        let mode = if sink.is_append_only { "append" } else { "upsert" };
        let key = sink.key.as_ref().map(|key| format!(" by ({})", names(&sink.columns, key)));
        let details = format!("{}, {mode}{}", sink.definition.topic.name, key.unwrap_or_default());
        self.dataflow.sinks.push(sink);
        self.dataflow.fragments[input.fragment.0].sinks.push(id);
        let properties = Properties::new(&[], Distribution::Any);
        let step = Step { title: "Sink", details, store: None, properties };
        self.add_node(input.fragment, &[input], step, NodeKind::Sink(id));
    }

    pub(super) fn finish(mut self) -> Dataflow {
        if let Some(reader) = self.main
            && self.dataflow.fragments[reader.0].inputs.is_empty()
        {
            self.add_exchange(Exchange {
                name: "constants".to_owned(),
                fingerprint: 0,
                writer: None,
                reader,
                has_watermarks: false,
                has_versions: false,
                routing: Routing::Single,
            });
        }
        self.dataflow
    }

    fn add_node(
        &mut self,
        fragment: FragmentId,
        inputs: &[&Stream],
        step: Step,
        kind: NodeKind,
    ) -> Stream {
        let Step { title, details, store, mut properties } = step;
        let mut is_bounded = !matches!(kind, NodeKind::Source(_))
            && inputs.iter().all(|input| self.dataflow.nodes[input.node.0].is_bounded);
        if let Some(store) = store {
            let retention = &mut self.dataflow.stores[store.0].retention;
            if is_bounded && *retention == Retention::Unbounded {
                *retention = Retention::Input;
            }
            is_bounded |= *retention == Retention::Clock;
        }
        let id = NodeId(self.dataflow.nodes.len());
        let members = &mut self.dataflow.fragments[fragment.0];
        members.nodes.push(id);
        members.stores.extend(store);
        if members.parallelism == Parallelism::Single {
            properties.distribution = Distribution::Single;
        }
        let name = self.name("node", &title.to_lowercase().replace(' ', "-"));
        self.dataflow.nodes.push(Node {
            name,
            title,
            details,
            fragment,
            inputs: inputs.iter().map(|input| input.node).collect(),
            columns: properties.columns.clone(),
            stores: store.into_iter().collect(),
            watermarks: properties.watermarks.clone(),
            has_versions: properties.has_versions,
            is_bounded,
            kind,
        });
        Stream { node: id, fragment, properties }
    }

    fn add_fragment(&mut self, parallelism: Parallelism) -> FragmentId {
        self.dataflow.fragments.push(Fragment {
            parallelism,
            nodes: Vec::new(),
            inputs: Vec::new(),
            outputs: Vec::new(),
            stores: Vec::new(),
            sinks: Vec::new(),
        });
        FragmentId(self.dataflow.fragments.len() - 1)
    }

    fn add_exchange(&mut self, exchange: Exchange) -> ExchangeId {
        let id = ExchangeId(self.dataflow.exchanges.len());
        if let Some(writer) = exchange.writer {
            self.dataflow.fragments[writer.0].outputs.push(id);
        }
        self.dataflow.fragments[exchange.reader.0].inputs.push(id);
        self.dataflow.exchanges.push(exchange);
        id
    }

    fn main(&mut self) -> FragmentId {
        let main = self.main.unwrap_or_else(|| self.add_fragment(Parallelism::Single));
        *self.main.insert(main)
    }

    /// Returns a fragment for the rows of a new exchange.
    fn reader(&mut self, routing: &Routing) -> FragmentId {
        match routing {
            Routing::Single if self.options.is_single_task => self.main(),
            Routing::Single => self.add_fragment(Parallelism::Single),
            Routing::Hash(_) | Routing::Forward => self.add_fragment(Parallelism::Partitioned),
        }
    }

    /// Returns the fragment of one of the inputs, if the others can be sent to it without a cycle,
    /// or else a new one.
    fn common_reader(&mut self, inputs: &[(&Stream, &Routing)]) -> FragmentId {
        let accepts_all = |fragment: &FragmentId| {
            let downstream = self.downstream(*fragment);
            inputs.iter().all(|(input, routing)| match input.fragment == *fragment {
                true => self.is_routed(input, routing),
                false => !downstream.contains(&input.fragment),
            })
        };
        let existing = inputs.iter().map(|(input, _)| input.fragment).find(accepts_all);
        existing.unwrap_or_else(|| self.reader(inputs.first().map_or(&Routing::Single, |it| it.1)))
    }

    /// Returns whether an exchange with this routing could have produced the stream.
    fn is_routed(&self, stream: &Stream, routing: &Routing) -> bool {
        let parallelism = self.dataflow.fragments[stream.fragment.0].parallelism;
        match routing {
            Routing::Single => parallelism == Parallelism::Single,
            Routing::Forward => parallelism == Parallelism::Partitioned,
            Routing::Hash(keys) => stream.distribution == Distribution::Hash(keys.clone()),
        }
    }

    /// Returns the fragments that receive rows of `start`, directly or not.
    fn downstream(&self, start: FragmentId) -> HashSet<FragmentId> {
        let mut found = HashSet::new();
        let mut pending = vec![start];
        while let Some(fragment) = pending.pop() {
            let outputs = &self.dataflow.fragments[fragment.0].outputs;
            let readers = outputs.iter().map(|id| self.dataflow.exchanges[id.0].reader);
            pending.extend(readers.filter(|reader| found.insert(*reader)));
        }
        found
    }

    fn move_to(
        &mut self,
        plan: &Plan,
        role: &str,
        input: Stream,
        routing: Routing,
        reader: FragmentId,
    ) -> Stream {
        if input.fragment == reader {
            return input;
        }
        self.exchange(plan, role, &input, routing, reader)
    }

    fn exchange(
        &mut self,
        plan: &Plan,
        role: &str,
        input: &Stream,
        routing: Routing,
        reader: FragmentId,
    ) -> Stream {
        let (distribution, target) = match &routing {
            Routing::Single => (Distribution::Single, "to one task".to_owned()),
            Routing::Forward => (Distribution::Any, "to any task".to_owned()),
            Routing::Hash(keys) => {
                (Distribution::Hash(keys.clone()), format!("by ({})", names(&input.columns, keys)))
            }
        };
        let name = self.name("exchange", role);
        let format = format!("{role} {routing} {:?}", input.watermarks);
        let has_watermarks = !input.watermarks.is_empty();
        let fingerprint = self.fingerprint(plan, &format);
        let writer = Some(input.fragment);
        let exchange = Exchange {
            name: name.clone(),
            fingerprint,
            writer,
            reader,
            has_watermarks,
            has_versions: input.has_versions,
            routing,
        };
        let id = self.add_exchange(exchange);

        let details = format!("{name}, {target}");
        let properties = Properties::new(&[], Distribution::Any);
        let step = Step { title: "Send", details, store: None, properties };
        let sender = self.add_node(input.fragment, &[input], step, NodeKind::Sender(id));

        let role = format!("{role}-watermarks");
        let store = has_watermarks.then(|| self.store(plan, &role, Retention::Constant));
        let properties = Properties { distribution, unique_key: None, ..input.properties.clone() };
        let step = Step { title: "Receive", details: name, store, properties };
        self.add_node(reader, &[&sender], step, NodeKind::Receiver(id))
    }

    /// Returns an unused name for an object of this kind. Repetitions of a role are numbered.
    fn name(&mut self, kind: &'static str, role: &str) -> String {
        let base = format!("{}-{role}", self.scope.owner);
        let mut name = base.clone();
        let mut number = 1;
        while !self.names.insert((kind, name.clone())) {
            number += 1;
            name = format!("{base}-{number}");
        }
        name
    }
}

/// Returns the pairs whose columns on one side are those that `stream` is hashed by, in that order.
fn pairs_of(
    stream: &Stream,
    pairs: &[(usize, usize)],
    side: fn(&(usize, usize)) -> usize,
) -> Option<Vec<(usize, usize)>> {
    let Distribution::Hash(columns) = &stream.distribution else { return None };
    columns.iter().map(|column| pairs.iter().copied().find(|pair| side(pair) == *column)).collect()
}

/// Returns a name that a topic name can contain. If that changes it, a hash keeps it distinct.
fn topic_safe(name: &str) -> String {
    let is_allowed = |c: &char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    let safe: String = name.chars().filter(is_allowed).take(MAX_OWNER_CHARS).collect();
    if safe == name { safe } else { format!("{safe}-{:08x}", xxh3_64(name.as_bytes()) >> 32) }
}
