//! Writes to a running process, and waits for its output.

use std::io::{Read, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Instant;

use rustix::process::{Pid, Signal};

use crate::process::TIMEOUT;

pub(super) struct Conversation {
    child: Child,
    chunks: Receiver<Vec<u8>>,
    unread: Vec<u8>,
}

impl Conversation {
    pub(super) fn start(mut command: Command) -> Self {
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut stdout = child.stdout.take().unwrap();
        let (sender, chunks) = mpsc::sync_channel(1024);
        std::thread::spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(size @ 1..) = stdout.read(&mut buffer)
                && sender.send(buffer[..size].to_vec()).is_ok()
            {}
        });
        Self { child, chunks, unread: Vec::new() }
    }

    pub(super) fn send(&mut self, keys: &str) {
        self.child.stdin.as_mut().unwrap().write_all(keys.as_bytes()).unwrap();
    }

    /// Waits for `text`, and returns the output since the previous call, up to its end.
    pub(super) fn expect(&mut self, text: &str) -> String {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            if let Some(start) =
                self.unread.windows(text.len()).position(|it| it == text.as_bytes())
            {
                return String::from_utf8(self.unread.drain(..start + text.len()).collect())
                    .unwrap();
            }
            assert!(self.receive(deadline), "no {text:?} in {:?}", self.unread_text());
        }
    }

    pub(super) fn signal(&self, signal: Signal) {
        rustix::process::kill_process(Pid::from_child(&self.child), signal).unwrap();
    }

    /// Waits for the exit. Returns its code and the remaining output.
    pub(super) fn wait(mut self) -> (Option<i32>, String) {
        let deadline = Instant::now() + TIMEOUT;
        while self.receive(deadline) {}
        (self.child.wait().unwrap().code(), self.unread_text())
    }

    /// Returns `false` at the end of the output.
    fn receive(&mut self, deadline: Instant) -> bool {
        let chunk = self.chunks.recv_timeout(deadline.saturating_duration_since(Instant::now()));
        assert_ne!(chunk, Err(RecvTimeoutError::Timeout), "after {:?}", self.unread_text());
        chunk.map(|chunk| self.unread.extend(chunk)).is_ok()
    }

    fn unread_text(&self) -> String {
        String::from_utf8_lossy(&self.unread).into_owned()
    }
}

impl Drop for Conversation {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
