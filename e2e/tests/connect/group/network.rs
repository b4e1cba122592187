//! Proxies in front of the broker and the workers, which can cut one worker off from all others.
//!
//! A connection that is cut stays open and carries nothing. What was sent meanwhile arrives afterwards, as in a network that drops
//! packets for a while.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex};

use anyhow::Result;
use test_proxy::{Action, Framing, Proxy};

#[derive(Clone, Default)]
pub(super) struct Network(Arc<(Mutex<Option<Victim>>, Condvar)>);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Victim {
    /// The process, whose own connections are cut.
    pub(super) pid: u32,
    /// Its proxy, all of whose connections are cut.
    pub(super) proxy: SocketAddr,
}

impl Network {
    /// Returns an address that leads to `target` until the test's process ends.
    pub(super) fn proxy(&self, target: SocketAddr) -> Result<SocketAddr> {
        let proxy = Proxy::bind()?;
        let (address, network) = (proxy.address(), self.clone());
        proxy.serve(target, Framing::Bytes, move |client| {
            let (network, spared) = (network.clone(), Mutex::default());
            Some(move |_, _: &mut Vec<u8>| {
                network.wait_while_cut(client, address, &spared);
                Action::Forward
            })
        });
        Ok(address)
    }

    /// Cuts a worker off, or with `None` lets it come back.
    pub(super) fn cut_off(&self, victim: Option<Victim>) {
        *self.0.0.lock().unwrap() = victim;
        self.0.1.notify_all();
    }

    /// `spared` caches the last victim that does not own this connection.
    fn wait_while_cut(
        &self,
        client: SocketAddr,
        proxy: SocketAddr,
        spared: &Mutex<Option<Victim>>,
    ) {
        let now = *self.0.0.lock().unwrap();
        let Some(victim) = now.filter(|_| now != *spared.lock().unwrap()) else { return };
        if victim.proxy == proxy || may_have_connected(victim.pid, client, proxy) {
            drop(self.0.1.wait_while(self.0.0.lock().unwrap(), |cut| *cut == now));
        } else {
            *spared.lock().unwrap() = now;
        }
    }
}

/// Whether the socket from `client` to `proxy` is one of this process, or is closed and so of no other.
fn may_have_connected(pid: u32, client: SocketAddr, proxy: SocketAddr) -> bool {
    let has_port = |field: &str, of: SocketAddr| field.ends_with(&format!(":{:04X}", of.port()));
    let look_up = |_| {
        let table = fs::read_to_string("/proc/net/tcp").unwrap();
        let mut rows = table.lines().map(|row| row.split_whitespace().collect::<Vec<_>>());
        let row = rows.find(|row| has_port(row[1], client) && has_port(row[2], proxy))?;
        Some(row[9].to_owned())
    };
    // A row can be missed while others come and go.
    let Some(inode) = (0..3).find_map(look_up).filter(|inode| inode != "0") else { return true };
    let socket = format!("socket:[{inode}]");
    let mut files = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    files.any(|file| fs::read_link(file.path()).is_ok_and(|link| link == Path::new(&socket)))
}
