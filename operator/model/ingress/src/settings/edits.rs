//! Annotations that edit the headers of responses.

use serde_json::Value;

use super::Surroundings;
use crate::annotations::Annotations;
use crate::snippet::{Cases, HeaderLine, Replacement, Snippet, Source, Text};
use crate::values::{self, Parsed, boolean, one_of};

/// Returns what follows the name of an attribute, or `None` if the cookie stays as it is.
type ParseValue = fn(&str) -> Parsed<Option<String>>;

/// For the responses of the backend.
pub(super) fn of_backends(annotations: &mut Annotations<'_>, snippet: &mut Snippet) {
    let mut text = |name| {
        annotations
            .value(name, |text| Ok(text.to_owned()))
            .filter(|text| !["off", "default"].contains(&text.as_str()))
    };
    let redirect = text("proxy-redirect-from").zip(text("proxy-redirect-to"));
    let all = [
        (
            "proxy-redirect-from",
            "proxy_redirect",
            redirect.map(|(from, to)| format!("{from} {to}")),
        ),
        (
            "proxy-cookie-domain",
            "proxy_cookie_domain",
            text("proxy-cookie-domain"),
        ),
        (
            "proxy-cookie-path",
            "proxy_cookie_path",
            text("proxy-cookie-path"),
        ),
    ];
    for (name, directive, arguments) in all {
        if let Some(arguments) = arguments
            && annotations.require_actions(name)
            && let Err(error) = snippet.add_replacement(directive, &arguments)
        {
            annotations.lose(name, &error);
        }
    }
}

/// For the attributes that `sessionPersistence` of the Gateway API lacks.
pub(super) fn of_session(
    annotations: &mut Annotations<'_>,
    session: &Value,
    snippet: &mut Snippet,
) {
    let Some(cookie) = session["cookie"]["name"].as_str().map(regex_syntax::escape) else {
        return;
    };
    let attributes: [(_, _, ParseValue); 3] = [
        ("session-cookie-domain", "Domain", |text| {
            Ok(Some(format!("={}", values::token(text)?)))
        }),
        ("session-cookie-samesite", "SameSite", |text| {
            let value = one_of(text, &["Lax", "Strict", "None"])?;
            Ok((value != "Lax").then(|| format!("={value}")))
        }),
        ("session-cookie-secure", "Secure", |text| {
            Ok(boolean(text)?.then(String::new))
        }),
    ];
    for (name, attribute, parse) in attributes {
        if let Some(value) = annotations.value(name, parse).flatten()
            && annotations.require_actions(name)
        {
            snippet.replacements.push(Replacement {
                name: "set-cookie",
                pattern: format!("({cookie}=.*?)(?:; {attribute}[^;]*(.*))?"),
                value: Text::literal(&format!("; {attribute}{value}")),
                around: ["${1}${2}", ""],
            });
        }
    }
}

/// The values of `custom-headers` have no variables.
pub(super) fn custom_headers(
    annotations: &mut Annotations<'_>,
    around: Surroundings<'_>,
    snippet: &mut Snippet,
) {
    const NAME: &str = "custom-headers";
    for (name, value) in super::header_map(annotations, NAME, around.stores) {
        let line = match around.config.allowed_headers.contains(&name) {
            true => HeaderLine::parse(Source::Replace, [&name, &value.trim().replace('$', "")], &snippet.variables, None),
            false => Err("global-allowed-response-headers of the ConfigMap of ingress-nginx does not list it".into()),
        };
        match line {
            Ok(line) => snippet.response.push(HeaderLine {
                value: Cases::always(Text::literal(value.trim())),
                ..line
            }),
            Err(error) => annotations.lose(NAME, &format!("{name}: {error}")),
        }
    }
}
