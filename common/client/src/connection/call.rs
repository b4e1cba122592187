//! Requests over a connection.

use std::time::Duration;

use bytes::Bytes;
use protocol::{ApiKey, DecodeError, EncodeError, Request, frame};

use super::Connection;

/// Error for a request that received no response.
#[derive(Debug, Clone, thiserror::Error)]
pub enum CallError {
    /// No connection could be made.
    #[error("cannot connect to {address}: {reason}")]
    Connect {
        /// `host:port`.
        address: String,
        /// Error reported by the OS or the broker.
        reason: String,
    },
    /// The connection closed before the response. The request may have taken effect.
    #[error("connection to {address} ended: {reason}")]
    Disconnected {
        /// `host:port`.
        address: String,
        /// Cause of the disconnect.
        reason: String,
    },
    /// The request timed out. It may have taken effect.
    #[error("{api} at {address} was not answered within {timeout_ms} ms")]
    Timeout {
        /// `host:port`.
        address: String,
        /// The API.
        api: ApiKey,
        /// The timeout that elapsed.
        timeout_ms: u64,
    },
    /// The client and broker have no version of the API in common.
    #[error("{address} and this client have no version of {api} in common")]
    UnsupportedApi {
        /// `host:port`.
        address: String,
        /// The API.
        api: ApiKey,
    },
    /// The request cannot be encoded in the negotiated version.
    #[error(transparent)]
    Encode(#[from] EncodeError),
    /// The response cannot be decoded.
    #[error("invalid {api} response from {address}: {error}")]
    Decode {
        /// `host:port`.
        address: String,
        /// The API.
        api: ApiKey,
        /// The decoding error.
        error: DecodeError,
    },
}

impl CallError {
    /// Returns whether a retry on a new connection may succeed.
    pub fn is_retriable(&self) -> bool {
        matches!(self, Self::Connect { .. } | Self::Disconnected { .. } | Self::Timeout { .. })
            && self.fatal_auth_error().is_none()
    }

    /// Returns whether the request may have taken effect.
    pub fn may_have_happened(&self) -> bool {
        matches!(self, Self::Disconnected { .. } | Self::Timeout { .. } | Self::Decode { .. })
    }
}

impl Connection {
    /// Sends a request in the highest common version and waits for the response.
    pub async fn call<R: Request>(&self, request: &R) -> Result<R::Response, CallError> {
        self.call_up_to(request, i16::MAX, self.shared.config.request_timeout).await
    }

    /// Like [`Connection::call`], with a maximum version and a custom timeout.
    pub async fn call_up_to<R: Request>(
        &self,
        request: &R,
        max_version: i16,
        timeout: Duration,
    ) -> Result<R::Response, CallError> {
        let version = self.negotiated_version(R::KEY, max_version)?;
        self.call_version(request, version, timeout).await
    }

    /// Sends a request that has no response (`acks=0`). Returns once it is queued.
    pub async fn send_only<R: Request>(
        &self,
        request: &R,
        max_version: i16,
    ) -> Result<(), CallError> {
        let version = self.negotiated_version(R::KEY, max_version)?;
        let id = self.next_correlation();
        let client_id = Some(self.shared.config.client_id.as_str());
        let segments = frame::encode_request_segments(id, client_id, version, request)?;
        self.queue.send(segments).await.map_err(|_| self.shared.disconnected())
    }

    pub(super) async fn call_version<R: Request>(
        &self,
        request: &R,
        version: i16,
        timeout: Duration,
    ) -> Result<R::Response, CallError> {
        let frame = self.exchange(request, version, timeout).await?;
        let decoded = frame::decode_response::<R>(frame, version);
        let (_, response) = decoded.map_err(|error| CallError::Decode {
            address: self.shared.address.clone(),
            api: R::KEY,
            error,
        })?;
        self.shared.throttle.update(&response);
        Ok(response)
    }

    /// Sends a request and returns the response frame without its length prefix.
    pub(super) async fn exchange<R: Request>(
        &self,
        request: &R,
        version: i16,
        timeout: Duration,
    ) -> Result<Bytes, CallError> {
        let id = self.next_correlation();
        let client_id = Some(self.shared.config.client_id.as_str());
        let segments = frame::encode_request_segments(id, client_id, version, request)?;
        let response = self.shared.register_request(id)?;
        let exchange = async {
            if self.queue.send(segments).await.is_err() {
                return None;
            }
            response.await.ok()
        };
        match self.shared.throttle.timeout(timeout, exchange).await {
            Some(Some(frame)) => Ok(frame),
            Some(None) => Err(self.shared.disconnected()),
            None => {
                // Responses are ordered, so later requests would time out too.
                self.shared.close("a request was not answered in time");
                Err(CallError::Timeout {
                    address: self.shared.address.clone(),
                    api: R::KEY,
                    timeout_ms: u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX),
                })
            }
        }
    }

    fn negotiated_version(&self, api: ApiKey, max_version: i16) -> Result<i16, CallError> {
        self.versions
            .highest(api, max_version)
            .ok_or_else(|| CallError::UnsupportedApi { address: self.shared.address.clone(), api })
    }
}
