//! The filters ExternalAuth and ExtensionRef. One that cannot run fails its requests; it is never skipped.

use std::mem::discriminant;

use api::condition::Reason;
use api::path::normalise;
use api::{Kind, RouteKind};
use api_pool::ExternalAuthHeaders;
use api_snapshot::Level;
use api_snapshot::config::{AuthProtocol, BUFFERED_BYTES_MAX, ExternalAuth, Filter, ValuePattern};
use http::HeaderName;
use operator_objects::spec::{self, GroupKind, HttpFilter};

use crate::backend_ref::resolve;
use crate::context::FilterContext;
use crate::grants::{missing_object, wrong_group};
use crate::problem::Problem;

/// Replaces a filter that cannot run. Source: gateway-api v1 `HTTPRouteFilter.type`.
pub(crate) const FAILING_FILTER: Filter = Filter::Fail(500);

/// Why a filter cannot run.
pub(crate) enum FilterProblem {
    /// An object that it refers to is missing, forbidden or invalid.
    Unresolved(Problem),
    /// One of its own fields is invalid.
    Invalid(Problem),
}

/// Translates an ExternalAuth or ExtensionRef filter. `before` are the earlier filters of its list.
pub(crate) fn extension_filter(
    context: FilterContext<'_>,
    filter: &HttpFilter,
    before: &[Filter],
) -> (Filter, Option<FilterProblem>) {
    let result = match filter {
        HttpFilter::ExternalAuth(auth) => {
            external_auth(context, auth).map_err(FilterProblem::Invalid)
        }
        HttpFilter::ExtensionRef { kind, name } => route_filter(context, kind, name, before)
            .map(|filter| (filter, None))
            .map_err(FilterProblem::Unresolved),
        _ => Err(FilterProblem::Invalid(Problem::unsupported(
            "use the type ExternalAuth or ExtensionRef",
        ))),
    };
    match result {
        Ok((filter, unresolved)) => (filter, unresolved.map(FilterProblem::Unresolved)),
        Err(problem) => (FAILING_FILTER, Some(problem)),
    }
}

/// Also returns the problem of the backendRef. Source: GEP-1494.
fn external_auth(
    context: FilterContext<'_>,
    auth: &spec::ExternalAuth,
) -> Result<(Filter, Option<Problem>), Problem> {
    if auth.body_bytes_max > BUFFERED_BYTES_MAX {
        return Err(
            Problem::unsupported(format!("use at most {BUFFERED_BYTES_MAX}"))
                .at("externalAuth.forwardBody.maxSize"),
        );
    }
    let copies_only_listed = copies_only_listed(context, auth)?;
    let mut names = auth.request_headers.iter().chain(&auth.response_headers);
    if let Some(name) = names.find(|name| {
        name.len() > 256 || HeaderName::try_from(name.trim_start_matches(':')).is_err()
    }) {
        return Err(Problem::unsupported(format!(
            "{name:.64} is not a valid header name; remove it"
        ))
        .at("externalAuth"));
    }
    let path = format!("/{}", auth.path.trim_start_matches('/'));
    let path = normalise(&path).ok_or_else(|| {
        Problem::unsupported("is not a valid path; remove encoded slashes")
            .at("externalAuth.http.path")
    })?;
    let (kind, protocol) = match auth.is_grpc {
        true => (RouteKind::GrpcRoute, AuthProtocol::Grpc),
        false => (
            RouteKind::HttpRoute,
            AuthProtocol::Http {
                path_prefix: path.trim_end_matches('/').into(),
                response_headers: auth.response_headers.clone(),
            },
        ),
    };
    let (target, unresolved) = match resolve(
        context.view,
        context.settings,
        context.from,
        kind,
        &auth.backend_ref,
    ) {
        Ok(target) => (target, None),
        Err(unresolved) => (
            unresolved.target,
            Some(unresolved.problem.at("externalAuth.backendRef")),
        ),
    };
    let auth = ExternalAuth {
        target,
        protocol,
        request_headers: auth.request_headers.clone(),
        body_bytes_max: auth.body_bytes_max,
        copies_only_listed,
    };
    Ok((Filter::ExternalAuth(Box::new(auth)), unresolved))
}

/// Whether shards apply the rule of Gateway API v1.7.1 to a filter. The error is why that rule refuses it.
fn copies_only_listed(
    context: FilterContext<'_>,
    auth: &spec::ExternalAuth,
) -> Result<bool, Problem> {
    if auth.is_grpc || context.view.external_auth_headers() == ExternalAuthHeaders::AllByDefault {
        return Ok(false);
    }
    let refuse = |message: String| {
        Err(Problem::unsupported(message).at("externalAuth.http.allowedResponseHeaders"))
    };
    if let Some(name) = auth.refused_response_header() {
        return refuse(format!(
            "{name:.64} is a control header or not a valid header name; remove it"
        ));
    }
    let (needed, level) = (Level::LISTED_HEADERS, context.view.level());
    // An older shard would copy all headers. With a list, it copies the right ones.
    if level < needed && auth.response_headers.is_empty() {
        return refuse(format!(
            "an empty list needs format level {needed}, and the installation has {level}; list a header, or ask the platform team to finish the upgrade"
        ));
    }
    Ok(level >= needed)
}

