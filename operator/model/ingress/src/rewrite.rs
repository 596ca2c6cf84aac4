//! The annotation `rewrite-target`, for one path.

use api::expression::PathRewrite;

use crate::pattern::whole_value;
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
        let pattern = format!("(?i)^{}", whole_value(&format!("^{path}"))?);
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
    let rest = Url::parse(target)?.rest;
    let mut reply =
        Reply::redirect(302, &format!("{}$request_uri", target.strip_suffix(rest)?)).ok()?;
    if rest == "/$1" && ["/(.*)", "/?(.*)"].contains(&path.trim_end_matches('$')) {
        return Some(reply);
    }
    let constant = Rewrite::new(path, if rest.is_empty() { "/" } else { rest })
        .ok()?
        .substitution;
    if let Reply::Redirect(filter) = &mut reply {
        filter["path"] =
            serde_json::json!({"type": "ReplaceFullPath", "replaceFullPath": constant});
    }
    (!constant.contains('\\')).then_some(reply)
}
