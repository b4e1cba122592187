//! SIGKILL during processing loses no data and corrupts no counts.

use std::fs;
use std::time::Duration;

use anyhow::{Result, ensure};
use e2e::{text, wait};

use crate::project::Project;

const PART_BYTES: usize = 1 << 20;
const ROUNDS: u64 = 3;
/// A round can take ten times as long as usual while the unit tests use the CPU.
const DEADLINE: Duration = Duration::from_mins(3);

/// Writes the topic `lines` to a file. It has duplicates, since a killed source rereads uncommitted
/// lines.
const SECOND_SINK: &str = "
apiVersion: vltava.dev/v1alpha1
kind: Connector
metadata:
  name: write-lines
spec:
  connectRef:
    name: demo
  class: FileStreamSink
  config:
    topics: lines
    file: written.txt
    key.converter: org.apache.kafka.connect.storage.StringConverter
    value.converter: org.apache.kafka.connect.storage.StringConverter
";

#[test]
fn counts_are_correct_after_repeated_kills() -> Result<()> {
    let project = Project::copy_of("wordcount")?;
    fs::write(project.path("lines.txt"), "")?;
    fs::write(project.path("second-sink.yaml"), SECOND_SINK)?;
    for round in 0..ROUNDS {
        project.append("lines.txt", &text::book(PART_BYTES, round))?;
        let before = project.size("counts.txt");
        let mut server = project.start()?;
        wait::until("the first counts of this round", DEADLINE, || {
            ensure!(server.runs(), "it ended:\n{}", server.log());
            ensure!(project.size("counts.txt") > before, "nothing was written");
            Ok(())
        })?;
        server.kill()?;
    }
    project.run_once()?;
    let difference =
        text::difference(&project.expected("written.txt")?, &project.counts("counts.txt")?);
    ensure!(difference.is_none(), "{}", difference.unwrap_or_default());
    let read = project.lines("lines.txt")?;
    let written = project.lines("written.txt")?;
    for (line, times) in read {
        ensure!(written.get(&line) >= Some(&times), "lost: {line}");
    }
    Ok(())
}
