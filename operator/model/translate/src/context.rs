//! The input for translating the rules of a route.

use operator_index::Index;
use operator_objects::spec::Route;

use crate::Settings;
use crate::expressions::Expressions;
use crate::grants::RefFrom;

/// A route whose rules are translated, and what they depend on.
#[derive(Clone, Copy)]
pub(crate) struct RuleContext<'a> {
    pub(crate) view: &'a Index,
    pub(crate) settings: &'a Settings,
    pub(crate) route: &'a Route,
    /// As in `RouteContext`.
    pub(crate) inherits_restrictions: bool,
    /// The regular expressions of the route.
    pub(crate) expressions: &'a Expressions<'a>,
}

/// The input for the filters that both rules and listeners can have.
#[derive(Clone, Copy)]
pub(crate) struct FilterContext<'a> {
    pub(crate) view: &'a Index,
    pub(crate) settings: &'a Settings,
    /// The object that has the filters.
    pub(crate) from: RefFrom<'a>,
    pub(crate) expressions: &'a Expressions<'a>,
}

impl<'a> RuleContext<'a> {
    pub(crate) fn filters(self) -> FilterContext<'a> {
        FilterContext {
            view: self.view,
            settings: self.settings,
            from: RefFrom::new(self.route.kind().kind(), &self.route.meta),
            expressions: self.expressions,
        }
    }
}
