//! Who a password or a token says that the client is. Nothing is verified, and nothing of it is printed. [pure]

use base64::Engine;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use serde_json::Value;

/// The user in the credentials of basic authentication.
pub(crate) fn user(encoded: &[u8]) -> Option<String> {
    let encoded = str::from_utf8(encoded).ok()?.trim_end_matches('=');
    let mut decoded = STANDARD_NO_PAD.decode(encoded).ok()?;
    decoded.truncate(decoded.iter().position(|byte| *byte == b':')?);
    String::from_utf8(decoded).ok()
}

/// The claims of a JSON Web Token.
pub(crate) fn claims(token: &[u8]) -> Option<Value> {
    let payload = token.split(|byte| *byte == b'.').nth(1)?;
    let claims = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(payload).ok()?);
    claims.ok().filter(Value::is_object)
}
