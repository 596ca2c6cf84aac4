//! The response for a request that all alternatives refuse. It tells the client how to pass one of them.

use http::header::WWW_AUTHENTICATE;
use http::{HeaderValue, StatusCode};
use shard_proxy_table::step::Step;

use super::{Chain, Passage, Progress, Stop};
use crate::base::cause::Cause;

impl Passage<'_> {
    /// Continues with the next alternative after a need was refused.
    ///
    /// # Errors
    /// The response, if there is no further alternative.
    #[cold]
    pub(super) fn after_refusal(
        &mut self,
        refusal: Stop,
        chain: Chain<'_>,
        progress: &mut Progress,
    ) -> Result<(), Stop> {
        if !progress.run.try_next_alternative(chain.steps) {
            return Err(self.refusal_of_group(refusal, chain, progress));
        }
        match refusal {
            Stop::Answered(_, Some(Cause::LoginRequired)) => {
                progress.login_redirect = Some(refusal);
            }
            Stop::Failed(cause) if cause != Cause::Unauthenticated => {
                progress.run.note_failure(cause);
            }
            _ => {}
        }
        Ok(())
    }

    /// Replaces a plain 401, or the 401 or 403 of an authorizer, by the redirect or the challenge of an earlier alternative.
    #[cold]
    pub(super) fn refusal_of_group(
        &mut self,
        last: Stop,
        chain: Chain<'_>,
        progress: &mut Progress,
    ) -> Stop {
        if let Stop::Failed(cause) | Stop::Answered(_, Some(cause)) = last
            && let Some(failure) = progress.run.earlier_failure(cause)
        {
            return failure.into();
        }
        let is_from_authorizer = match &last {
            Stop::Failed(Cause::Unauthenticated) => false,
            Stop::Answered(response, Some(Cause::Denied))
                if matches!(
                    response.status(),
                    StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN
                ) =>
            {
                true
            }
            _ => return last,
        };
        let challenge = |value| {
            Some(Stop::with_header(
                Cause::Unauthenticated,
                WWW_AUTHENTICATE,
                value,
            ))
        };
        let offers = progress
            .run
            .earlier_alternatives(chain.steps)
            .filter_map(|step| match step {
                Step::Login(_) => progress.login_redirect.take(),
                Step::Password(password) => challenge(password.challenge.clone()),
                // Clients renew their token when they see this (RFC 6750 section 3).
                Step::Token(token) if !is_from_authorizer => {
                    challenge(HeaderValue::from_static(match token.find(&self.head()) {
                        Some(_) => "Bearer error=\"invalid_token\"",
                        None => "Bearer",
                    }))
                }
                _ => None,
            });
        offers.last().unwrap_or(last)
    }
}
