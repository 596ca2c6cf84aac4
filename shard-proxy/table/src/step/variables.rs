//! Expands templates for a request.

use std::io::Write;

use api::template::{Part, Template, Variable};
use http::header::HOST;
use http::{HeaderName, HeaderValue};

use super::head::{Peer, RequestHead};
use crate::invalid::{InvalidValue, invalid};
use crate::message::Cause;

/// Bytes and automaton states that one `Step` may visit for one request: a few milliseconds.
const STEPS_MAX: usize = 1 << 20;
/// Length of a header or a target from a template. Common servers accept no more.
const VALUE_BYTES_MAX: usize = 16 << 10;

/// The work that a step may still do. A request that needs more is refused, so that no condition is skipped.
#[derive(Debug)]
pub(super) struct Work(pub(super) usize);

impl Work {
    pub(super) fn new() -> Self {
        Self(STEPS_MAX)
    }

    pub(super) fn spend(&mut self, steps: usize) -> Result<(), Cause> {
        self.0 = self.0.checked_sub(steps).ok_or(Cause::BadRequest)?;
        Ok(())
    }
}

/// What the variables of a template stand for.
#[derive(Clone, Copy)]
pub(super) struct Values<'v> {
    pub(super) head: &'v RequestHead<'v>,
    /// One of the ways in which servers read the path.
    pub(super) path: &'v str,
    pub(super) groups: &'v [Group],
}

/// What a part of a pattern has matched.
#[derive(Debug)]
pub(super) struct Group {
    pub(super) text: Vec<u8>,
    /// Whether it comes from the query, where `&` and `+` have their meanings already.
    pub(super) is_of_query: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum UrlPart {
    Target,
    Query,
    Location,
}

impl<'v> Values<'v> {
    pub(super) fn of(head: &'v RequestHead<'v>) -> Self {
        Self {
            head,
            path: head.path(),
            groups: &[],
        }
    }

    pub(super) fn expand(self, parts: &[Part], work: &mut Work) -> Result<Vec<u8>, Cause> {
        let mut text = Vec::new();
        for part in parts {
            let start = text.len();
            match part {
                Part::Text(own) => text.extend(own.bytes()),
                Part::Group(number) => {
                    text.extend(&self.groups.get(number - 1).ok_or(Cause::FilterFailed)?.text);
                }
                Part::Variable(variable) => work.spend(self.write(variable, &mut text))?,
            }
            work.spend(text.len() - start)?;
        }
        Ok(text)
    }

    pub(super) fn header_value(
        self,
        template: &Template,
        work: &mut Work,
    ) -> Result<HeaderValue, Cause> {
        header_value(&self.expand(&template.0, work)?)
    }

    /// Whether a part has text from the query of the request.
    pub(super) fn is_of_query(self, part: &Part) -> bool {
        match part {
            Part::Text(_) => false,
            Part::Group(number) => self
                .groups
                .get(number - 1)
                .is_some_and(|group| group.is_of_query),
            Part::Variable(variable) => matches!(
                variable,
                Variable::Query | Variable::Search | Variable::Target | Variable::Parameter(_)
            ),
        }
    }

    /// A host, or a request target.
    pub(super) fn target(self, template: &Template, work: &mut Work) -> Result<String, Cause> {
        self.url(template, UrlPart::Target, work)
    }

    /// A query, without `?`.
    pub(super) fn query(self, template: &Template, work: &mut Work) -> Result<String, Cause> {
        self.url(template, UrlPart::Query, work)
    }

    /// The URL of a redirect.
    pub(super) fn location(
        self,
        template: &Template,
        work: &mut Work,
    ) -> Result<HeaderValue, Cause> {
        let location = self.url(template, UrlPart::Location, work)?;
        // A browser reads what follows `//` or `/\` as a host, which only the template may name.
        let names_host =
            matches!(template.0.first(), Some(Part::Text(text)) if text.starts_with("//"));
        match location.as_bytes() {
            [b'/', b'/' | b'\\', ..] if !names_host => Err(Cause::BadRequest),
            text => header_value(text),
        }
    }

