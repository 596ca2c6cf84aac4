//! A request that has failed, as a response.

use api_admin::{Error, ErrorCode};
use axum::Json;
use axum::extract::rejection::{JsonRejection, QueryRejection};
use axum::response::{IntoResponse, Response};
use http::StatusCode;

/// The error of a handler.
#[derive(Debug, Clone)]
pub(crate) struct Failure(pub(crate) Error);

pub(crate) type Result<T> = std::result::Result<T, Failure>;

impl Failure {
    fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        let message = message.into();
        Self(Error { code, message })
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::Invalid, message)
    }

    pub(crate) fn unauthenticated(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::Unauthenticated, message)
    }

    pub(crate) fn forbidden(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::Forbidden, message)
    }

    /// It has no name, so that it is the same for an object that the user may not see.
    pub(crate) fn not_found() -> Self {
        Self::new(
            ErrorCode::NotFound,
            "this does not exist, or you may not see it",
        )
    }

    pub(crate) fn unavailable(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::Unavailable, message)
    }

    pub(crate) fn is(&self, code: ErrorCode) -> bool {
        self.0.code == code
    }
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0.message)
    }
}

impl std::error::Error for Failure {}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        let status = match self.0.code {
            ErrorCode::Invalid => StatusCode::BAD_REQUEST,
            ErrorCode::Unauthenticated => StatusCode::UNAUTHORIZED,
            ErrorCode::Forbidden => StatusCode::FORBIDDEN,
            ErrorCode::NotFound => StatusCode::NOT_FOUND,
            ErrorCode::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        };
        (status, Json(self.0)).into_response()
    }
}

impl From<JsonRejection> for Failure {
    fn from(rejection: JsonRejection) -> Self {
        Self::invalid(match rejection.status() {
            StatusCode::PAYLOAD_TOO_LARGE => {
                "the request has more than 1 MiB; save fewer or smaller objects".into()
            }
            _ => rejection.body_text(),
        })
    }
}

impl From<QueryRejection> for Failure {
    fn from(rejection: QueryRejection) -> Self {
        Self::invalid(rejection.body_text())
    }
}
