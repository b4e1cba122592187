//! Each line arrives once while the worker, the network and the store fail.

use std::ops::Range;

use anyhow::Result;
use e2e::delivery::{self, Promise, Route};
use e2e::disk::Disk;
use e2e::link::Link;
use e2e::platform::Platform;
use e2e::s3::S3;

use super::{committed, lines_config};

struct Lines {
    s3: S3,
    link: Link,
    disk: Disk,
}

impl Route for Lines {
    fn is_sink(&self) -> bool {
        false
    }

    /// Writes files with unordered names.
    fn write(&mut self, _platform: &Platform, numbers: Range<u64>) -> Result<()> {
        let lines: Vec<String> = numbers.map(|number| number.to_string()).collect();
        let file = |lines: &[String]| {
            (format!("numbers/{}", lines[99].chars().rev().collect::<String>()), lines.join("\n"))
        };
        self.s3.upload(lines.chunks(100).map(file))
    }

    fn arrived(&mut self, platform: &Platform) -> Result<Vec<u64>> {
        committed(platform, "numbers", 0)?.iter().map(|[_, line]| Ok(line.parse()?)).collect()
    }

    fn link(&self) -> &Link {
        &self.link
    }

    fn disk(&self) -> &Disk {
        &self.disk
    }

    fn kill_server(&mut self) -> Result<()> {
        self.s3.kill()
    }

    fn start_server(&mut self) -> Result<()> {
        self.s3.start_again()
    }

    /// The store's database rejects all writes after a failed one.
    fn recover_from_full_disk(&mut self) -> Result<()> {
        self.s3.start_again()
    }
}

#[test]
fn each_line_arrives_exactly_once() -> Result<()> {
    let disk = Disk::of_megabytes(64)?;
    let s3 = S3::start_in(disk.path())?;
    let mut lines = Lines { link: Link::to(s3.address())?, s3, disk };
    let mut platform = Platform::start()?;
    let mut config = lines_config(&format!("http://{}", lines.link.address()), "numbers");
    config["record.batch.max.size"] = "70".into();
    platform.vltava(&["topic", "create", "numbers"], "")?;
    platform.put_connector("numbers", &config)?;
    delivery::check(&mut platform, &mut lines, Promise::ExactlyOnce)
}
