//! The requests with which two gateways are compared.
//!
//! They come from the text of the Ingresses, not only from the converted locations: a path that the
//! conversion has lost is the one that matters most.

use std::collections::BTreeSet;

use api::ingress::ANNOTATION_PREFIX as PREFIX;
use operator_objects::Document;
use regex_syntax::hir::{Class, Hir, HirKind};

use crate::host::Host;
use crate::pattern::Pattern;
use crate::snippet::{PathTest, path_tests};

const WORD: &str = "shardway-compare";
/// Paths for one expression. Each alternative gets one.
const EXAMPLES_MAX: usize = 32;
const EXAMPLE_BYTES_MAX: usize = 256;

/// The requests for all hosts.
#[derive(Debug, Default, PartialEq)]
pub struct Samples {
    /// The requests.
    pub requests: BTreeSet<Sample>,
    /// The expressions for which no matching path was found.
    pub unsampled: BTreeSet<String>,
}

/// A request with which two gateways can be compared.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Sample {
    /// The hostname.
    pub host: String,
    /// The path.
    pub path: String,
    /// Whether it uses HTTPS.
    pub is_tls: bool,
    /// Whether it uses HTTPS for a host without `tls`. ingress-nginx serves that with its default
    /// certificate, unless its port 443 is closed.
    pub is_optional: bool,
}

