//! Mirrors: filters that send copies of requests to another backend.

use std::fmt::Display;

use api_snapshot::config::Mirror;
use operator_objects::spec::RequestMirror;

use crate::backend_ref::target;
use crate::context::RuleContext;
use crate::problem::Problem;

/// Translates a mirror. If its reference is not resolved, only the copies are dropped.
///
/// Source: gateway-api v1 `HTTPRequestMirrorFilter`.
///
/// # Errors
/// If the fraction is invalid.
pub(super) fn mirror(
    context: RuleContext<'_>,
    mirror: &RequestMirror,
    at: &dyn Display,
    unresolved: &mut Vec<Problem>,
) -> Result<Mirror, Problem> {
    let RequestMirror {
        backend_ref,
        numerator,
        denominator,
    } = mirror;
    // Other versions of the CRD may permit it.
    if *denominator == 0 || numerator > denominator {
        return Err(Problem::unsupported(format!(
            "the part {numerator}/{denominator} is not between 0 and 1; use for example percent: 10"
        ))
        .at(format_args!("{at}.requestMirror")));
    }
    let target = target(context, backend_ref, |problem| {
        let text = format!("{}; requests are served, but not mirrored", problem.text);
        unresolved
            .push(Problem { text, ..problem }.at(format_args!("{at}.requestMirror.backendRef")));
    });
    Ok(Mirror {
        target,
        numerator: *numerator,
        denominator: *denominator,
    })
}
