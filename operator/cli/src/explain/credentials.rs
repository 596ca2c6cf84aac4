//! Who a password or a token says that the client is. Nothing is verified, and nothing of it is printed. [pure]

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use serde_json::Value;

/// The flags of curl for credentials.
#[derive(Debug, clap::Args)]
#[group(multiple = false)]
pub(super) struct Credentials {
    /// User and password for basic authentication, as in curl. The password is not checked
    #[arg(short = 'u', value_name = "USER:PASSWORD")]
    user_and_password: Option<String>,
    /// Bearer token, as in curl. Its signature is not checked
    #[arg(long, value_name = "TOKEN")]
    oauth2_bearer: Option<String>,
}

impl Credentials {
    /// The header that curl would send.
    pub(super) fn header(&self) -> Option<String> {
        let basic = self
            .user_and_password
            .as_ref()
            .map(|pair| format!("Authorization: Basic {}", STANDARD.encode(pair)));
        basic.or_else(|| {
            Some(format!(
                "Authorization: Bearer {}",
                self.oauth2_bearer.as_ref()?
            ))
        })
    }
}

/// The user in the credentials of basic authentication.
pub(super) fn user(encoded: &[u8]) -> Option<String> {
    let encoded = str::from_utf8(encoded).ok()?.trim_end_matches('=');
    let mut decoded = STANDARD_NO_PAD.decode(encoded).ok()?;
    decoded.truncate(decoded.iter().position(|byte| *byte == b':')?);
    String::from_utf8(decoded).ok()
}

/// The claims of a JSON Web Token.
pub(super) fn claims(token: &[u8]) -> Option<Value> {
    let payload = token.split(|byte| *byte == b'.').nth(1)?;
    let claims = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(payload).ok()?);
    claims.ok().filter(Value::is_object)
}
