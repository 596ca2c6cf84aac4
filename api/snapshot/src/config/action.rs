//! `actions` of a RouteFilter. They need format level 4.
//!
//! All values of headers, conditions, redirects and rewrites are [templates](api::template).

use api::template::Template;
use minicbor::{Decode, Encode};
use serde::Serialize;

use super::{DirectResponse, HeaderChanges};

/// What happens to a request that meets all conditions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct Action {
    /// Whether it runs before the policies of its route. Then it does not change the request.
    #[n(0)]
    pub is_early: bool,
    /// The groups of those that are not negated are numbered in order.
    #[n(1)]
    pub conditions: Vec<ActionCondition>,
    /// An empty value removes the header.
    #[n(2)]
    pub request_headers: HeaderChanges,
    /// For each response.
    #[n(3)]
    pub response_headers: HeaderChanges,
    /// For a response that is not an error.
    #[n(4)]
    pub success_headers: HeaderChanges,
    /// They apply before the other changes of the response.
    #[n(5)]
    pub replacements: Vec<HeaderReplacement>,
    /// The new header Host.
    #[n(6)]
    pub host: Option<String>,
    /// The new path.
    #[n(7)]
    pub path: Option<String>,
    /// The new query, without `?`.
    #[n(8)]
    pub query: Option<String>,
    /// It ends the request.
    #[n(9)]
    pub answer: Option<ActionAnswer>,
}

/// It holds if the pattern matches the whole value.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct ActionCondition {
    /// A template.
    #[n(0)]
    pub value: String,
    /// A regular expression.
    #[n(1)]
    pub pattern: String,
    /// Whether it holds for the other values instead.
    #[n(2)]
    pub is_negated: bool,
}

/// Replaces each line of a header of the response that the pattern matches.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct HeaderReplacement {
    /// Lower-case.
    #[n(0)]
    pub name: String,
    /// A regular expression for the whole line.
    #[n(1)]
    pub pattern: String,
    /// A template with the groups of `pattern`.
    #[n(2)]
    pub value: String,
}

/// The response of an action.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum ActionAnswer {
    /// It has no variables.
    #[n(0)]
    Direct(#[n(0)] DirectResponse),
    /// A status, and the template of the Location.
    #[n(1)]
    Redirect(#[n(0)] u16, #[n(1)] String),
}

impl Action {
    /// The templates that can use the groups of all conditions, each with its field.
    pub fn templates(&self) -> impl Iterator<Item = (&'static str, &String)> {
        let lists = [
            ("requestHeaders", &self.request_headers),
            ("responseHeaders", &self.response_headers),
            ("successHeaders", &self.success_headers),
        ];
        let of_headers = lists.into_iter().flat_map(|(field, changes)| {
            let all = changes.set.iter().chain(&changes.add);
            all.map(move |header| (field, &header.value))
        });
        let location = match &self.answer {
            Some(ActionAnswer::Redirect(_, location)) => Some(("redirect.location", location)),
            Some(ActionAnswer::Direct(_)) | None => None,
        };
        let target = [&self.host, &self.path, &self.query].into_iter().flatten();
        of_headers
            .chain(location)
            .chain(target.map(|text| ("rewrite", text)))
    }

    /// Whether a shard must find the groups of this condition.
    pub fn needs_groups(&self, condition: &ActionCondition) -> bool {
        let of_conditions = self.conditions.iter().map(|one| &one.value);
        let mut all = self.templates().map(|(_, text)| text).chain(of_conditions);
        !condition.is_negated
            && condition.pattern.contains('(')
            && all.any(|text| Template::names_group(text))
    }

    /// The patterns whose groups a shard finds.
    pub fn patterns_with_groups(&self) -> impl Iterator<Item = &String> {
        let conditions = self.conditions.iter().filter(|one| self.needs_groups(one));
        let replaced = self.replacements.iter().map(|one| &one.pattern);
        conditions.map(|one| &one.pattern).chain(replaced)
    }
}
