//! DescribeClientQuotas and AlterClientQuotas (KIP-546).

use protocol::messages::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest,
    DescribeClientQuotasResponse, alter_client_quotas_request,
    alter_client_quotas_response as altered, describe_client_quotas_response as described,
};
use protocol::{ErrorCode, Str};
use quorum::controller::{AlterQuotas, QuotaChange};
use security::quota::{Entity, Filter, Limits, QuotaError};

use super::submit_error_response;
use crate::cluster::ControllerHandle;
use crate::image_cell::ImageCell;
use crate::session::RequestContext;

pub(crate) async fn describe(
    images: &ImageCell,
    _ctx: &RequestContext,
    request: DescribeClientQuotasRequest,
    _version: i16,
) -> DescribeClientQuotasResponse {
    let components = request.components.iter();
    let components = components.map(|c| (&*c.entity_type, c.match_type, c.match_.as_deref()));
    let (code, error_message, entries) = match Filter::from_components(components, request.strict) {
        Ok(filter) => {
            let image = images.load();
            let all = image.quotas().all().entities().iter();
            let entries = all.filter(|(entity, _)| filter.matches(entity)).map(entry);
            (ErrorCode::NONE, None, Some(entries.collect()))
        }
        Err(error) => {
            let code = match &error {
                QuotaError::UnknownType(name) if !name.is_empty() => ErrorCode::UNSUPPORTED_VERSION,
                _ => ErrorCode::INVALID_REQUEST,
            };
            (code, Some(message(&error)), None)
        }
    };
    DescribeClientQuotasResponse { throttle_time_ms: 0, error_code: code.0, error_message, entries }
}

fn entry((entity, limits): (&Entity, &Limits)) -> described::EntryData {
    let parts = entity.parts().map(|(entity_type, name)| described::EntityData {
        entity_type: Str::copy(entity_type),
        entity_name: name.map(Str::copy),
    });
    let values =
        limits.iter().map(|(kind, value)| described::ValueData { key: kind.key().into(), value });
    described::EntryData { entity: parts.collect(), values: values.collect() }
}

pub(crate) async fn alter(
    controller: &ControllerHandle,
    _ctx: &RequestContext,
    request: AlterClientQuotasRequest,
    _version: i16,
) -> AlterClientQuotasResponse {
    let changes: Vec<_> = request.entries.iter().map(change).collect();
    let valid = changes.iter().flatten().cloned().collect();
    let submitted = controller.submit(AlterQuotas::new(valid, request.validate_only)).await;
    let mut results = submitted.map(Vec::into_iter).map_err(|error| submit_error_response(&error));
    let invalid = |error: QuotaError| (ErrorCode::INVALID_REQUEST.0, Some(message(&error)));
    let entries = request.entries.into_iter().zip(changes).map(|(entry, change)| {
        let failure = match (change, &mut results) {
            (Err(error), _) => Some(invalid(error)),
            (Ok(_), Ok(results)) => results.next().and_then(Result::err).map(invalid),
            (Ok(_), Err(error)) => Some(error.clone()),
        };
        let (error_code, error_message) = failure.unwrap_or_default();
        let parts = entry.entity.into_iter().map(|part| altered::EntityData {
            entity_type: part.entity_type,
            entity_name: part.entity_name,
        });
        altered::EntryData { error_code, error_message, entity: parts.collect() }
    });
    AlterClientQuotasResponse { throttle_time_ms: 0, entries: entries.collect() }
}

fn change(entry: &alter_client_quotas_request::EntryData) -> Result<QuotaChange, QuotaError> {
    let parts = entry.entity.iter().map(|part| (&*part.entity_type, part.entity_name.as_deref()));
    let ops = entry.ops.iter().map(|op| (op.key.to_string(), (!op.remove).then_some(op.value)));
    Ok((Entity::from_parts(parts)?, ops.collect()))
}

/// Bounds the error message, which may quote request strings of the maximum length.
fn message(error: &QuotaError) -> Str {
    const MAX_CHARS: usize = 1000;
    Str::from(error.to_string().chars().take(MAX_CHARS).collect::<String>())
}
