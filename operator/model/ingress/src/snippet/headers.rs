//! The directives for headers. nginx computes their values after it has run all other directives.

use serde_json::{Value, json};

use super::condition::Split;
use super::text::{Cases, Piece, Text};
use super::variables::Variables;
use super::{Snippet, unsupported};
use crate::values::{self, Parsed, token};

/// Values of `proxy_set_header` that shards send by themselves.
const SENT_BY_SHARDS: [(&str, &str); 9] = [
    ("upgrade", "$http_upgrade websocket"),
    (
        "connection",
        "$connection_upgrade $http_connection upgrade keep-alive",
    ),
    ("host", "$host $http_host $best_http_host"),
    ("x-forwarded-host", "$host $http_host $best_http_host"),
    ("x-forwarded-for", "$remote_addr $proxy_add_x_forwarded_for"),
    ("x-forwarded-proto", "$scheme $pass_access_scheme"),
    ("x-forwarded-port", "$server_port $pass_port"),
    ("x-real-ip", "$remote_addr"),
    ("x-request-id", "$req_id $request_id"),
];
/// Headers that belong to the connection or frame the message.
const RESERVED: [&str; 5] = [
    "host",
    "connection",
    "upgrade",
    "content-length",
    "transfer-encoding",
];

/// A change of one header. An empty value removes the header, or adds nothing.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct HeaderLine {
    pub(crate) source: Source,
    /// Lower-case.
    pub(crate) name: String,
    pub(crate) value: Cases,
}

/// The directive that a line comes from. The variants are in the order in which nginx applies them, and sorting relies on that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    /// `more_set_input_headers`.
    Input,
    /// `proxy_set_header`.
    Proxy,
    /// `proxy_hide_header`.
    Hide,
    /// `more_set_headers`.
    Replace,
    /// `expires`; empty for `off`.
    Expires,
    /// `add_header`, with whether it has `always`.
    Add(bool),
}

impl HeaderLine {
    pub(crate) fn constant(source: Source, name: &str, value: &str) -> Self {
        Self {
            source,
            name: name.to_ascii_lowercase(),
            value: Cases::always(Text::literal(value)),
        }
    }

    pub(crate) fn parse(
        source: Source,
        [name, value]: [&str; 2],
        variables: &Variables,
        branch: Option<&Split>,
    ) -> Parsed<Self> {
        // A line that begins with a space continues the one before.
        let lines = Vec::from_iter(value.split("\n ").map(str::trim));
        let value = variables.expand(&lines.join(" "), branch)?;
        for piece in value.0.iter().flat_map(|(_, text)| &text.0) {
            if let Piece::Literal(text) = piece {
                values::literal(text)?;
            }
        }
        Ok(Self {
            source,
            name: header_name(name)?,
            value,
        })
    }

    pub(crate) fn applies_to_all_statuses(&self) -> bool {
        !matches!(self.source, Source::Expires | Source::Add(false))
    }

    /// The headers of the authorizer in its value.
    pub(crate) fn of_authorizer(&self) -> impl Iterator<Item = &str> {
        self.value
            .0
            .iter()
            .flat_map(|(_, text)| text.of_authorizer())
    }

    /// The lines for a response in the order of nginx. `blocks` has the lines of each block around it, the outermost first.
    pub(crate) fn of_response<'l>(blocks: &[&[&'l Self]]) -> Vec<&'l Self> {
        let all = || blocks.iter().flat_map(|lines| lines.iter().copied());
        let is_added = |line: &&Self| matches!(line.source, Source::Add(_));
        let mut lines = Vec::from_iter(all().filter(|line| line.source < Source::Expires));
        lines.sort_by_key(|line| line.source);
        lines.extend(
            all()
                .rfind(|line| line.source == Source::Expires)
                .filter(|line| line.value.constant() != Some("")),
        );
        // A block inherits `add_header` only if it has none.
        let innermost = blocks.iter().rfind(|lines| lines.iter().any(is_added));
        lines.extend(
            innermost
                .into_iter()
                .flat_map(|lines| lines.iter().copied())
                .filter(is_added),
        );
        lines
    }
}

impl Snippet {
    /// Sets a header of requests, as `proxy_set_header`.
    pub(crate) fn set_request_header(&mut self, name: &str, value: &str) -> Parsed<()> {
        if is_sent_by_shards(name, value) {
            return Ok(());
        }
        let line = HeaderLine::parse(Source::Proxy, [name, value], &self.variables, None);
        // If the value is lost, the backend must not get that of the client.
        let removal = HeaderLine::constant(Source::Proxy, &header_name(name)?, "");
        self.request.push(line.clone().unwrap_or(removal));
        line.map(drop)
    }

    /// Sets a header of responses, as `more_set_headers`.
    pub(crate) fn set_response_header(&mut self, name: &str, value: &str) -> Parsed<()> {
        self.response.push(HeaderLine::parse(
            Source::Replace,
            [name, value],
            &self.variables,
            None,
        )?);
        Ok(())
    }
}

