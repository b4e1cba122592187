//! A planned app, and the mapping between its dataflow and the runtime's steps.

use sql::Relation;
use sql::relation::{Definition, Source};
use sql_incremental::{Dataflow, ExchangeId, Fragment, Parallelism, SinkId, SourceId};
use sql_types::{Error, Result};
use streams::batch::StepId;

use crate::codec::{Schemas, SinkEncoder, SourceDecoder};

/// The part that a step has in the runtime's view of a dataflow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Source(SourceId),
    Receiver(ExchangeId),
    Operator,
    Sender(ExchangeId),
    Sink(SinkId),
}

#[derive(Debug)]
pub(crate) struct App {
    pub dataflow: Dataflow,
    /// One per node, followed by a receiver for each exchange that has no writer and so no nodes.
    pub roles: Vec<Role>,
    /// The subtopology of each fragment.
    pub subtopologies: Vec<usize>,
    /// One per source. Each task has clones of these.
    pub decoders: Vec<SourceDecoder>,
    /// One per sink.
    pub encoders: Vec<SinkEncoder>,
}

impl App {
    /// Creates the codecs, which rejects the formats and options that they do not support.
    pub(crate) fn new(dataflow: Dataflow, schemas: &Schemas) -> Result<Self> {
        let zone = &dataflow.zone;
        let decoders = dataflow.sources.iter().map(|it| SourceDecoder::new(it, zone, schemas));
        let encoders = dataflow.sinks.iter().map(|it| SinkEncoder::new(it, zone, schemas));
        let decoders = decoders.collect::<Result<_>>()?;
        let encoders = encoders.collect::<Result<_>>()?;
        let roles = roles(&dataflow)?;
        let subtopologies = subtopologies(&dataflow)?;
        Ok(Self { dataflow, roles, subtopologies, decoders, encoders })
    }

    /// Returns the step that has a role other than [`Role::Operator`].
    pub(crate) fn step(&self, role: Role) -> Result<StepId> {
        let index = self.roles.iter().position(|other| *other == role);
        index.map(StepId).ok_or_else(|| Error::internal("the dataflow lacks a step"))
    }

    /// Returns the exchange that a step reads.
    pub(crate) fn exchange(&self, receiver: StepId) -> Result<ExchangeId> {
        match self.roles.get(receiver.0) {
            Some(Role::Receiver(exchange)) => Ok(*exchange),
            _ => Err(Error::internal("the step does not read an exchange")),
        }
    }
}

/// Returns the definition of a relation that a topic provides.
pub(crate) fn source_of(relation: &Relation) -> Result<&Source> {
    match &relation.definition {
        Definition::Source(source) => Ok(source),
        Definition::View(_) => Err(Error::internal("a view is planned as a source")),
    }
}

/// A fragment lists its exchanges and its sinks in the order of their nodes.
fn roles(dataflow: &Dataflow) -> Result<Vec<Role>> {
    let mut roles = vec![Role::Operator; dataflow.nodes.len()];
    for Fragment { parallelism, nodes, inputs, outputs, sinks, .. } in &dataflow.fragments {
        let mut source = match parallelism {
            Parallelism::Source(source) => Some(*source),
            Parallelism::Partitioned | Parallelism::Single => None,
        };
        let mut inputs = inputs.iter().copied();
        let mut outputs = outputs.iter().copied();
        let mut sinks = sinks.iter().copied();
        for node in nodes {
            let role = match dataflow.nodes[node.0].title {
                "Source" => source.take().map(Role::Source),
                "Receive" => inputs.next().map(Role::Receiver),
                "Send" => outputs.next().map(Role::Sender),
                "Sink" => sinks.next().map(Role::Sink),
                _ => Some(Role::Operator),
            };
            roles[node.0] = role.ok_or_else(|| Error::internal("a node has no topic"))?;
        }
        if source.is_some() || outputs.next().is_some() || sinks.next().is_some() {
            return Err(Error::internal("a topic has no node"));
        }
        roles.extend(inputs.map(Role::Receiver));
    }
    Ok(roles)
}

/// A partition belongs to one task, so all fragments that read its topic run there.
fn subtopologies(dataflow: &Dataflow) -> Result<Vec<usize>> {
    // The topic of each subtopology so far.
    let mut topics: Vec<Option<&str>> = Vec::new();
    let mut subtopologies = Vec::new();
    for fragment in &dataflow.fragments {
        let topic = match fragment.parallelism {
            Parallelism::Source(source) => {
                Some(source_of(&dataflow.sources[source.0].relation)?.topic.name.as_str())
            }
            Parallelism::Partitioned | Parallelism::Single => None,
        };
        let shared = topics.iter().position(|other| other.is_some() && *other == topic);
        subtopologies.push(shared.unwrap_or(topics.len()));
        if shared.is_none() {
            topics.push(topic);
        }
    }
    Ok(subtopologies)
}
