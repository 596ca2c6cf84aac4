//! `basicAuth` (RFC 7617).

use api_snapshot::config::BasicAuth;
use api_snapshot::policy_facts::PolicyDataKey;
use http::header::AUTHORIZATION;
use http::{HeaderName, HeaderValue};

use super::credential::after_prefix;
use super::head::RequestHead;
use super::{Flow, Need, Reply, stable_id};
use crate::filter::header_name;
use crate::invalid::{InvalidValue, invalid};
use crate::message::Cause;

/// The field.
#[derive(Debug)]
pub struct Password {
    /// Names the field in caches.
    pub id: [u8; 32],
    /// The users.
    pub users: PolicyDataKey,
    /// The header for the name of the user.
    pub user_header: Option<HeaderName>,
    /// The value of `WWW-Authenticate`.
    pub challenge: HeaderValue,
}

impl Password {
    pub(crate) fn compile(spec: BasicAuth) -> Result<Self, InvalidValue> {
        let challenge = format!("Basic realm=\"{}\", charset=\"UTF-8\"", spec.realm);
        Ok(Self {
            id: stable_id(&spec),
            challenge: challenge
                .try_into()
                .map_err(|_| invalid("realm", spec.realm))?,
            users: spec.users,
            user_header: spec.user_header.map(header_name).transpose()?,
        })
    }

    /// The user and the password of a request, in base64.
    pub fn find<'h>(head: &'h RequestHead<'_>) -> Option<&'h [u8]> {
        after_prefix(head.single(&AUTHORIZATION)?.as_bytes(), "Basic ")
    }

    pub(super) fn on_request<B>(&self, head: &RequestHead<'_>) -> Flow<'_, B> {
        match Self::find(head) {
            Some(_) => Flow::Need(Need::Password(self)),
            None => Flow::Respond(Reply::Refuse(Cause::Unauthenticated, Some(&self.challenge))),
        }
    }
}
