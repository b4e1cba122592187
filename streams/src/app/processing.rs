//! The `processing` settings.

use crate::compiler::Compiler;
use crate::topology::{
    ErrorHandler, ErrorHandlers, GroupProtocol, Guarantee, InitialLoad, MAX_RECORD_BYTES, Topology,
};
use app_spec::{AppSpec, Processing};

fn is_read(compiler: &Compiler<'_>, topic: &str) -> bool {
    compiler.spec.input_topics().any(|(_, read)| read == topic)
        || compiler.topics.read.values().any(|(read, _)| read == topic)
}

pub(super) fn check(compiler: &mut Compiler<'_>, processing: &Processing) {
    if let Some(topic) = processing.dead_letter_topic.as_deref()
        && is_read(compiler, topic)
    {
        let message = format!("the app reads `{topic}`: dead letters need a separate topic");
        compiler.report("processing.deadLetterTopic", message);
    }
    if let Some(topic) = processing.late_record_topic.as_deref()
        && is_read(compiler, topic)
    {
        let message = format!("the app reads `{topic}`: late records need a separate topic");
        compiler.report("processing.lateRecordTopic", message);
    }
    let is_in_range =
        |bytes| usize::try_from(bytes).is_ok_and(|bytes| MAX_RECORD_BYTES.contains(&bytes));
    if !processing.max_record_bytes.is_none_or(is_in_range) {
        let min = MAX_RECORD_BYTES.start();
        let max = MAX_RECORD_BYTES.end();
        let message = format!("it must be between {min} and {max}");
        compiler.report("processing.maxRecordBytes", message);
    }
    if processing.max_task_idle_ms.is_some_and(|idle_ms| idle_ms < -1) {
        compiler.report("processing.maxTaskIdleMs", "it must be -1, which never waits, or more");
    }
    if processing.max_timestamp_ahead_ms.is_some_and(|ahead_ms| ahead_ms < 0) {
        compiler.report("processing.maxTimestampAheadMs", "it must be 0 or more");
    }
    if processing.initial_load_timeout_ms.is_some_and(|timeout_ms| timeout_ms < 0) {
        compiler.report("processing.initialLoadTimeoutMs", "it must be 0 or more");
    }
    if processing.idle_timeout_ms.is_some_and(|timeout_ms| timeout_ms < 0) {
        compiler.report("processing.idleTimeoutMs", "it must be 0 or more");
    }
    if processing.cache_max_bytes.is_some_and(|bytes| bytes < 0) {
        compiler.report("processing.cacheMaxBytes", "it must be 0 or more");
    }
    if processing.max_result_bytes.is_some_and(|bytes| bytes < 1024) {
        compiler.report("processing.maxResultBytes", "it must be 1024 or more");
    }
    match processing.parallelism {
        None => {}
        Some(1) if compiler.spec.sql.is_some() => {}
        Some(1) => {
            compiler.report("processing.parallelism", "it applies only to an app with `sql`");
        }
        Some(_) => {
            let message = "it must be 1: remove the field to run one task per input partition";
            compiler.report("processing.parallelism", message);
        }
    }
    let is_classic = processing.group_protocol == Some(app_spec::GroupProtocol::Classic);
    match processing.standby_replicas {
        None | Some(0) => {}
        Some(1..=32_767) if !is_classic => {}
        Some(1..=32_767) => {
            let message = "standby replicas need `groupProtocol: streams`, and it is `classic`";
            compiler.report("processing.standbyReplicas", message);
        }
        Some(_) => compiler.report("processing.standbyReplicas", "it must be between 0 and 32767"),
    }
}

