//! Starting the web console. Its pages are tested in `e2e/console`.

use std::net::TcpListener;

use crate::process::{Example, Process, run_ok};

#[test]
fn each_up_gets_a_console_even_if_the_default_port_is_in_use() {
    let both = [(); 2].map(|()| Process::up(["--ephemeral"]));
    for up in &both {
        let line = up.wait_for("Console http://127.0.0.1:");
        let page = run_ok(&["http", line.trim_start_matches("Console ")], "");
        assert!(page.contains(&up.bootstrap()), "{page}");
    }
}

#[test]
fn up_fails_if_the_requested_console_port_is_in_use() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port().to_string();
    let (status, log) = Process::up(["--ephemeral", "--console-port", &port]).wait();
    assert!(!status.success() && log.contains("the console cannot listen on"), "{log}");
}

#[test]
fn up_once_has_no_console() {
    let example = Example::copy("wordcount");
    let (status, log) = Process::up(["--ephemeral", "--once", "-f", example.dir()]).wait();
    assert!(status.success() && !log.contains("Console"), "{log}");
}
