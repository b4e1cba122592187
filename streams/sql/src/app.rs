//! A planned app, and the mapping between its dataflow and the runtime's steps.

use sql_codec::{Schemas, SinkEncoder, SourceDecoder};
use sql_incremental::{Dataflow, ExchangeId, Node, Parallelism, Role, Sink};
use sql_types::{Error, Result};
use streams::batch::StepId;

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
        let decoders = dataflow
            .sources
            .iter()
            .map(|it| SourceDecoder::new(&it.relation, &it.columns, zone, schemas));
        let encoders =
            dataflow.sinks.iter().map(|it| SinkEncoder::new(&codec_sink(it), zone, schemas));
        let decoders = decoders.collect::<Result<_>>()?;
        let encoders = encoders.collect::<Result<_>>()?;
        let roles = roles(&dataflow);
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

pub(crate) fn codec_sink(sink: &Sink) -> sql_codec::Sink {
    let Sink { definition, columns, key, is_append_only, .. } = sink.clone();
    sql_codec::Sink { definition, columns, key, is_append_only }
}

fn roles(dataflow: &Dataflow) -> Vec<Role> {
    let empty = dataflow.exchanges.iter().enumerate().filter(|(_, it)| it.writer.is_none());
    let receivers = empty.map(|(index, _)| Role::Receiver(ExchangeId(index)));
    dataflow.nodes.iter().map(Node::role).chain(receivers).collect()
}

/// A partition belongs to one task, so all fragments that read its topic run there.
fn subtopologies(dataflow: &Dataflow) -> Result<Vec<usize>> {
    // The topic of each subtopology so far.
    let mut topics: Vec<Option<&str>> = Vec::new();
    let mut subtopologies = Vec::new();
    for fragment in &dataflow.fragments {
        let topic = match fragment.parallelism {
            Parallelism::Source(source) => {
                Some(dataflow.sources[source.0].relation.topic_source()?.topic.name.as_str())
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
