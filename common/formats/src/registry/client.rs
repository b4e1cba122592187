//! Registry requests used by serializers and deserializers.

use futures_util::future::try_join_all;
use http_client::rest::Request;
use http_client::rest::registry::{self as requests, Reference, Schema};
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::http::Http;
use super::transport::Transport;
use super::{Endpoint, Patience, RegistryError, TrustStore};
use crate::format::Definition;
use crate::wire::SchemaId;

/// Maximum number of direct and transitive references of a schema.
pub const MAX_REFERENCES: usize = requests::MAX_REFERENCES;

/// Schema type of a client that reads all types and registers none.
pub const ANY_TYPE: &str = "*";

/// The number of versions that [`RegistryClient::recent_ids`] fetches.
const RECENT_VERSIONS: usize = 3;

/// A registered schema with its references resolved.
#[derive(Clone, Debug)]
pub struct Registered {
    pub definition: Definition,
    /// The schema type, such as `AVRO`.
    pub schema_type: String,
    /// The version, if the schema was fetched by subject.
    pub version: Option<i32>,
    references: Vec<Reference>,
}

#[derive(Deserialize)]
struct IdResponse {
    id: i32,
}

#[derive(Deserialize)]
struct VersionResponse {
    version: i32,
}

/// A registry client for one schema type. Methods fail with [`RegistryError`].
#[derive(Debug)]
pub struct RegistryClient {
    transport: Transport,
    schema_type: &'static str,
}

impl RegistryClient {
    /// Creates a client without connecting. `endpoints` lists at least one instance of the same
    /// registry.
    pub fn new(
        endpoints: Vec<Endpoint>,
        trust: TrustStore,
        timeouts: Patience,
        schema_type: &'static str,
    ) -> Result<RegistryClient, RegistryError> {
        let http = Http::new(trust, timeouts)?;
        Ok(RegistryClient { transport: Transport::new(endpoints, http, timeouts)?, schema_type })
    }

    /// Creates a client that reads all schema types with `http`, which must not follow redirects.
    /// It never falls back to the certificate of this process.
    #[doc(hidden)]
    pub fn with_http_client(
        endpoints: Vec<Endpoint>,
        http: reqwest::Client,
        timeouts: Patience,
    ) -> Result<RegistryClient, RegistryError> {
        let transport = Transport::new(endpoints, Http::with_client(http, timeouts), timeouts)?;
        Ok(RegistryClient { transport, schema_type: ANY_TYPE })
    }

    /// Registers a schema under the subject unless it is already there, and returns its ID.
    pub async fn register(
        &self,
        subject: &str,
        text: &str,
        normalize: bool,
    ) -> Result<i32, RegistryError> {
        self.id(requests::register(subject, &body(self.schema_type, text, &[])), normalize).await
    }

    /// Returns the ID of a schema registered under the subject.
    pub async fn look_up(
        &self,
        subject: &str,
        text: &str,
        normalize: bool,
    ) -> Result<i32, RegistryError> {
        self.id(requests::look_up(subject, &body(self.schema_type, text, &[])), normalize).await
    }

    /// Returns the subject's latest version and its ID.
    pub async fn latest(&self, subject: &str) -> Result<(i32, Registered), RegistryError> {
        self.of_subject(subject, None).await
    }

    /// Returns the given or latest version of the subject, and its ID.
    pub async fn of_subject(
        &self,
        subject: &str,
        version: Option<i32>,
    ) -> Result<(i32, Registered), RegistryError> {
        let version = version.map_or("latest".to_owned(), |number| number.to_string());
        let response: Schema = self.transport.request(requests::version(subject, &version)).await?;
        let no_id = || RegistryError::Unusable("the registry's response has no id".to_owned());
        Ok((response.id.ok_or_else(no_id)?, self.resolve(response).await?))
    }

