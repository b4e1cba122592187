//! Plugin calls that may block indefinitely.

/// Runs `work` on a dedicated thread, since a tokio blocking thread would delay process exit.
/// `on_abandoned` receives the result if the caller has stopped waiting. Returns `None` if spawning
/// fails or `work` panics.
pub(crate) async fn run<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
    on_abandoned: impl FnOnce(T) + Send + 'static,
) -> Option<T> {
    let (done, result) = tokio::sync::oneshot::channel();
    let runtime = tokio::runtime::Handle::current();
    let thread = std::thread::Builder::new().name("connect-plugin".to_owned()).spawn(move || {
        let _runtime = runtime.enter();
        done.send(work()).unwrap_or_else(on_abandoned);
    });
    thread.ok()?;
    result.await.ok()
}