pub(super) fn apply(mut topology: Topology, processing: &Processing) -> Topology {
    if let Some(topic) = &processing.dead_letter_topic {
        topology = topology.with_dead_letter_topic(topic);
    }
    if let Some(topic) = &processing.late_record_topic {
        topology = topology.with_late_record_topic(topic);
    }
    if let Some(bytes) = processing.max_record_bytes.and_then(|bytes| bytes.try_into().ok()) {
        topology = topology.with_max_record_bytes(bytes);
    }
    if let Some(guarantee) = processing.guarantee {
        topology = topology.with_guarantee(match guarantee {
            app_spec::Guarantee::AtLeastOnce => Guarantee::AtLeastOnce,
            _ => Guarantee::ExactlyOnceV2,
        });
    }
    if let Some(idle_ms) = processing.max_task_idle_ms {
        topology = topology.with_max_task_idle_ms(idle_ms);
    }
    if let Some(timeout_ms) = processing.initial_load_timeout_ms {
        topology = topology.with_initial_load_timeout_ms(timeout_ms);
    }
    if let Some(timeout_ms) = processing.idle_timeout_ms {
        topology = topology.with_idle_timeout_ms(timeout_ms);
    }
    if let Some(ahead_ms) = processing.max_timestamp_ahead_ms {
        topology = topology.with_max_timestamp_ahead_ms(ahead_ms);
    }
    if let Some(bytes) = processing.max_result_bytes.and_then(|bytes| bytes.try_into().ok()) {
        topology = topology.with_max_result_bytes(bytes);
    }
    if let Some(bytes) = processing.cache_max_bytes.and_then(|bytes| bytes.try_into().ok()) {
        topology = topology.with_cache_max_bytes(bytes);
    }
    if processing.group_protocol == Some(app_spec::GroupProtocol::Streams) {
        topology = topology.with_group_protocol(GroupProtocol::Streams);
    }
    if let Some(replicas) = processing.standby_replicas.and_then(|count| count.try_into().ok()) {
        topology = topology.with_standby_replicas(replicas);
    }
    if processing.log_record_data == Some(true) {
        topology = topology.with_record_data_in_logs();
    }
    if processing.state_in_memory == Some(true) {
        topology = topology.with_state_engine(crate::MemoryStores::new());
    }
    let errors = processing.errors.unwrap_or_default();
    topology.with_error_handlers(ErrorHandlers::new(
        handler(errors.deserialization),
        handler(errors.processing),
        handler(errors.production),
    ))
}

pub(super) fn apply_initial_loads(topology: Topology, spec: &AppSpec) -> Topology {
    let sources = spec.sources.iter().map(|source| (&source.topic, source.initial_load));
    let tables = spec.tables.iter().map(|table| (&table.topic, table.initial_load));
    sources.chain(tables).fold(topology, |topology, (topic, load)| match load {
        Some(app_spec::InitialLoad::All) => topology.with_initial_load(topic, InitialLoad::All),
        Some(app_spec::InitialLoad::None) => topology.with_initial_load(topic, InitialLoad::None),
        _ => topology,
    })
}

fn handler(declared: Option<app_spec::ErrorHandler>) -> ErrorHandler {
    match declared {
        Some(app_spec::ErrorHandler::Skip) => ErrorHandler::Skip,
        Some(app_spec::ErrorHandler::Stop) => ErrorHandler::Stop,
        _ => ErrorHandler::DeadLetter,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::compile_app;
    use crate::operators::testing::spec;

    fn with(processing: &str) -> Topology {
        compiled(processing).unwrap()
    }

    #[test]
    fn standby_replicas_need_the_streams_protocol() {
        assert_eq!(with("{standbyReplicas: 0}").group_protocol(), GroupProtocol::Classic);
        assert_eq!(with("{groupProtocol: streams}").group_protocol(), GroupProtocol::Streams);
        let copied = with("{standbyReplicas: 1}");
        assert_eq!(copied.group_protocol(), GroupProtocol::Streams);
        assert_eq!(copied.standby_replicas(), Some(1));
        for wrong in ["{groupProtocol: classic, standbyReplicas: 1}", "{standbyReplicas: -1}"] {
            assert!(compiled(wrong).unwrap_err().contains("processing.standbyReplicas"));
        }
    }

    fn compiled(processing: &str) -> Result<Topology, String> {
        let app =
            "sources: [{name: in, topic: in}]\npipelines: [{name: p, from: in, to: {topic: out}}]";
        compile_app(&spec(&format!("{app}\nprocessing: {processing}")))
            .map_err(|e| format!("{e:?}"))
    }

    #[test]
    fn settings_reach_the_topology() {
        let plain = with("{}");
        assert_eq!((plain.guarantee(), plain.error_handlers()), (None, ErrorHandlers::default()));
        for guarantee in [Guarantee::AtLeastOnce, Guarantee::ExactlyOnceV2] {
            assert_eq!(with(&format!("{{guarantee: {guarantee}}}")).guarantee(), Some(guarantee));
        }
        assert_eq!(with("{maxTimestampAheadMs: 5}").max_timestamp_ahead_ms(), 5);
        assert_eq!(with("{maxResultBytes: 5000}").max_result_bytes(), 5000);
        assert_eq!(with("{cacheMaxBytes: 5000}").cache_max_bytes(), 5000);
        assert!(
            plain.engine_of(0).is_none() && with("{stateInMemory: true}").engine_of(0).is_some()
        );
        assert_eq!(with("{maxTaskIdleMs: -1}").max_task_idle_ms(), -1);
        assert_eq!(
            with("{errors: {deserialization: skip, processing: deadLetter, production: stop}}")
                .error_handlers(),
            ErrorHandlers::new(ErrorHandler::Skip, ErrorHandler::DeadLetter, ErrorHandler::Stop)
        );
    }
}
