//! Login with Kafka credentials, single sign-on or an access token, and sessions.

mod authenticator;
mod config;
mod cookie;
mod error;
#[cfg_attr(not(feature = "oidc"), path = "no_oidc.rs")]
mod oidc;
mod pages;
mod proxy;
mod session;

use axum::Router;
use axum::routing::{get, post};

pub(crate) use authenticator::{Authenticator, LoginMethod};
pub use config::{OidcConfig, ProxyConfig, SingleSignOn};
pub(crate) use cookie::Cookie;
pub(crate) use error::LoginError;
pub(crate) use http_login::delegation::Identity;
pub(crate) use pages::{login_failed, require_login};
pub(crate) use session::{Session, random_token};

use crate::{Section, files};

const LOGIN_PATH: &str = "/login";
const OIDC_PATH: &str = "/login/oidc";
const CALLBACK_PATH: &str = "/login/callback";
const OIDC_LOGOUT_PATH: &str = "/logout/oidc";
/// The time that a user has to log in at the identity provider.
const LOGIN_TIMEOUT_S: i64 = 600;
/// The pages that need no session.
pub(crate) const LOGIN_PATHS: [&str; 4] = [LOGIN_PATH, OIDC_PATH, CALLBACK_PATH, OIDC_LOGOUT_PATH];
pub(crate) const LOGOUT_PATH: &str = "/logout";
pub(crate) const SECTION: Section = Section { routes, files: files!["auth/login.html"] };

fn routes() -> Router {
    Router::new()
        .route(LOGIN_PATH, get(pages::form).post(pages::log_in))
        .route(OIDC_PATH, get(pages::begin_oidc))
        .route(CALLBACK_PATH, get(pages::finish_oidc))
        .route(LOGOUT_PATH, post(pages::log_out))
        .route(OIDC_LOGOUT_PATH, get(pages::log_out_of_provider))
}
