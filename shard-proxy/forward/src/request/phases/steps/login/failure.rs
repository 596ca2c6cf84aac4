//! Tells the user and the log why an issuer has refused a login. Source: RFC 6749 sections 4.1.2.1 and 5.2.

use bytes::Bytes;
use serde_json::Value;

use crate::base::cause::Cause;
use crate::request::phases::steps::Stop;
use crate::request::respond;
use crate::request::response_body::ResponseBody;

const DESCRIPTION_CHARS_MAX: usize = 300;

/// The fields `error` and `error_description` of an issuer.
pub(super) struct IssuerError {
    code: String,
    description: String,
}

impl IssuerError {
    /// Some issuers quote the request, so the description loses the `secrets`.
    pub(super) fn new(code: &str, description: &str, secrets: &[&str]) -> Self {
        let secrets = secrets.iter().filter(|secret| !secret.is_empty());
        let description = secrets.fold(description.to_owned(), |text, secret| {
            text.replace(secret, "[redacted]")
        });
        // Anyone can write a link to the callback, so a page shows no free text.
        let is_word = (1..=64).contains(&code.len())
            && code
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        Self {
            code: if is_word { code } else { "unknown" }.to_owned(),
            description: description.chars().take(DESCRIPTION_CHARS_MAX).collect(),
        }
    }

    /// The error in a response of the token endpoint.
    pub(super) fn of_response(response: &Value, secrets: &[&str]) -> Self {
        let [code, description] =
            ["error", "error_description"].map(|name| response[name].as_str().unwrap_or_default());
        Self::new(code, description, secrets)
    }

    /// For the log.
    pub(super) fn reason(&self, event: &str) -> String {
        let reason = format!("{event} with the error {}", self.code);
        match self.description.as_str() {
            "" => reason,
            description => format!("{reason}: {description:?}"),
        }
    }

    /// The usual response for a cause, with the code.
    pub(super) fn page(&self, cause: Cause) -> Stop {
        let mut response = respond::failed(cause);
        let text = format!(
            "{}the issuer has reported the error {}\n",
            cause.text(),
            self.code
        );
        *response.body_mut() = ResponseBody::full(Bytes::from(text));
        Stop::Answered(Box::new(response), Some(cause))
    }
}
