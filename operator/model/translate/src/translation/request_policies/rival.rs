//! The policies that apply to the same requests.

use api::ObjectKey;
use api_snapshot::config::{Precedence, TargetLevel};

use crate::policy_attachment::Candidate;
use crate::request_policy::Content;

/// A policy that applies to the same requests as the one whose status is computed.
pub(super) type Rival<'a> = (&'a ObjectKey, TargetLevel, &'a Content);

/// The rivals that compete with `own` for a field, including itself.
pub(super) fn in_layer_of<'a>(
    own: &Rival<'a>,
    rivals: &[Rival<'a>],
    field: &str,
) -> Vec<Rival<'a>> {
    let layer = own.precedence(field).map(|claim| claim.layer(field));
    let competing = rivals
        .iter()
        .filter(|rival| rival.precedence(field).map(|claim| claim.layer(field)) == layer);
    competing.copied().collect()
}

impl Candidate for Rival<'_> {
    fn precedence(&self, field: &str) -> Option<Precedence<'_>> {
        let (key, level, content) = *self;
        let (_, strategy) = content.claims().find(|(name, _)| *name == field)?;
        Some(Precedence::new(key, content.created_at, level, strategy))
    }
}
