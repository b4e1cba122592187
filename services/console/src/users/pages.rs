//! The pages of users and ACLs.

use std::collections::BTreeMap;

use axum::extract::Path;
use axum::response::Response;
use security::Principal;
use security::acl::{Acl, AclFilter, WILDCARD};
use security::sasl::scram::{Hash, PREVIOUS};
use serde::Serialize;

use super::{acls, credentials, principal, resource, user_name};
use crate::paging::Pager;
use crate::resources::Managed;
use crate::{Context, Error, Result};

#[derive(Serialize)]
struct ListView {
    rows: Vec<(Principal, Summary)>,
    pager: Pager,
    has_authorizer: bool,
    error: Option<Error>,
}

#[derive(Default, Serialize)]
struct Summary {
    mechanisms: Vec<&'static str>,
    acls: usize,
    is_managed: bool,
}

/// Lists the principals that have a password or an ACL.
pub(super) async fn list(cx: Context) -> Result<Response> {
    let acls = acls::describe(&cx, &AclFilter::any()).await?;
    let listing = cx.listing();
    let mut users = BTreeMap::<Principal, Summary>::new();
    for acl in acls.iter().flatten() {
        users.entry(acl.principal.clone()).or_default().acls += 1;
    }
    let credentials = cx.admin().describe_scram_credentials(&[]).await;
    for (name, hashes) in credentials.iter().flatten().filter(|(name, _)| !name.ends_with(PREVIOUS))
    {
        users.entry(Principal::user(name)).or_default().mechanisms = mechanisms(hashes);
    }
    let mut rows: Vec<_> =
        users.into_iter().filter(|(user, _)| listing.matches(user.as_str())).collect();
    let pager = listing.page(&mut rows);
    for (principal, summary) in &mut rows {
        summary.is_managed = resource(&cx, principal).is_some();
    }
    let error = credentials.err().map(|error| list_credentials_error(error.into()));
    cx.render("users/list.html", &ListView { rows, pager, has_authorizer: acls.is_some(), error })
}

#[derive(Serialize)]
struct AclsView {
    rows: Vec<Acl>,
    pager: Pager,
    has_authorizer: bool,
}

impl AclsView {
    async fn load(cx: &Context, filter: impl Fn(&Acl) -> bool) -> Result<Self> {
        let acls = acls::describe(cx, &AclFilter::any()).await?;
        let has_authorizer = acls.is_some();
        let mut rows = acls.into_iter().flatten().filter(filter).collect();
        Ok(Self { pager: cx.listing().page(&mut rows), rows, has_authorizer })
    }
}

pub(super) async fn acls(cx: Context) -> Result<Response> {
    let listing = cx.listing();
    let matches =
        |acl: &Acl| listing.matches(acl.principal.as_str()) || listing.matches(&acl.resource_name);
    cx.render("users/acls.html", &AclsView::load(&cx, matches).await?)
}

#[derive(Serialize)]
struct DetailView<'a> {
    principal: &'a str,
    name: &'a str,
    mechanisms: Vec<&'static str>,
    /// Unknown without DescribeConfigs on the cluster.
    quotas: Option<BTreeMap<String, f64>>,
    acls: AclsView,
    managed: Option<Managed>,
    error: Option<Error>,
}

pub(super) async fn detail(cx: Context, Path(text): Path<String>) -> Result<Response> {
    let principal = principal(&text)?;
    let everyone = Principal::user(WILDCARD);
    let acls =
        AclsView::load(&cx, |acl| acl.principal == principal || acl.principal == everyone).await?;
    let credentials = credentials::describe(&cx, &principal).await;
    let quotas = match user_name(&principal) {
        Some(name) => cx.admin().user_quotas(name).await.ok(),
        None => None,
    };
    let view = DetailView {
        principal: principal.as_str(),
        name: principal.name(),
        mechanisms: credentials.as_ref().map_or_default(mechanisms),
        quotas,
        acls,
        managed: resource(&cx, &principal).map(|resource| resource.managed()),
        error: credentials.err().map(list_credentials_error),
    };
    cx.render("users/detail.html", &view)
}

fn mechanisms(credentials: &BTreeMap<Hash, u32>) -> Vec<&'static str> {
    credentials.keys().map(|hash| hash.mechanism().name()).collect()
}

/// Hosted clusters often do not support the SCRAM APIs.
fn list_credentials_error(error: Error) -> Error {
    Error { title: "Cannot list SCRAM credentials", remedy: None, ..error }
}
