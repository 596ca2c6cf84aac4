//! Replaces invalid matches by valid ones that select at least the same requests, with at least the same precedence.
//!
//! | invalid part | replacement |
//! |---|---|
//! | expression for a header or a query parameter | any value, so that the number of conditions stays |
//! | path | an expression for all paths below its literal segments, because expressions come before prefixes |
//! | name of a header, HTTP method, expression for a gRPC service or method | none; the match comes first among those of its path |

use api_snapshot::config::{GrpcCondition, PathMatch, RouteMatch, ValueMatch, ValuePattern};
use http::HeaderName;
use operator_objects::spec::{
    GrpcMatch, GrpcMethodMatch, HttpMatch, HttpPathMatch, HttpValueMatch, PathMatchType,
    ValueMatchType,
};

use super::{grpc, http as http_rule};
use crate::expressions::Expressions;

const ANY_VALUE: &str = "(?s).*";
/// Number of literal characters that a replacement for a path keeps, so that its table is small.
const LITERAL_MAX: usize = 64;

/// The valid expressions that can stay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Usable {
    All,
    /// Those that older shards accept.
    NotExtended,
}

/// The fields of a [`RuleSpec`](api_snapshot::config::RuleSpec) that select requests.
#[derive(Debug, Default)]
pub(super) struct Matches {
    pub(super) list: Vec<RouteMatch>,
    pub(super) grpc: Vec<GrpcCondition>,
    pub(super) widened: Vec<u16>,
}

/// Widens the matches of one rule.
#[derive(Clone, Copy)]
pub(super) struct Widener<'a> {
    pub(super) expressions: &'a Expressions<'a>,
    pub(super) usable: Usable,
}

impl Widener<'_> {
    pub(super) fn http(self, list: &[HttpMatch]) -> Matches {
        let mut matches = Matches::default();
        for (index, one) in (0..).zip(list) {
            let path = http_rule::path(self.expressions, &one.path, &"").ok();
            let path =
                path.filter(|path| !matches!(path, PathMatch::Regex(text) if !self.can_use(text)));
            let method = http_rule::method(one.method.as_deref(), &"");
            let (headers, lacks_header) = self.headers(&one.headers);
            if path.is_none() || method.is_err() || lacks_header {
                matches.widened.push(index);
            }
            matches.list.push(RouteMatch {
                path: path.unwrap_or_else(|| self.paths_below(&one.path)),
                method: method.unwrap_or_default(),
                headers,
                query: self.values(&one.query, str::to_owned),
            });
        }
        matches.or_all()
    }

    pub(super) fn grpc(self, list: &[GrpcMatch]) -> Matches {
        let mut matches = Matches::default();
        for (index, one) in (0..).zip(list) {
            let (headers, lacks_header) = self.headers(&one.headers);
            let call = one.method.as_ref().map(|call| self.usable_call(call));
            let translated = call
                .as_ref()
                .map(|call| grpc::call(self.expressions, call, &""));
            if lacks_header || call != one.method || matches!(translated, Some(Err(_))) {
                matches.widened.push(index);
            }
            let (path, service, method) = match translated {
                None => (PathMatch::Prefix("/".into()), None, None),
                Some(Ok(translated)) => translated,
                // Its path is unknown, and would come before the prefix `/`.
                Some(Err(_)) => (PathMatch::Regex(ANY_VALUE.into()), None, None),
            };
            if service.is_some() || method.is_some() {
                matches.grpc.push(GrpcCondition {
                    match_index: index,
                    service,
                    method,
                });
            }
            matches.list.push(RouteMatch {
                path,
                method: None,
                headers,
                query: Vec::new(),
            });
        }
        matches.or_all()
    }

    fn can_use(self, text: &str) -> bool {
        self.expressions.check(text, &"").is_ok()
            && (self.usable == Usable::All || !self.expressions.is_extended(text))
    }

    /// The condition without the expressions that cannot be used.
    fn usable_call(self, call: &GrpcMethodMatch) -> GrpcMethodMatch {
        let is_usable = |text: &String| call.kind == ValueMatchType::Exact || self.can_use(text);
        GrpcMethodMatch {
            kind: call.kind,
            service: call.service.clone().filter(is_usable),
            method: call.method.clone().filter(is_usable),
        }
    }

    /// Also returns whether a condition is omitted.
    fn headers(self, list: &[HttpValueMatch]) -> (Vec<ValueMatch>, bool) {
        let mut headers = self.values(list, str::to_ascii_lowercase);
        let count = headers.len();
        headers.retain(|header| HeaderName::from_bytes(header.name.as_bytes()).is_ok());
        let lacks_one = headers.len() < count;
        (headers, lacks_one)
    }

    /// Of several entries with the same name, only the first is used, as in a valid match.
    fn values(self, list: &[HttpValueMatch], normalise: fn(&str) -> String) -> Vec<ValueMatch> {
        let mut values: Vec<ValueMatch> = Vec::with_capacity(list.len());
        for one in list {
            let name = normalise(&one.name);
            if values.iter().any(|other| other.name == name) {
                continue;
            }
            let value = match one.kind {
                ValueMatchType::Exact => ValuePattern::Exact(one.value.clone()),
                _ if self.can_use(&one.value) => ValuePattern::Regex(one.value.clone()),
                _ => ValuePattern::Regex(ANY_VALUE.into()),
            };
            values.push(ValueMatch { name, value });
        }
        values
    }

    fn paths_below(self, path: &HttpPathMatch) -> PathMatch {
        let text = expression_below(path);
        self.expressions.count_replacement(&text);
        PathMatch::Regex(text)
    }
}

