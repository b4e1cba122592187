//! An HTTP server that records requests.

use std::sync::Arc;

use axum::http::request::Parts;
use axum::response::IntoResponse;
use parking_lot::Mutex;
use tokio_util::task::AbortOnDropHandle;

pub(super) struct Mock {
    pub(super) url: String,
    requests: Arc<Mutex<Vec<String>>>,
    _server: AbortOnDropHandle<std::io::Result<()>>,
}

impl Mock {
    /// `respond` receives the request's method, URL, headers and body as one line.
    pub(super) async fn start<R: IntoResponse + Send + 'static>(respond: fn(&str) -> R) -> Mock {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::<Mutex<Vec<String>>>::default();
        let recorded = Arc::clone(&requests);
        let router = axum::Router::new().fallback(move |head: Parts, body: String| {
            let request = format!("{} {} {:?} {body}", head.method, head.uri, head.headers);
            let headers = [("etag", "1"), ("last-modified", "Thu, 01 Jan 2026 00:00:00 GMT")];
            let response = (headers, respond(&request));
            recorded.lock().push(request);
            std::future::ready(response)
        });
        let server = tokio::spawn(axum::serve(listener, router).into_future());
        Mock { url, requests, _server: AbortOnDropHandle::new(server) }
    }

    pub(super) fn take_requests(&self) -> Vec<String> {
        std::mem::take(&mut self.requests.lock())
    }
}
