//! Inspects HDFS, bypassing the proxy.

use anyhow::{Context, Result};
use bytes::Bytes;
use e2e::platform::DEADLINE;
use hdfs_native::{Client, ClientBuilder, WriteOptions};
use tokio::runtime::Runtime;

use super::server::Hdfs;

/// The directory of one topic.
pub(super) struct TopicDir {
    runtime: Runtime,
    client: Client,
    path: String,
}

impl TopicDir {
    pub(super) fn new(hdfs: &Hdfs, topic: &str) -> TopicDir {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .unwrap();
        let client =
            ClientBuilder::new().with_url(hdfs.url()).with_config_dir(hdfs.dir().to_string_lossy());
        let client = client.with_io_runtime(runtime.handle().clone()).build().unwrap();
        TopicDir { runtime, client, path: format!("/topics/{topic}") }
    }

    /// Blocks on a dedicated thread, so async tests can call it.
    fn run<T: Send>(&self, call: impl Future<Output = hdfs_native::Result<T>> + Send) -> Result<T> {
        let run = || self.runtime.block_on(async { tokio::time::timeout(DEADLINE, call).await });
        Ok(std::thread::scope(|scope| scope.spawn(run).join().unwrap())??)
    }

    /// Resolves a path against the directory.
    fn at(&self, path: &str) -> String {
        if path.starts_with('/') { path.to_owned() } else { format!("{}/{path}", self.path) }
    }

    /// All files below `path`, relative to it.
    pub(super) fn files_in(&self, path: &str) -> Result<Vec<String>> {
        let path = self.at(path).trim_end_matches('/').to_owned();
        let all = self.run(self.client.list_status(&path, true))?;
        Ok(all
            .iter()
            .filter(|file| !file.isdir)
            .map(|file| file.path[path.len() + 1..].to_owned())
            .collect())
    }

    /// The files that a query engine would read.
    pub(super) fn names(&self) -> Result<Vec<String>> {
        let mut names = Vec::new();
        for dir in self.children("")?.iter().filter(|name| !name.starts_with('.')) {
            names.extend(self.files_in(dir)?.iter().map(|name| format!("{dir}/{name}")));
        }
        Ok(names)
    }

    pub(super) fn lengths(&self) -> Result<Vec<usize>> {
        let all = self.run(self.client.list_status(&self.path, true))?;
        Ok(all.iter().filter(|file| !file.isdir).map(|file| file.length).collect())
    }

    pub(super) fn children(&self, path: &str) -> Result<Vec<String>> {
        let all = self.run(self.client.list_status(self.at(path).trim_end_matches('/'), false))?;
        Ok(all.iter().filter_map(|child| Some(child.path.rsplit_once('/')?.1.to_owned())).collect())
    }

    pub(super) fn length(&self, path: &str) -> Result<usize> {
        Ok(self.run(self.client.get_file_info(&self.at(path)))?.length)
    }

    pub(super) fn read(&self, path: &str) -> Result<Bytes> {
        self.run(async { self.client.read(&self.at(path)).await?.read_bytes(1 << 30).await })
    }

    /// The numbers that the lines of all files begin with, in ascending order.
    pub(super) fn numbers(&self) -> Result<Vec<i64>> {
        let mut numbers = Vec::new();
        for name in self.names()? {
            for line in str::from_utf8(&self.read(&name)?)?.lines() {
                let number = line.trim_start_matches("{\"id\":").split([' ', ',']).next();
                numbers.push(number.unwrap_or(line).parse().with_context(|| name.clone())?);
            }
        }
        numbers.sort_unstable();
        Ok(numbers)
    }

    pub(super) fn write(&self, path: &str, text: &str) {
        let write = async {
            let mut file = self.client.create(&self.at(path), WriteOptions::default()).await?;
            file.write_bytes(Bytes::copy_from_slice(text.as_bytes())).await?;
            file.close().await
        };
        self.run(write).unwrap();
    }

    pub(super) fn remove(&self, path: &str) {
        assert!(self.run(self.client.delete(self.at(path).trim_end_matches('/'), true)).unwrap());
    }
}