impl Matches {
    /// Those that the user has written; `None` if there is none, or if the positions matter.
    pub(super) fn without_replacements(mut self) -> Option<Self> {
        let has_any_value = |one: &RouteMatch| {
            one.headers
                .iter()
                .chain(&one.query)
                .any(|condition| condition.value == ValuePattern::Regex(ANY_VALUE.into()))
        };
        let (count, widened) = (self.list.len(), std::mem::take(&mut self.widened));
        let valid = (0..)
            .zip(self.list)
            .filter(|(position, one)| !widened.contains(position) && !has_any_value(one));
        self.list = valid.map(|(_, one)| one).collect();
        (!self.list.is_empty() && (self.grpc.is_empty() || self.list.len() == count))
            .then_some(self)
    }

    /// A rule without matches selects all requests.
    fn or_all(mut self) -> Self {
        if self.list.is_empty() {
            self.list.push(RouteMatch {
                path: PathMatch::Prefix("/".into()),
                method: None,
                headers: Vec::new(),
                query: Vec::new(),
            });
        }
        self
    }
}

/// An expression for the complete segments before the first special character, and all paths below: `/admin(/.*)?` for `^/admin/v(1`.
fn expression_below(path: &HttpPathMatch) -> String {
    let is_expression = path.kind == PathMatchType::RegularExpression;
    let text = path.value.trim_start_matches('^');
    let (flags, text) = text
        .strip_prefix("(?i)")
        .map_or(("", text), |text| ("(?i)", text));
    let text = text.trim_start_matches('^');
    if is_expression && (!text.starts_with('/') || has_other_beginning(text)) {
        return "/.*".into();
    }
    let text = text.trim_start_matches('/');
    let is_literal = |byte: &u8| byte.is_ascii_alphanumeric() || b"/-_".contains(byte);
    let length = text
        .bytes()
        .take(LITERAL_MAX)
        .take_while(is_literal)
        .count();
    // A repetition can make the last character optional, also if it is a slash.
    let is_repeated = text[length..].starts_with(['?', '*', '{']);
    let literal = &text[..length.saturating_sub(usize::from(is_repeated))];
    let literal = literal.find("//").map_or(literal, |at| &literal[..=at]);
    match literal.rsplit_once('/') {
        Some((segments, _)) => format!("{flags}/{segments}(/.*)?"),
        None => "/.*".into(),
    }
}

/// Whether an alternative may begin with other segments than the first one. The mistake can be a parenthesis, so an alternative that looks
/// like a path counts at any depth.
fn has_other_beginning(text: &str) -> bool {
    let (mut depth, mut in_class) = (0_i32, false);
    let mut bytes = text.bytes().peekable();
    while let Some(byte) = bytes.next() {
        match byte {
            b'\\' => _ = bytes.next(),
            b'[' | b']' => in_class = byte == b'[',
            b'(' if !in_class => depth += 1,
            b')' if !in_class => depth -= 1,
            b'|' if depth <= 0 || matches!(bytes.peek(), Some(b'/' | b'^')) => return true,
            _ => {}
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_keeps_only_the_segments_that_all_its_requests_have() {
        for (invalid, expected) in [
            ("^/admin/v(1", "/admin(/.*)?"),
            ("/a/b/(?!x).*", "/a/b(/.*)?"),
            ("(?i)^/admin/(a|b", "(?i)/admin(/.*)?"),
            ("/a/b/?(", "/a(/.*)?"),
            ("/a//b/(", "/a(/.*)?"),
            ("/admin(", "/.*"),
            ("/admin/a|secret(", "/.*"),
            ("/admin/(a|/secret", "/.*"),
            (r"/admin/\([(]|.*\1", "/.*"),
            ("admin/.*", "/.*"),
        ] {
            let path = HttpPathMatch {
                kind: PathMatchType::RegularExpression,
                value: invalid.into(),
            };
            assert_eq!(expression_below(&path), expected, "{invalid}");
        }
    }
}