    /// Returns the IDs of the subject's last three versions other than `except`, including
    /// soft-deleted ones.
    pub async fn recent_ids(
        &self,
        subject: &str,
        except: Option<i32>,
    ) -> Result<Vec<i32>, RegistryError> {
        let with_deleted = |request: Request| request.with_query(&[("deleted", "true")]);
        let list = with_deleted(Request::get(&["subjects", subject, "versions"]));
        let mut versions: Vec<i32> = self.transport.request(list).await?;
        versions.retain(|version| Some(*version) != except);
        versions.sort_unstable();
        let requests: Vec<_> = (versions.iter().rev().take(RECENT_VERSIONS))
            .map(|version| with_deleted(requests::version(subject, &version.to_string())))
            .map(|request| self.transport.request::<IdResponse>(request))
            .collect();
        Ok(try_join_all(requests).await?.into_iter().map(|response| response.id).collect())
    }

    pub async fn schema(&self, id: SchemaId) -> Result<Registered, RegistryError> {
        let request = match id {
            SchemaId::Id(id) => requests::by_id(id),
            SchemaId::Guid(_) => requests::by_guid(&id.to_string()),
        };
        self.resolve(self.transport.request(request).await?).await
    }

    pub(crate) async fn guid(&self, id: i32) -> Result<[u8; 16], RegistryError> {
        let Schema { guid, .. } = self.transport.request(requests::by_id(id)).await?;
        let guid = guid.and_then(|text| u128::from_str_radix(&text.replace('-', ""), 16).ok());
        let why = "the registry returns no GUID; upgrade it, or use PrefixSchemaIdSerializer";
        guid.map(u128::to_be_bytes).ok_or_else(|| RegistryError::Unusable(why.to_owned()))
    }

    /// Returns a schema's version in a subject. Returns `None` if it is absent or access is denied,
    /// as for records copied from another topic.
    pub async fn version(
        &self,
        subject: &str,
        schema: &Registered,
    ) -> Result<Option<i32>, RegistryError> {
        let body = body(&schema.schema_type, &schema.definition.text, &schema.references);
        let request = requests::look_up(subject, &body).with_query(&[("deleted", "true")]);
        match self.transport.request(request).await {
            Ok(VersionResponse { version }) => Ok(Some(version)),
            Err(RegistryError::Refused { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    async fn id(&self, request: Request, normalize: bool) -> Result<i32, RegistryError> {
        let request = request.with_query(&[("normalize", normalize.to_string().as_str())]);
        let IdResponse { id } = self.transport.request(request).await?;
        Ok(id)
    }

    async fn resolve(&self, response: Schema) -> Result<Registered, RegistryError> {
        let actual_type = response.schema_type.as_deref().unwrap_or("AVRO");
        if ![actual_type, ANY_TYPE].contains(&self.schema_type) {
            return Err(RegistryError::Unusable(format!(
                "the schema is of type {actual_type}, not {}; use the converter for {actual_type}",
                self.schema_type
            )));
        }
        // A rule may require field encryption, so fail rather than ignore it.
        let mut rules = response.rule_set.iter().flat_map(|set| set.values());
        if rules.any(|rules| rules.as_array().is_some_and(|rules| !rules.is_empty())) {
            let why = "the schema has a rule set, and rules are not supported";
            return Err(RegistryError::Unusable(why.to_owned()));
        }
        let references = response.references.unwrap_or_default();
        let send = |request| self.transport.request(request);
        let Some(imports) = requests::imports(&references, send).await? else {
            let why = format!("the schema refers to more than {MAX_REFERENCES} others");
            return Err(RegistryError::Unusable(why));
        };
        let definition = Definition { text: response.schema, imports };
        Ok(Registered {
            definition,
            schema_type: actual_type.to_owned(),
            version: response.version,
            references,
        })
    }
}

fn body(schema_type: &str, text: &str, references: &[Reference]) -> Json {
    json!({ "schema": text, "schemaType": schema_type, "references": references })
}
