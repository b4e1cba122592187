//! A client's connection and its cached leader.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use protocol::{Request, frame};
use sim_runtime::io::{AsyncReadExt, AsyncWriteExt};
use sim_runtime::net::TcpStream;
use sim_runtime::task::block_on;
use sim_runtime::time::timeout;

use crate::cluster::machine::address;
use crate::cluster::world::World;
use crate::cluster::{one_in, sleep_ms, trace};

const TIMEOUT: Duration = Duration::from_millis(900);

#[derive(Debug, Default)]
pub(in crate::cluster) struct Client {
    connection: Option<(usize, TcpStream)>,
    /// The broker that the client believes to be the leader.
    leader: Option<usize>,
    /// Added to the time limit of a request.
    pub(super) extra_time: Duration,
}

impl Client {
    /// Returns the cached leader of a partition, which may be outdated or simply wrong.
    pub(super) fn leader(&mut self, world: &World, topic: &str, index: i32) -> usize {
        *self.leader.get_or_insert_with(|| {
            let leader = world.leader(topic, index).filter(|_| world.is_healed() || !one_in(10));
            leader.unwrap_or_else(|| fastrand::usize(..world.machines.len()))
        })
    }

    /// Waits before a retry, and forgets the leader.
    pub(super) fn back_off(&mut self) {
        self.leader = None;
        sleep_ms(fastrand::u64(10..150));
    }

    pub(in crate::cluster) fn call<R: Request>(
        &mut self,
        machine: usize,
        version: i16,
        request: &R,
    ) -> Option<R::Response> {
        self.pipeline(machine, version, std::slice::from_ref(request)).pop()
    }

    /// Sends all requests together, and returns the responses that arrive in time.
    pub(super) fn pipeline<R: Request>(
        &mut self,
        machine: usize,
        version: i16,
        requests: &[R],
    ) -> Vec<R::Response> {
        let mut responses = Vec::new();
        let limit = TIMEOUT + self.extra_time;
        let exchange = timeout(limit, self.exchange(machine, version, requests, &mut responses));
        if let Err(error) = block_on(exchange).unwrap_or(Err(io::ErrorKind::TimedOut.into())) {
            trace!("{:?} to {machine} fails: {error}", R::KEY);
            self.connection = None;
        }
        responses
    }

    async fn exchange<R: Request>(
        &mut self,
        machine: usize,
        version: i16,
        requests: &[R],
        responses: &mut Vec<R::Response>,
    ) -> io::Result<()> {
        let stream = match self.connection.take() {
            Some((connected, stream)) if connected == machine => stream,
            _ => {
                let address = address(machine);
                TcpStream::connect((address.ip().to_string(), address.port())).await?
            }
        };
        let stream = &mut self.connection.insert((machine, stream)).1;
        for (id, request) in (0..).zip(requests) {
            let frame = frame::encode_request(id, None, version, request);
            stream.write_all(&frame.expect("the request fits its version")).await?;
        }
        for id in 0..requests.len() {
            let mut frame = vec![0; stream.read_u32().await? as usize];
            stream.read_exact(&mut frame).await?;
            let decoded = frame::decode_response::<R>(Bytes::from(frame), version);
            let (correlation_id, response) = decoded.expect("the response is malformed");
            assert_eq!(correlation_id as usize, id, "broker {machine} responds out of order");
            trace!("{machine} responds {response:?}");
            responses.push(response);
        }
        Ok(())
    }
}
