//! Calls of plugins that may block for ever.

/// Runs `work` on a thread of its own: the process would wait for one of tokio's before it ends. `unclaimed` gets a result that
/// nobody waits for any more. `None` when there is no thread to be had, or `work` panics.
pub(crate) async fn run<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
    unclaimed: impl FnOnce(T) + Send + 'static,
) -> Option<T> {
    let (done, result) = tokio::sync::oneshot::channel();
    let runtime = tokio::runtime::Handle::current();
    let thread = std::thread::Builder::new().name("connect-plugin".to_owned()).spawn(move || {
        let _runtime = runtime.enter();
        done.send(work()).unwrap_or_else(unclaimed);
    });
    thread.ok()?;
    result.await.ok()
}
