//! Deprecated resource types of release 0.1, re-exported at their original paths.
//!
//! Items inherit `#[deprecated]` from their module. This also covers the types that
//! `CustomResource` generates, and keeps the `deprecated` keyword out of derived schemas.

#![allow(deprecated)]

/// Both versions of the type produce the same schema.
macro_rules! same_schema {
    ($name:ident) => {
        impl schemars::JsonSchema for $name {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                resource::$name::schema_name()
            }

            fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
                resource::$name::json_schema(generator)
            }
        }
    };
}

#[deprecated(since = "0.2.0", note = "use the types in `crds::cluster::resource`")]
pub(crate) mod cluster;
#[deprecated(since = "0.2.0", note = "use the types in `crds::connect::resource`")]
pub(crate) mod connect;
#[deprecated(since = "0.2.0", note = "use the types in `crds::connector::resource`")]
pub(crate) mod connector;
#[deprecated(
    since = "0.2.0",
    note = "use the types in `crds::streams_app::resource` and `app_spec`"
)]
pub(crate) mod streams_app;
#[deprecated(since = "0.3.0", note = "use `crds::topic::INTERNAL_TOPICS`")]
pub(crate) mod topic;
#[deprecated(since = "0.2.0", note = "use the types in `crds::user::resource`")]
pub(crate) mod user;
