//! `foreach`: a terminal action on each record.

use super::peek::log;
use crate::compiler::{Ending, Flow, Operator, StepCompiler};
use crate::processor::supply;
use crate::{Datum, KStream};
use app_spec::operations::Foreach;

impl<K: Datum, V: Datum> KStream<K, V> {
    /// Calls `action` with every event. After a crash it may get an event again.
    pub fn foreach(&self, action: impl Fn(K, V) + Send + Sync + 'static) {
        let supplier = supply(move |_, record| {
            action(K::from_value(&record.key)?, V::from_value(&record.value)?);
            Ok(())
        });
        self.with_same_keys::<V>("foreach", supplier);
    }
}

impl Operator for Foreach {
    const EXAMPLE: &'static str = "
sources: [{name: alerts, topic: alerts}]
pipelines:
- name: logged
  from: alerts
  steps:
  - {name: log, foreach: {message: value}}
tests:
- name: nothing is written
  input: [{from: alerts, value: the disk is full}]
";
    const ENDING: Ending = Ending::Always;

    fn compile(&self, step: &mut StepCompiler<'_, '_>, flow: Flow) -> Option<Flow> {
        log(step, flow, &self.message)
    }
}

#[cfg(test)]
mod tests {
    use crate::StreamsBuilder;
    use crate::app::compile_app;
    use crate::operators::testing::{assert_rejected, run, spec};

    #[test]
    fn visits_every_record() {
        let (sender, seen) = std::sync::mpsc::channel();
        let builder = StreamsBuilder::new();
        builder
            .stream::<Option<String>, Option<String>>("in")
            .foreach(move |k, v| sender.send((k, v)).unwrap());
        run(builder, &["k=-@1", "-=v@2"]);
        assert_eq!(
            Vec::from_iter(seen),
            [(Some("k".to_owned()), None), (None, Some("v".to_owned()))]
        );
    }

    #[test]
    fn is_terminal() {
        let steps = "[{name: f, foreach: {message: value}}]";
        assert_rejected(
            "events",
            steps,
            "pipelines[0].steps[0]: foreach ends a pipeline: remove what follows it",
        );
        let app = spec(&format!(
            "
sources: [{{name: in, topic: in}}]
pipelines: [{{name: p, from: in, steps: {steps}}}, {{name: q, from: p, to: {{topic: out}}}}]"
        ));
        let found = compile_app(&app).unwrap_err();
        assert_eq!(
            found[0].to_string(),
            "pipelines[1].from: the last step of `p` has no result: use peek there"
        );
    }
}
