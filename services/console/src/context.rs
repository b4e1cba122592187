//! [`Context`]: a handler's access to the cluster and the page.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use client::{Admin, Client};
use minijinja::value::{Serde, Value};
use serde::Serialize;
use url::Url;

use crate::audit::NOTICE_HEADER;
use crate::auth::{Identity, Session};
use crate::browser_request::BrowserRequest;
use crate::paging::Listing;
use crate::upstream::Upstream;
use crate::{CompileFilter, Error, Params, Resource, Resources, Result, ui};

/// A request of an authenticated user. It is an extractor, and cheap to clone.
#[derive(Clone)]
pub(crate) struct Context {
    browser: Arc<BrowserRequest>,
    session: Arc<Session>,
    identity: Identity,
}

impl Context {
    /// Returns the user's Kafka client.
    pub(crate) fn client(&self) -> &Client {
        &self.identity.client
    }

    /// Returns this request with another client, which must have the user's credentials.
    pub(crate) fn with_client(&self, client: Client) -> Self {
        let mut context = self.clone();
        context.identity.client = client;
        context
    }

    pub(crate) fn admin(&self) -> Admin {
        self.client().admin()
    }

    /// Returns the session's instance of `T`, such as a cache or a history. `T` must be bounded,
    /// and must not contain a `Context`, which would keep the session alive.
    pub(crate) fn state<T: Default + Send + Sync + 'static>(&self) -> Arc<T> {
        Arc::clone(self.session.state.lock().get_or_insert_default::<Arc<T>>())
    }

    #[cfg(feature = "sql")]
    pub(crate) fn credentials(&self) -> Option<&http_server::login::Credentials> {
        self.identity.credentials.as_ref()
    }

    pub(crate) fn has_login(&self) -> bool {
        self.identity.credentials.is_some()
    }

    /// Ends the sessions of a user whose password was revoked. They would otherwise last until
    /// their next credential check.
    pub(crate) fn log_out_user(&self, name: &str) {
        self.browser.shared.auth.log_out_user(name);
    }

    pub(crate) fn query(&self) -> &Params {
        &self.browser.query
    }

    pub(crate) fn listing(&self) -> Listing {
        Listing::new(self.query())
    }

    pub(crate) fn compile_filter(&self) -> Option<CompileFilter> {
        self.browser.shared.config.compile_filter
    }

    pub(crate) fn resources(&self) -> &Resources {
        &self.browser.shared.config.resources
    }

    pub(crate) fn connects(&self) -> Vec<Upstream> {
        let urls = self.browser.shared.config.connects.iter();
        urls.map(|url| self.upstream(None, url)).chain(self.apis_of("Connect")).collect()
    }

    pub(crate) fn registry(&self) -> Option<Upstream> {
        let url = self.browser.shared.config.registry.as_ref();
        url.map(|url| self.upstream(None, url)).or_else(|| self.apis_of("SchemaRegistry").next())
    }

    /// Returns the APIs of the apps that have an address.
    pub(crate) fn apps(&self) -> Vec<Upstream> {
        let apps = self.browser.shared.config.apps.iter();
        let configured = apps.map(|(name, url)| self.upstream(Some(name), url));
        configured.chain(self.apis_of("StreamsApp")).collect()
    }

    /// Returns the API whose address is in an annotation of `resource`.
    pub(crate) fn api_of(&self, resource: &Resource, annotation: &str) -> Option<Upstream> {
        let url = resource.annotation(annotation)?.parse().ok()?;
        Some(self.upstream(Some(resource.name()), &url))
    }

    fn apis_of(&self, kind: &str) -> impl Iterator<Item = Upstream> {
        self.resources().of_kind(kind).into_iter().filter_map(|it| self.api_of(&it, Resource::URL))
    }

    /// Returns the API at `url`, which must not come from the request.
    pub(crate) fn upstream(&self, name: Option<&str>, url: &Url) -> Upstream {
        let http = self.browser.shared.http.clone();
        Upstream::new(name, url.clone(), http, self.identity.credentials.as_ref())
    }

    /// Renders a page or a fragment. The template sees the fields of `view`, and `request`.
    pub(crate) fn render(&self, template: &str, view: &impl Serialize) -> Result<Response> {
        self.browser.render(template, Value::from(Serde(view)))
    }

    /// Completes a change: the browser loads `url` and shows `notice`. The audit log treats any other
    /// successful response as a preview.
    pub(crate) fn redirect_with_notice(&self, url: &str, notice: &str) -> Response {
        ([(NOTICE_HEADER, ui::segment(notice))], self.browser.redirect(url)).into_response()
    }

    /// Responds to a form with the fields to set in the `spec` of a managed resource.
    pub(crate) fn propose(&self, resource: &Resource, spec: serde_json::Value) -> Result<Response> {
        let change = Value::from(Serde(resource.change(spec)?));
        self.browser.render("ui/change.html", minijinja::context! { change })
    }
}

#[cfg(feature = "sql")]
impl Context {
    pub(crate) fn sql(&self) -> Option<&sql_session::Engine> {
        self.browser.shared.config.sql.as_ref()
    }

    /// Returns the user's name, or `None` if the identity is shared.
    pub(crate) fn user(&self) -> Option<&str> {
        self.session.user()
    }

    /// Returns the token that must end any work that outlives its handler.
    pub(crate) fn shutdown(&self) -> &tokio_util::sync::CancellationToken {
        &self.browser.shared.shutdown
    }

    /// Renders HTML for a part of a response, like [`Self::render`].
    pub(crate) fn render_fragment(&self, template: &str, view: &impl Serialize) -> Result<String> {
        self.browser.render_html(template, Value::from(Serde(view)))
    }
}

impl FromRequestParts<()> for Context {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, (): &()) -> Result<Self> {
        let context = parts.extensions.get::<Arc<BrowserRequest>>().and_then(|browser| {
            let session = browser.session.clone()?;
            Some(Self { browser: Arc::clone(browser), identity: session.identity(), session })
        });
        context.ok_or_else(|| Error::forbidden("This page requires a login."))
    }
}