impl Samples {
    pub(crate) fn of_hosts(hosts: &[Host<'_>], config_map: Option<&Document>) -> Self {
        let mut samples = Self::default();
        for host in hosts {
            let has_tls = host.wants_tls || host.certificate.is_some() || host.is_passthrough;
            for path in samples.paths(host, config_map) {
                for name in host.served_names().chain(host.redirected_name.as_deref()) {
                    let name = if name.is_empty() { "*.invalid" } else { name };
                    samples.requests.extend([false, true].map(|is_tls| Sample {
                        host: name.replace('*', WORD),
                        path: path.clone(),
                        is_tls,
                        is_optional: is_tls && !has_tls,
                    }));
                }
            }
        }
        samples
    }

    fn paths(&mut self, host: &Host<'_>, config_map: Option<&Document>) -> BTreeSet<String> {
        let mut tests: Vec<(&str, PathTest)> = Vec::new();
        for key in ["server-snippet", "location-snippet"] {
            let text = config_map.and_then(|map| map.object["data"][key].as_str());
            let found = path_tests(text.unwrap_or_default());
            tests.extend(found.into_iter().map(|test| ("", test)));
        }
        for source in &host.ingresses {
            let of_snippet = |name: &str| {
                let text = &source.ingress.metadata["annotations"][format!("{PREFIX}{name}")];
                path_tests(text.as_str().unwrap_or_default())
            };
            tests.extend(
                of_snippet("server-snippet")
                    .into_iter()
                    .map(|test| ("", test)),
            );
            let of_location = of_snippet("configuration-snippet");
            for path in &source.ingress.hosts[host.name] {
                let is_regex =
                    source.host.uses_regex || source.paths.rewrite_target(path).is_some();
                let own = if is_regex {
                    PathTest::Expression(format!("^{}", path.text))
                } else {
                    PathTest::Start(path.text.clone())
                };
                tests.push(("", own));
                let base = path.text.split(['(', '[', '*', '\\']).next();
                let base = base.unwrap_or_default().trim_end_matches('/');
                tests.extend(of_location.iter().map(|test| (base, test.clone())));
            }
        }
        let starts = host
            .locations
            .iter()
            .map(|location| location.pattern.literal());
        let mut paths: BTreeSet<String> = starts.chain(["/"]).flat_map(around).collect();
        for (base, test) in tests {
            match test {
                PathTest::Start(start) => {
                    paths.extend(encoded(&start).iter().flat_map(|start| around(start)));
                }
                PathTest::Expression(regex) => {
                    let found = matching_paths(base, &regex);
                    self.unsampled.extend(found.is_empty().then_some(regex));
                    paths.extend(found);
                }
            }
        }
        paths
    }
}

/// The path, one below it, and one beside it.
fn around(start: &str) -> Vec<String> {
    if !start.starts_with('/') {
        return Vec::new();
    }
    vec![
        start.to_owned(),
        format!("{}/{WORD}", start.trim_end_matches('/')),
        format!("{start}{WORD}"),
    ]
}

fn encoded(path: &str) -> Option<String> {
    Some(Pattern::exact(path).ok()?.literal().to_owned())
}

/// Paths that an expression of nginx matches, if possible below `base`.
fn matching_paths(base: &str, regex: &str) -> Vec<String> {
    let (Ok(tree), Ok(pattern)) = (regex_syntax::parse(regex), Pattern::regex(regex, false)) else {
        return Vec::new();
    };
    let place = |text: String| {
        let places = [
            format!("{base}{text}"),
            format!("{base}/{WORD}{text}"),
            format!("{base}/{text}"),
            text,
        ];
        let mut paths = places.into_iter().filter_map(|path| encoded(&path));
        paths.find(|path| pattern.matches(path))
    };
    examples(&tree).into_iter().filter_map(place).collect()
}

/// Texts in which each alternative appears, but not each combination of them.
fn examples(tree: &Hir) -> Vec<String> {
    let mut texts = match tree.kind() {
        HirKind::Empty | HirKind::Look(_) => vec![String::new()],
        HirKind::Literal(literal) => vec![String::from_utf8_lossy(&literal.0).into_owned()],
        HirKind::Class(class) => {
            let preferred = ('a'..='z').chain('0'..='9').chain('A'..='Z');
            let member = preferred.chain('!'..='~').find(|c| contains(class, *c));
            member.map(String::from).into_iter().collect()
        }
        HirKind::Capture(group) => examples(&group.sub),
        HirKind::Alternation(all) => all.iter().flat_map(examples).collect(),
        HirKind::Repetition(repetition) => {
            let takes_word = repetition.max.is_none()
                && repetition.min <= 1
                && matches!(repetition.sub.kind(), HirKind::Class(class) if WORD.chars().all(|c| contains(class, c)));
            let count = (repetition.min as usize).clamp(1, EXAMPLE_BYTES_MAX);
            let mut texts = if takes_word {
                vec![WORD.to_owned()]
            } else {
                let parts = examples(&repetition.sub);
                parts.iter().map(|part| part.repeat(count)).collect()
            };
            texts.extend((repetition.min == 0).then(String::new));
            texts
        }
        HirKind::Concat(all) => {
            let parts: Vec<_> = all.iter().map(examples).collect();
            let count = parts.iter().map(Vec::len).max().unwrap_or_default();
            let join = |number: usize| {
                let chosen = parts.iter().map(|texts| {
                    let at = number.checked_rem(texts.len())?;
                    Some(texts[at].as_str())
                });
                chosen.collect::<Option<String>>()
            };
            (0..count).filter_map(join).collect()
        }
    };
    texts.retain(|text| text.len() <= EXAMPLE_BYTES_MAX);
    texts.truncate(EXAMPLES_MAX);
    texts
}

fn contains(class: &Class, c: char) -> bool {
    match class {
        Class::Unicode(class) => class
            .iter()
            .any(|range| (range.start()..=range.end()).contains(&c)),
        Class::Bytes(class) => class
            .iter()
            .any(|range| (char::from(range.start())..=char::from(range.end())).contains(&c)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip] // a table
    fn each_alternative_of_an_expression_gets_a_path() {
        for (base, regex, expected) in [
            ("", r"\.(env|sql)$", "/shardway-compare.env /shardway-compare.sql"),
            ("/app", r"/\.git", "/app/.git"),
            ("/app", r"^/v\d+/users/[^/]+$", "/v0/users/shardway-compare"),
            ("", "^/api(/|$)(.*)", "/api/shardway-compare /api"),
            ("", "^/(a{999}){999}", ""),
            ("", "^/(?!public)", ""),
        ] {
            assert_eq!(matching_paths(base, regex).join(" "), expected, "{regex}");
        }
    }
}
