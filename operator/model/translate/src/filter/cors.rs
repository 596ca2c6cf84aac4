//! CORS: which pages of other origins can read responses.

use std::fmt::Display;

use api::condition::Reason;
use api_snapshot::config::Cors;
use operator_objects::spec;

use crate::problem::Problem;

/// Translates the filter.
///
/// # Errors
/// The first invalid value. The schema rejects nearly all, but the schema of another CRD version may permit them.
pub(super) fn cors(of: &spec::Cors, at: &dyn Display) -> Result<Cors, Problem> {
    of.validated().map_err(|problem| Problem {
        reason: Reason::UnsupportedValue,
        ..problem.below(at)
    })
}

/// Rejects the filter in a backendRef: the backend of a preflight request and that of the request after it can differ.
///
/// # Errors
/// If the list contains it.
pub(crate) fn reject_cors(filters: &[spec::HttpFilter], at: &str) -> Result<(), Problem> {
    let is_cors = |filter: &spec::HttpFilter| matches!(filter, spec::HttpFilter::Cors(_));
    match filters.iter().position(is_cors) {
        Some(index) => Err(Problem::unsupported("filter type CORS is not supported for a single backend; move it to the filters of the rule").at(format_args!("{at}[{index}]"))),
        None => Ok(()),
    }
}