fn route_filter(
    context: FilterContext<'_>,
    kind: &GroupKind,
    name: &str,
    before: &[Filter],
) -> Result<Filter, Problem> {
    let invalid = |message: String| {
        Problem::new(
            Reason::InvalidFilter,
            format!("{message}; its requests get status 500"),
        )
    };
    if let Some(message) = wrong_group(kind, &[Kind::RouteFilter]) {
        return Err(invalid(message));
    }
    if *kind != Kind::RouteFilter {
        return Err(invalid(format!(
            "filter {kind}.{} {name} is not supported",
            kind.group()
        )));
    }
    let key = Kind::RouteFilter.object(context.from.namespace, name);
    let object = context.view.route_filter(&key).ok_or_else(|| {
        let missing = missing_object(context.view, Reason::InvalidFilter, &key);
        Problem {
            text: invalid(missing.text).text,
            ..missing
        }
    })?;
    if before
        .iter()
        .any(|earlier| discriminant(earlier) == discriminant(&object.filter))
    {
        return Err(invalid(format!(
            "{key} has the same field as an earlier RouteFilter; keep one of them"
        )));
    }
    if let Some(mistake) = &object.mistake {
        return Err(invalid(format!("{key}: {mistake}")));
    }
    let (needed, level) = (object.level(), context.view.level());
    if needed > level {
        return Err(invalid(format!(
            "{key} needs format level {needed}, and the installation has {level}; ask the platform team to finish the upgrade"
        )));
    }
    check(context, &object.filter).map_err(|problem| invalid(format!("{key}: {problem}")))?;
    Ok(object.filter.clone())
}

/// Checks what the schema of a RouteFilter cannot express.
#[deny(
    clippy::wildcard_enum_match_arm,
    clippy::match_wildcard_for_single_variants
)]
fn check(context: FilterContext<'_>, filter: &Filter) -> Result<(), Problem> {
    match filter {
        Filter::WhileAsleep { .. }
            if !matches!(context.from.kind, Kind::HttpRoute | Kind::GrpcRoute) =>
        {
            Err(
                Problem::unsupported("a listener has no backend; move the filter to a rule")
                    .at("spec.whileAsleep"),
            )
        }
        Filter::Actions(_) if !matches!(context.from.kind, Kind::HttpRoute | Kind::GrpcRoute) => {
            Err(
                Problem::unsupported("a listener has no actions; move the filter to a rule")
                    .at("spec.actions"),
            )
        }
        Filter::SessionPersistence(_)
            if !matches!(context.from.kind, Kind::HttpRoute | Kind::GrpcRoute) =>
        {
            Err(
                Problem::unsupported("a listener has no backend; move the filter to a rule")
                    .at("spec.sessionCookie"),
            )
        }
        Filter::Actions(actions) => actions.iter().enumerate().try_for_each(|(index, action)| {
            let replaced = action.replacements.iter().map(|one| &one.pattern);
            let mut patterns = action
                .conditions
                .iter()
                .map(|one| &one.pattern)
                .chain(replaced);
            patterns.try_for_each(|text| {
                context
                    .expressions
                    .check(text, &format_args!("spec.actions[{index}]"))
            })
        }),
        Filter::BodyMatch(_) if context.from.kind != Kind::HttpRoute => Err(Problem::unsupported(
            "only a rule of an HTTPRoute can use bodyMatch",
        )),
        Filter::BodyMatch(body) if body.bytes_max > BUFFERED_BYTES_MAX => {
            Err(Problem::unsupported("use at most 1Mi").at("spec.bodyMatch.maxSize"))
        }
        Filter::BodyMatch(body) => {
            body.conditions
                .iter()
                .enumerate()
                .try_for_each(|(index, (_, value))| {
                    let ValuePattern::Regex(text) = value else {
                        return Ok(());
                    };
                    context
                        .expressions
                        .check(text, &format_args!("spec.bodyMatch.conditions[{index}]"))
                })
        }
        Filter::RequestHeaders(_)
        | Filter::ResponseHeaders(_)
        | Filter::Redirect(_)
        | Filter::Rewrite(_)
        | Filter::Fail(_)
        | Filter::Cors(_)
        | Filter::Mirror(_)
        | Filter::ExternalAuth(_)
        | Filter::SessionPersistence(_)
        | Filter::BodyLimit(_)
        | Filter::DirectResponse(_)
        | Filter::PathRewrite { .. }
        | Filter::WhileAsleep { .. } => Ok(()),
    }
}
