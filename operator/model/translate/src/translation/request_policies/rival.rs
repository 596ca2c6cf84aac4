//! The policies that apply to the same requests.

use api::ObjectKey;
use api_snapshot::config::{Layer, PolicyField, Precedence, TargetLevel};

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
    let layer = layer_of(own, field);
    let competing = rivals
        .iter()
        .filter(|rival| layer_of(rival, field) == layer);
    competing.copied().collect()
}

/// The layer in which a rival competes for a field; `None` if it neither sets nor disables it.
fn layer_of<'a>(rival: &'a Rival<'_>, name: &str) -> Option<Layer<'a>> {
    let (_, _, content) = rival;
    let field = content.fields.iter().find(|field| field.name() == name);
    let claim = rival.precedence(name)?;
    Some(claim.layer(field.is_some_and(PolicyField::is_enforced_by_each_level)))
}

impl Candidate for Rival<'_> {
    type Field = str;

    fn precedence(&self, field: &str) -> Option<Precedence<'_>> {
        let (key, level, content) = *self;
        let (_, strategy) = content.claims().find(|(name, _)| *name == field)?;
        Some(Precedence::new(key, content.created_at, level, strategy))
    }
}