/// The lines of a directive that can also be in a block `if`. `None` for another directive.
pub(super) fn lines(
    words: &[&str],
    variables: &Variables,
    branch: Option<&Split>,
) -> Option<Parsed<Vec<HeaderLine>>> {
    let line = |source, name: &str, value: &str| {
        HeaderLine::parse(source, [name, value], variables, branch)
    };
    let (source, arguments) = match words {
        // Shards frame the response.
        ["add_header", name, ..] if name.eq_ignore_ascii_case("content-length") => {
            return Some(Ok(Vec::new()));
        }
        ["add_header", name, value, flag @ ..] if matches!(flag, [] | ["always"]) => {
            return Some(line(Source::Add(!flag.is_empty()), name, value).map(|line| vec![line]));
        }
        ["expires", time] => {
            return Some(cache_control(time).map(|value| {
                vec![HeaderLine::constant(
                    Source::Expires,
                    "cache-control",
                    &value,
                )]
            }));
        }
        ["more_set_headers" | "more_clear_headers", arguments @ ..] => (Source::Replace, arguments),
        [
            "more_set_input_headers" | "more_clear_input_headers",
            arguments @ ..,
        ] => (Source::Input, arguments),
        _ => return None,
    };
    // The module ends a name at a colon or a space, and skips both before the value.
    let is_separator = |c: char| c == ':' || c.is_ascii_whitespace();
    let of_argument = |text: &&str| match text.trim_start().split_once(is_separator) {
        _ if text.starts_with('-') => Err(unsupported()),
        Some((name, value)) if words[0].starts_with("more_set") => {
            line(source, name, value.trim_start_matches(is_separator))
        }
        _ => line(source, text.trim_end_matches([':', ' ']), ""),
    };
    Some(arguments.iter().map(of_argument).collect())
}

/// `replaceInResponse` for the directives that edit Location and Set-Cookie. `None` for another directive.
pub(super) fn replacement(
    words: &[&str],
    variables: &Variables,
) -> Option<Parsed<Vec<Replacement>>> {
    let escape = regex_syntax::escape;
    let (name, pattern, before, value, after) = match words {
        ["proxy_redirect", "off" | "default"]
        | [
            "proxy_cookie_domain" | "proxy_cookie_path" | "proxy_cookie_flags",
            "off",
        ] => return Some(Ok(Vec::new())),
        [
            "proxy_redirect" | "proxy_cookie_domain" | "proxy_cookie_path",
            from,
            _,
        ] if from.starts_with('~') || from.contains('$') => {
            return Some(Err(values::invalid(
                from,
                "a text without an expression or variables",
            )));
        }
        ["proxy_redirect", from, to] => (
            "location",
            format!("{}(.*)", escape(from)),
            "",
            (*to).to_owned(),
            "${1}",
        ),
        ["proxy_cookie_domain", from, to] => {
            let pattern = format!(
                r"(?i)(.*; *domain=)\.?{}(;.*)?",
                escape(from.trim_start_matches('.'))
            );
            ("set-cookie", pattern, "${1}", (*to).to_owned(), "${2}")
        }
        ["proxy_cookie_path", from, to] => (
            "set-cookie",
            format!("(.*; *(?i:path)=){}(.*)", escape(from)),
            "${1}",
            (*to).to_owned(),
            "${2}",
        ),
        ["proxy_cookie_flags", cookie, flags @ ..] => match cookie_flags(cookie, flags) {
            Ok((pattern, attributes)) => ("set-cookie", pattern, "${1}", attributes, ""),
            Err(error) => return Some(Err(error)),
        },
        _ => return None,
    };
    Some(variables.expand_to_one(&value).map(|value| {
        let refresh = (name == "location").then(|| Replacement {
            name: "refresh",
            pattern: format!("(.*?(?i:url)=){pattern}"),
            value: value.clone(),
            around: ["${1}", "${2}"],
        });
        let own = Replacement {
            name,
            pattern,
            value,
            around: [before, after],
        };
        [own].into_iter().chain(refresh).collect()
    }))
}

/// An item of `replaceInResponse`.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Replacement {
    pub(crate) name: &'static str,
    pub(crate) pattern: String,
    pub(crate) value: Text,
    /// The groups before and after the value, as in a template.
    pub(crate) around: [&'static str; 2],
}

impl Replacement {
    /// `value` is the template for its text.
    pub(crate) fn spec(&self, value: &str) -> Value {
        let [before, after] = self.around;
        json!({"name": self.name, "pattern": self.pattern, "value": format!("{before}{value}{after}")})
    }
}

/// The pattern for the lines, and the attributes that they get. In a browser, the last attribute of a name wins.
fn cookie_flags(cookie: &str, flags: &[&str]) -> Parsed<(String, String)> {
    let pattern = match cookie {
        "~" | "~.*" => "(.*)".to_owned(),
        _ => format!("(?i)({}=.*)", regex_syntax::escape(&token(cookie)?)),
    };
    let known = [
        "Secure",
        "HttpOnly",
        "SameSite=Strict",
        "SameSite=Lax",
        "SameSite=None",
    ];
    let attributes = flags.iter().map(|flag| {
        let found = known.iter().find(|known| known.eq_ignore_ascii_case(flag));
        found
            .map(|attribute| format!("; {attribute}"))
            .ok_or_else(|| values::invalid(flag, "secure, httponly or samesite"))
    });
    Ok((pattern, attributes.collect::<Parsed<_>>()?))
}

fn is_sent_by_shards(name: &str, value: &str) -> bool {
    SENT_BY_SHARDS.iter().any(|(known, values)| {
        known.eq_ignore_ascii_case(name)
            && values.split(' ').any(|one| one.eq_ignore_ascii_case(value))
    })
}

pub(super) fn header_name(name: &str) -> Parsed<String> {
    match RESERVED.iter().any(|one| one.eq_ignore_ascii_case(name)) {
        true => Err(format!("shards set {name} themselves")),
        false => token(&name.to_ascii_lowercase()),
    }
}

fn cache_control(time: &str) -> Parsed<String> {
    let time = match time {
        "off" => return Ok(String::new()),
        _ if time == "epoch" || time.starts_with('-') => return Ok("no-cache".into()),
        "max" => "10y",
        _ => time,
    };
    Ok(format!("max-age={}", values::seconds(time)?))
}