    /// A value from a header or from the path can neither end the URL nor add a parameter.
    fn url(self, template: &Template, kind: UrlPart, work: &mut Work) -> Result<String, Cause> {
        let (mut text, mut is_in_query) = (String::new(), kind == UrlPart::Query);
        for part in &template.0 {
            let is_own = matches!(part, Part::Text(_));
            let is_one_value = is_in_query && !is_own && !self.is_of_query(part);
            for byte in self.expand(std::slice::from_ref(part), work)? {
                is_in_query |= is_own && byte == b'?';
                let is_special =
                    b"\"#<>`".contains(&byte) || is_one_value && b"&+;".contains(&byte);
                let is_fragment = is_own && byte == b'#' && kind == UrlPart::Location;
                match byte.is_ascii_graphic() && !is_special || is_fragment {
                    true => text.push(byte.into()),
                    false => text += &format!("%{byte:02X}"),
                }
            }
        }
        (text.len() <= VALUE_BYTES_MAX)
            .then_some(text)
            .ok_or(Cause::PathTooLong)
    }

    /// Returns the steps of the search for the value.
    fn write(self, variable: &Variable, text: &mut Vec<u8>) -> usize {
        let head = self.head;
        let (authority, query) = (
            head.text(&HOST).unwrap_or_default(),
            head.query().unwrap_or_default(),
        );
        let certificate = match head.peer {
            Peer::Certified(certificate) => Some(certificate),
            _ => None,
        };
        match variable {
            Variable::Method => text.extend(head.method().as_str().bytes()),
            Variable::Scheme => text.extend(if head.is_https() { "https" } else { "http" }.bytes()),
            Variable::Host => text.extend(
                without_port(authority)
                    .bytes()
                    .map(|byte| byte.to_ascii_lowercase()),
            ),
            Variable::Authority => text.extend(authority.bytes()),
            Variable::Path => text.extend(self.path.bytes()),
            Variable::Query => text.extend(query.bytes()),
            Variable::Search if query.is_empty() => {}
            Variable::Search => text.extend("?".bytes().chain(query.bytes())),
            Variable::Target => text.extend(head.sent_target().bytes()),
            Variable::ClientIp => drop(write!(text, "{}", head.client)),
            Variable::CertificateState => text.extend(
                match head.peer {
                    Peer::Certified(_) => "Valid",
                    Peer::Anonymous => "Missing",
                    Peer::ClearText | Peer::Unknown => "",
                }
                .bytes(),
            ),
            Variable::CertificateSubject => {
                text.extend(certificate.iter().flat_map(|of| of.subject.as_bytes()));
            }
            Variable::CertificateIssuer => {
                text.extend(certificate.iter().flat_map(|of| of.issuer.as_bytes()));
            }
            Variable::Header(name) => return head.write_lines(name, text),
            Variable::Cookie(name) => {
                text.extend(head.similar_cookie(name).unwrap_or_default());
                return head
                    .values(&http::header::COOKIE)
                    .map(|line| line.as_bytes().len())
                    .sum();
            }
            Variable::Parameter(name) => {
                // As in nginx, the name ignores case, and the value keeps its escapes.
                let mut pairs = query.split('&').filter_map(|pair| pair.split_once('='));
                let found = pairs.find(|(own, _)| own.eq_ignore_ascii_case(name));
                text.extend(found.unwrap_or_default().1.bytes());
                return query.len();
            }
        }
        0
    }
}

pub(super) fn header_value(text: &[u8]) -> Result<HeaderValue, Cause> {
    let value = HeaderValue::from_bytes(text.trim_ascii()).ok();
    value
        .filter(|_| text.len() <= VALUE_BYTES_MAX)
        .ok_or(Cause::BadRequest)
}

/// The operator has checked the numbers of the groups.
pub(super) fn template(text: &str) -> Result<Template, InvalidValue> {
    Template::parse(text, usize::MAX).map_err(|_| invalid("template", text.to_owned()))
}

pub(super) fn header_templates(
    headers: Vec<api_snapshot::config::NameValue>,
) -> Result<Box<[(HeaderName, Template)]>, InvalidValue> {
    let compile = |header: api_snapshot::config::NameValue| {
        Ok((
            crate::filter::header_name(header.name)?,
            template(&header.value)?,
        ))
    };
    headers.into_iter().map(compile).collect()
}

fn without_port(authority: &str) -> &str {
    let host = match authority.rsplit_once(':') {
        Some((host, port)) if !port.contains(']') => host,
        _ => authority,
    };
    host.strip_suffix('.').unwrap_or(host)
}
