//! The filter RequestMirror.

use api::{Problem, problem};
use api_gateway_types::httproutes::HttpRouteRulesFiltersRequestMirror;

use super::fields::port;
use crate::spec::{BackendRef, GroupKind, RequestMirror};

/// Denominator of `percent`, and the default of `fraction.denominator`.
const PERCENT: u32 = 100;

pub(super) fn request_mirror(
    of: HttpRouteRulesFiltersRequestMirror,
) -> Result<RequestMirror, Problem> {
    // The schema does not permit negative numbers.
    let number = |value: i32| u32::try_from(value).unwrap_or_default();
    let (numerator, denominator) = match (of.percent, of.fraction) {
        (None, None) => (PERCENT, PERCENT),
        (Some(percent), None) => (number(percent), PERCENT),
        (None, Some(fraction)) => {
            let denominator = fraction.denominator.map_or(PERCENT, number);
            (number(fraction.numerator), denominator)
        }
        (Some(_), Some(_)) => {
            return Err(problem!(
                "filters.requestMirror",
                "use percent or fraction, not both"
            ));
        }
    };
    let backend = of.backend_ref;
    Ok(RequestMirror {
        backend_ref: BackendRef {
            kind: GroupKind::new(
                backend.group.as_deref().unwrap_or_default(),
                backend.kind.as_deref().unwrap_or("Service"),
            ),
            namespace: backend.namespace,
            name: backend.name,
            port: backend.port.map(port),
            weight: 1,
        },
        numerator,
        denominator,
    })
}
