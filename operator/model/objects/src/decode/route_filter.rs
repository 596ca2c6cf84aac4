//! RouteFilter.

mod actions;

use api::expression::{Expression, PathRewrite};
use api::{Problem, problem};
use api_pool::route_filter::{self, BodyCondition, RouteFilterSpec};
use api_snapshot::config::{
    BodyMatch, BodyPart, DirectResponse, Filter, HeaderChanges, NameValue, SessionCookie,
    SessionPersistence, ValuePattern,
};
use serde_json::Value;

use super::duration::milliseconds;
use super::fields::{list, spec};
use crate::spec::{Meta, Object, RouteFilter};

pub(super) fn route_filter(object: &Value, meta: Meta) -> Result<Object, Problem> {
    let spec: RouteFilterSpec = spec(object)?;
    let (actions, mistakes): (Vec<_>, Vec<_>) =
        spec.actions.into_iter().map(actions::action).unzip();
    let mistake = actions
        .iter()
        .zip(mistakes)
        .enumerate()
        .find_map(|(at, (action, mistake))| {
            let mistake = mistake
                .map(str::to_owned)
                .or_else(|| actions::check(action).err())?;
            Some(format!("spec.actions[{at}]: {mistake}"))
        });
    let filters = [
        spec.body_match.map(body_match),
        spec.body_limit
            .map(|limit| Filter::BodyLimit(limit.max_size.bytes())),
        spec.direct_response
            .map(|spec| Filter::DirectResponse(response(spec, 200))),
        spec.while_asleep.map(while_asleep),
        spec.session_cookie.map(|cookie| session(cookie, &meta)),
        (!actions.is_empty()).then_some(Filter::Actions(actions)),
        spec.path_rewrite.map(|rewrite| Filter::PathRewrite {
            pattern: rewrite.pattern,
            substitution: rewrite.substitution,
        }),
    ];
    let filter = filters
        .into_iter()
        .flatten()
        .next()
        .ok_or_else(|| problem!("spec", "has no filter that this version supports"))?;
    Ok(Object::RouteFilter(RouteFilter {
        meta,
        mistake: mistake.or_else(|| check_rewrite(&filter).err()),
        filter,
    }))
}

fn check_rewrite(filter: &Filter) -> Result<(), String> {
    if let Filter::PathRewrite {
        pattern,
        substitution,
    } = filter
    {
        let expression = Expression::new(pattern)
            .map_err(|error| format!("spec.pathRewrite.pattern: {error}"))?;
        if expression.is_extended() {
            return Err(r"spec.pathRewrite.pattern: a rewrite cannot use \Q, Unicode classes or very complex expressions; escape characters with \, and repeat parts less often".into());
        }
        PathRewrite::new(pattern, substitution)
            .map_err(|mistake| format!("spec.pathRewrite.{mistake}"))?;
    }
    Ok(())
}

fn body_match(spec: route_filter::BodyMatch) -> Filter {
    Filter::BodyMatch(BodyMatch {
        content_types: list(Some(spec.content_types), |name| name.to_ascii_lowercase()),
        bytes_max: spec
            .max_size
            .map_or(64 * 1024, |size| size.bytes())
            .try_into()
            .unwrap_or(u32::MAX),
        conditions: list(Some(spec.conditions), condition),
    })
}

fn condition(spec: BodyCondition) -> (BodyPart, ValuePattern) {
    let part = match (spec.from.as_str(), spec.name) {
        // RFC 6901 section 4.
        ("JSON", Some(pointer)) => BodyPart::Json(
            pointer
                .split('/')
                .skip(1)
                .map(|segment| segment.replace("~1", "/").replace("~0", "~"))
                .collect(),
        ),
        (_, Some(name)) => BodyPart::Form(name),
        (_, None) => BodyPart::Text,
    };
    let value = match spec.type_.as_deref() {
        Some("RegularExpression") => ValuePattern::Regex(format!("(?s){}", spec.value)),
        Some("Contains") => ValuePattern::Regex(format!("(?s).*{}.*", regex::escape(&spec.value))),
        _ => ValuePattern::Exact(spec.value),
    };
    (part, value)
}

/// The rules that use the RouteFilter share their sessions.
fn session(spec: route_filter::SessionCookie, meta: &Meta) -> Filter {
    let timeout_ms = spec
        .max_age
        .as_deref()
        .and_then(milliseconds)
        .filter(|ms| *ms > 0);
    Filter::SessionPersistence(Box::new(SessionPersistence {
        name: spec.name,
        cookie: Some(SessionCookie {
            path: spec.path.unwrap_or_else(|| "/".into()),
            is_permanent: timeout_ms.is_some(),
        }),
        timeout_secs: timeout_ms.map(|ms| u32::try_from(ms.div_ceil(1000)).unwrap_or(u32::MAX)),
        key: SessionPersistence::derive_key(&meta.uid, &meta.name),
    }))
}

fn while_asleep(spec: route_filter::WhileAsleep) -> Filter {
    let wakes = spec.wake.unwrap_or(true);
    // A client must not take a waiting page for the result of its request, and a cache must not keep the page.
    let mut response = Box::new(response(spec.response, if wakes { 503 } else { 200 }));
    add_default(&mut response.headers, "cache-control", "no-store");
    Filter::WhileAsleep { wakes, response }
}

pub(super) fn header_changes(spec: route_filter::HeaderChanges) -> HeaderChanges {
    let route_filter::HeaderChanges { set, add, remove } = spec;
    let [set, add] = [set, add].map(headers);
    let remove = remove
        .iter()
        .map(|name| name.to_ascii_lowercase())
        .collect();
    HeaderChanges { set, add, remove }
}

pub(super) fn headers(specs: Vec<route_filter::LongHeader>) -> Vec<NameValue> {
    list(Some(specs), |header| NameValue {
        name: header.name.to_ascii_lowercase(),
        value: header.value,
    })
}

fn response(spec: route_filter::DirectResponse, default_status: i32) -> DirectResponse {
    let mut headers = list(Some(spec.headers), |header| NameValue {
        name: header.name.to_ascii_lowercase(),
        value: header.value,
    });
    let content_type = spec
        .content_type
        .as_deref()
        .unwrap_or("text/plain; charset=utf-8");
    add_default(&mut headers, "content-type", content_type);
    DirectResponse {
        status: spec.status_code.unwrap_or(default_status) as u16,
        headers,
        body: spec.body.map(|body| body.inline).unwrap_or_default(),
    }
}

fn add_default(headers: &mut Vec<NameValue>, name: &str, value: &str) {
    if headers.iter().all(|header| header.name != name) {
        headers.push(NameValue {
            name: name.into(),
            value: value.into(),
        });
    }
}
