//! The filters of listeners (GEP-5224).
//!
//! A listener with a filter that cannot run stays in the snapshot, and its requests get 500. Without it, a listener with a less specific
//! hostname would serve them unchecked.

use std::collections::BTreeMap;

use api::condition::Reason;
use operator_index::Index;

use crate::Settings;
use crate::context::FilterContext;
use crate::expressions::Expressions;
use crate::filter::{FAILING_FILTER, FilterProblem, extension_filter};
use crate::listener::ValidatedListener;
use crate::problem::Problem;

/// Encoded size of the filters of a listener. With the default quota, a tenant then has at most 40 MiB.
const LISTENER_BYTES_MAX: usize = 8 << 10;

/// Translates the filters of the listeners. Returns the positions of those that are not accepted, with the reason.
pub(super) fn add_filters(
    view: &Index,
    settings: &Settings,
    listeners: &mut [ValidatedListener<'_>],
) -> BTreeMap<usize, Problem> {
    let expressions = &Expressions::default();
    let mut invalid = BTreeMap::new();
    for (position, listener) in listeners
        .iter_mut()
        .enumerate()
        .filter(|(_, listener)| listener.refused.is_none())
    {
        let from = listener.source.ref_from();
        let context = FilterContext {
            view,
            settings,
            from,
            expressions,
        };
        let mut bytes = 0;
        for (index, filter) in listener.spec.filters.iter().enumerate() {
            let (filter, problem) = extension_filter(context, filter, &listener.filters);
            bytes += api_snapshot::encode(&filter).len();
            if bytes > LISTENER_BYTES_MAX {
                listener.filters = vec![FAILING_FILTER];
                invalid.insert(
                    position,
                    Problem::new(
                        Reason::InvalidListenerFilter,
                        "the filters exceed 8 KiB; use fewer headers",
                    )
                    .at("filters.requests"),
                );
                break;
            }
            listener.filters.push(filter);
            let report = |reason, problem: Problem| {
                Problem { reason, ..problem }.at(format_args!("filters.requests[{index}]"))
            };
            match problem {
                Some(FilterProblem::Invalid(problem)) => {
                    invalid
                        .entry(position)
                        .or_insert(report(Reason::InvalidListenerFilter, problem));
                }
                Some(FilterProblem::Unresolved(problem))
                    if problem.reason == Reason::RefNotPermitted =>
                {
                    listener.unresolved.push(report(problem.reason, problem));
                }
                Some(FilterProblem::Unresolved(problem)) => listener
                    .unresolved
                    .push(report(Reason::InvalidListenerFilterRef, problem)),
                None => {}
            }
        }
    }
    invalid
}
