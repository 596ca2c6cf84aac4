//! The annotation `rewrite-target`, for one path.

use api::expression::PathRewrite;

use crate::pattern::whole_path;
use crate::reply::Reply;
use crate::values::{Parsed, Url, invalid};

/// `pathRewrite` of a RouteFilter.
#[derive(Debug, Clone, serde::Serialize)]
pub(crate) struct Rewrite {
    pattern: String,
    substitution: String,
}

impl Rewrite {
    /// As in nginx, the target replaces the whole path, and a group that `path` lacks is empty.
    pub(crate) fn new(path: &str, target: &str) -> Parsed<Self> {
        let unsupported = || {
            invalid(
                target,
                "a path without a query, in which only $1 to $9 are variables",
            )
        };
        if target.contains(['?', '\\']) || target.contains("://") {
            return Err(unsupported());
        }
        let pattern = format!("(?i)^{}", whole_path(&format!("^{path}"))?);
        let parsed = regex_syntax::parse(&pattern)
            .map_err(|_| invalid(path, r"an expression without \Q"))?;
        let groups = parsed.properties().explicit_captures_len();
        let mut pieces = target.split('$');
        let mut substitution = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let group = piece
                .bytes()
                .next()
                .filter(|digit| matches!(digit, b'1'..=b'9'));
            let group = usize::from(group.ok_or_else(unsupported)? - b'0');
            if group <= groups {
                substitution += &format!("\\{group}");
            }
            substitution += &piece[1..];
        }
        PathRewrite::new(&pattern, &substitution)?;
        Ok(Self {
            pattern,
            substitution,
        })
    }
}

/// nginx answers 302 if the target is a URL. `None` for another target, and for groups other than the whole path.
pub(crate) fn redirect(path: &str, target: &str) -> Option<Reply> {
    Url::parse(target)?;
    redirect_with(302, &format!("^{path}"), target)
}

/// Whether an expression of nginx matches each path.
pub(crate) fn matches_all_paths(regex: &str) -> bool {
    ["", "/", ".*", "/.*", "(.*)", "/(.*)", "/?(.*)"].contains(&bare(regex))
}

/// The equivalent of `rewrite REGEX TARGET` with a redirect. nginx appends the query, unless the target ends with `?`.
pub(crate) fn redirect_with(status: u32, regex: &str, target: &str) -> Option<Reply> {
    if let Some(without_query) = target.strip_suffix('?') {
        return Reply::redirect(status, without_query).ok();
    }
    let whole_path = match bare(regex) {
        "(.*)" => target.strip_suffix("$1"),
        "/(.*)" | "/?(.*)" => target.strip_suffix("/$1"),
        _ => None,
    };
    if let Some(origin) = whole_path {
        return Reply::redirect(status, &format!("{origin}$request_uri")).ok();
    }
    let (origin, rest) = match Url::parse(target) {
        Some(url) => (target.strip_suffix(url.rest)?, url.rest),
        None => (
            "$scheme://$host",
            Some(target).filter(|path| path.starts_with('/'))?,
        ),
    };
    let mut reply = Reply::redirect(status, &format!("{origin}$request_uri")).ok()?;
    let constant = Rewrite::new(
        regex.trim_start_matches('^'),
        if rest.is_empty() { "/" } else { rest },
    )
    .ok()?
    .substitution;
    if let Reply::Redirect(filter) = &mut reply {
        filter["path"] =
            serde_json::json!({"type": "ReplaceFullPath", "replaceFullPath": constant});
    }
    (!constant.contains('\\')).then_some(reply)
}

/// Without the anchors that change nothing.
fn bare(regex: &str) -> &str {
    let regex = regex.trim_start_matches('^');
    regex
        .strip_suffix('$')
        .filter(|rest| rest.ends_with(".*") || rest.ends_with(".*)"))
        .unwrap_or(regex)
}
