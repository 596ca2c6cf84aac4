//! Reviews tokens with the API server.

use k8s_openapi::api::authentication::v1::{TokenReview, TokenReviewSpec};
use kube::api::PostParams;
use kube::{Api, Client};

use crate::{ReviewError, TokenOwner, TokenReviewer};

/// Audience of the tokens that shards send.
pub const AUDIENCE: &str = "shardway.dev";
/// Key of the pod's name in the `extra` fields of a TokenReview.
const POD_NAME: &str = "authentication.kubernetes.io/pod-name";

pub(super) struct KubeReviewer(Api<TokenReview>);

impl KubeReviewer {
    pub(super) fn new(client: Client) -> Self {
        Self(Api::all(client))
    }
}

#[tonic::async_trait]
impl TokenReviewer for KubeReviewer {
    async fn review(&self, token: &str) -> Result<TokenOwner, ReviewError> {
        let review = TokenReview {
            spec: TokenReviewSpec {
                audiences: Some(vec![AUDIENCE.into()]),
                token: Some(token.to_owned()),
            },
            ..TokenReview::default()
        };
        let reviewed = self.0.create(&PostParams::default(), &review).await;
        owner(reviewed.map_err(|error| ReviewError::Unavailable(error.into()))?)
    }
}

/// Returns the owner of a reviewed token.
///
/// An API server that does not support audiences authenticates a token for any audience and returns none. Such a token is
/// rejected.
fn owner(review: TokenReview) -> Result<TokenOwner, ReviewError> {
    let status = review.status.unwrap_or_default();
    if !status.authenticated.unwrap_or_default() {
        let reason = status.error.unwrap_or_else(|| "not authenticated".into());
        return Err(ReviewError::Rejected(reason));
    }
    let audiences = status.audiences.unwrap_or_default();
    if !audiences.iter().any(|audience| audience == AUDIENCE) {
        let reason = format!("its audience is not {AUDIENCE}");
        return Err(ReviewError::Rejected(reason));
    }
    let user = status.user.unwrap_or_default();
    let pod = user.extra.and_then(|mut extra| {
        let names = extra.remove(POD_NAME)?;
        names.into_iter().next()
    });
    Ok(TokenOwner {
        account: user.username.unwrap_or_default(),
        pod,
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use k8s_openapi::api::authentication::v1::{TokenReviewStatus, UserInfo};

    use super::*;

    #[test]
    fn a_token_is_accepted_only_for_our_audience() {
        let user = UserInfo {
            username: Some("system:serviceaccount:ns:shardway-shard".into()),
            extra: Some([(POD_NAME.to_owned(), vec!["default-shard-1".to_owned()])].into()),
            ..UserInfo::default()
        };
        let check = |authenticated, audience: Option<&str>| {
            let status = TokenReviewStatus {
                authenticated: Some(authenticated),
                audiences: audience.map(|audience| vec![audience.to_owned()]),
                user: Some(user.clone()),
                error: None,
            };
            owner(TokenReview {
                status: Some(status),
                ..TokenReview::default()
            })
        };
        let owner = check(true, Some(AUDIENCE)).unwrap();
        assert_eq!(owner.account, "system:serviceaccount:ns:shardway-shard");
        assert_eq!(owner.pod.as_deref(), Some("default-shard-1"));
        for (authenticated, audience) in [
            (false, Some(AUDIENCE)),
            (true, None),
            (true, Some("https://kubernetes.default.svc")),
        ] {
            let error = check(authenticated, audience).unwrap_err();
            assert!(matches!(error, ReviewError::Rejected(_)), "{error}");
        }
    }
}
