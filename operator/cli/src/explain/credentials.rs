//! The flags of curl for credentials.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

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
