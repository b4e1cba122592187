//! `vltava app`: embedded tests, type checking and reset.

use crate::process::{Example, Process, run_ok, vltava};

#[test]
fn the_examples_pass_their_own_tests() {
    for name in ["wordcount", "users-per-region"] {
        let example = Example::copy(name);
        let path = example.path("app.yaml").display().to_string();
        let report = run_ok(&["app", "test", &path], "");
        assert!(report.contains("2 passed, 0 failed"), "{report}");
        run_ok(&["app", "check", example.dir()], "");
    }
}

#[test]
fn failed_test_reports_actual_output() {
    let example = Example::copy("wordcount");
    let app = example.read("app.yaml");
    example.write("app.yaml", &app.replace("key: hello, value: 2}", "key: hello, value: 3}"));
    let output = vltava(&["app", "test", &example.path("app.yaml").display().to_string()]);
    assert_eq!(output.status.code(), Some(1));
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(report.contains("1 passed, 1 failed"), "{report}");
    assert!(report.contains("words are counted whatever their case"), "{report}");
}

#[test]
fn reports_compile_error_with_line() {
    let example = Example::copy("wordcount");
    let app = example.read("app.yaml");
    let line = 1 + app.lines().position(|line| line.contains("split")).expect("the expression");
    example.write("app.yaml", &app.replace("value.lower()", "value.lowr()"));
    let path = example.path("app.yaml").display().to_string();
    for command in ["check", "test"] {
        let output = vltava(&["app", command, &path]);
        assert_eq!(output.status.code(), Some(1));
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(
            stderr.starts_with(&format!("error: {path}:{line}: ")) && stderr.contains("lowr"),
            "{stderr}"
        );
    }
}

#[test]
fn reports_unknown_operation_with_step_and_line() {
    let example = Example::copy("wordcount");
    let app = example.read("app.yaml");
    let line = 1 + app.lines().position(|line| line.contains("count: {}")).expect("the step");
    example.write("app.yaml", &app.replace("count: {}", "cuont: {}"));
    let path = example.path("app.yaml").display().to_string();
    let stderr = String::from_utf8(vltava(&["app", "check", &path]).stderr).unwrap();
    assert!(
        stderr
            .starts_with(&format!("error: {path}:{line}: the step `counts` has an unknown field")),
        "{stderr}"
    );
    assert!(stderr.contains("did you mean 'count'?"), "{stderr}");
}

#[test]
fn graph_shows_topics_and_stores() {
    let example = Example::copy("wordcount");
    let svg = run_ok(&["app", "graph", &example.path("app.yaml").display().to_string()], "");
    assert!(svg.starts_with("<svg ") && svg.ends_with("</svg>\n"), "{svg}");
    assert!(svg.contains(">word-counts</text>") && svg.contains(">store counts</text>"), "{svg}");
}

#[test]
fn app_without_pipelines_requires_image() {
    let example = Example::copy("custom-app");
    let (app, path) = (example.read("app.yaml"), example.path("app.yaml").display().to_string());
    let stderr = run_ok(&["app", "check", example.dir()], "");
    assert_eq!(stderr, "anagrams: not checked, its topology is in its image\n");
    let rejection = |command| String::from_utf8(vltava(&["app", command, &path]).stderr).unwrap();
    assert!(rejection("graph").contains("is in its image"));
    let with_source = format!("{app}  sources: [{{name: in, topic: in}}]\n");
    for text in [with_source.replace("  image: anagrams:1\n", ""), with_source] {
        example.write("app.yaml", &text);
        let stderr = rejection("check");
        assert!(
            stderr.contains("an application has sql or pipelines, or else an image"),
            "{stderr}"
        );
    }
}

#[test]
fn reset_rejects_running_app_and_dry_run_deletes_nothing() {
    let example = Example::copy("wordcount");
    example.write("lines.txt", "quicksilver\n");
    let up = Process::up(["-f", example.dir(), "--ephemeral"]);
    example.wait_for_line(&up, "counts.txt", "quicksilver\t1");
    let kafka = up.bootstrap();
    let path = example.path("app.yaml").display().to_string();
    let output = vltava(&["app", "reset", &path, "-b", &kafka]);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(1) && stderr.contains("still has members"), "{stderr}");

    // An app without workers whose id is a prefix of the other's.
    let other = example.path("other.txt").display().to_string();
    example.write("other.txt", &example.read("app.yaml").replace("name: word-count", "name: word"));
    run_ok(&["topic", "create", "word-counts-changelog", "-b", &kafka], "");
    let listed = run_ok(&["app", "reset", &other, "--dry-run", "-b", &kafka], "");
    assert!(listed.starts_with("delete word-counts-changelog\nread lines from"), "{listed}");
    let done = run_ok(&["app", "reset", &other, "-b", &kafka], "");
    assert_eq!(done, listed.replace("dry run, nothing is changed", "reset"));
    let has = |topic| vltava(&["topic", "describe", topic, "-b", &kafka]).status.success();
    example.wait_until(&up, "deletion", |_| !has("word-counts-changelog"));
    assert!(has("word-count-counts-changelog"));
}
