//! Texts with variables of a request, such as `https://${host}/new/${1}`. The operator checks them and shards expand them with this code.

use std::fmt;

/// Groups of all patterns of an action.
pub const GROUPS_MAX: usize = 32;

/// A parsed text.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Template(pub Vec<Part>);

/// A part of a [`Template`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Part {
    /// `$$` has become `$`.
    Text(String),
    /// A value of the request.
    Variable(Variable),
    /// A group of a pattern, from 1.
    Group(usize),
}

/// A value of a request. One that the request lacks is empty.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
#[allow(missing_docs)] // the manual has a table
pub enum Variable {
    Method,
    Scheme,
    Host,
    Authority,
    Path,
    Query,
    Search,
    Target,
    ClientIp,
    CertificateState,
    CertificateSubject,
    CertificateIssuer,
    /// The name is lower-case.
    Header(String),
    Cookie(String),
    Parameter(String),
}

const NAMES: [(&str, Variable); 12] = [
    ("method", Variable::Method),
    ("scheme", Variable::Scheme),
    ("host", Variable::Host),
    ("authority", Variable::Authority),
    ("path", Variable::Path),
    ("query", Variable::Query),
    ("search", Variable::Search),
    ("target", Variable::Target),
    ("clientIP", Variable::ClientIp),
    ("certificate.state", Variable::CertificateState),
    ("certificate.subject", Variable::CertificateSubject),
    ("certificate.issuer", Variable::CertificateIssuer),
];

impl Template {
    /// Parses a text that can use `groups` groups.
    ///
    /// # Errors
    /// The mistake and its fix.
    pub fn parse(text: &str, groups: usize) -> Result<Self, String> {
        let (mut template, mut rest) = (Self::default(), text);
        while let Some((before, after)) = rest.split_once('$') {
            template.push_text(before);
            if let Some(after) = after.strip_prefix('$') {
                template.push_text("$");
                rest = after;
                continue;
            }
            let braced = after
                .strip_prefix('{')
                .and_then(|name| name.split_once('}'));
            let (name, after) =
                braced.ok_or("write a variable as ${host} or ${1}, and a dollar sign as $$")?;
            template.0.push(match name.parse() {
                Ok(number) if (1..=groups).contains(&number) => Part::Group(number),
                Ok(number) => return Err(format!("no pattern has the group {number}; add it")),
                Err(_) => Part::Variable(Variable::parse(name)?),
            });
            rest = after;
        }
        template.push_text(rest);
        Ok(template)
    }

    /// Whether a text can refer to a group, so that its patterns must record them.
    pub fn names_group(text: &str) -> bool {
        let mut names = text.split("${").skip(1);
        names.any(|name| name.starts_with(|first: char| first.is_ascii_digit()))
    }

    /// Its variables.
    pub fn variables(&self) -> impl Iterator<Item = &Variable> {
        self.0.iter().filter_map(|part| match part {
            Part::Variable(variable) => Some(variable),
            _ => None,
        })
    }

    fn push_text(&mut self, text: &str) {
        match self.0.last_mut() {
            _ if text.is_empty() => {}
            Some(Part::Text(last)) => last.push_str(text),
            _ => self.0.push(Part::Text(text.to_owned())),
        }
    }
}

impl Variable {
    fn parse(name: &str) -> Result<Self, String> {
        if let Some((_, known)) = NAMES.iter().find(|(known, _)| *known == name) {
            return Ok(known.clone());
        }
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        let named = name.split_once('.');
        match named.filter(|(_, own)| (1..=256).contains(&own.len()) && own.bytes().all(is_plain)) {
            Some(("header", own)) => Ok(Self::Header(own.to_ascii_lowercase())),
            Some(("cookie", own)) => Ok(Self::Cookie(own.to_owned())),
            Some(("query", own)) => Ok(Self::Parameter(own.to_owned())),
            _ => Err(format!(
                "the variable {name:.64} is unknown; use header.NAME, cookie.NAME, query.NAME, {}",
                NAMES.map(|(name, _)| name).join(", ")
            )),
        }
    }

    /// Whether it describes the certificate of the client.
    pub fn is_of_certificate(&self) -> bool {
        matches!(
            self,
            Self::CertificateState | Self::CertificateSubject | Self::CertificateIssuer
        )
    }
}

/// As it is written in a template.
impl fmt::Display for Variable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Header(name) => write!(f, "${{header.{name}}}"),
            Self::Cookie(name) => write!(f, "${{cookie.{name}}}"),
            Self::Parameter(name) => write!(f, "${{query.{name}}}"),
            _ => {
                let found = NAMES.iter().find(|(_, known)| known == self);
                write!(f, "${{{}}}", found.map_or("", |(name, _)| name))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_variable_is_read_as_it_is_written() {
        let named = [Variable::Header, Variable::Cookie, Variable::Parameter];
        let named = named.map(|of| of("x-a".into()));
        for variable in NAMES.map(|(_, variable)| variable).into_iter().chain(named) {
            let parts = vec![
                Part::Text("a$".into()),
                Part::Variable(variable.clone()),
                Part::Group(2),
            ];
            let parsed = Template::parse(&format!("a$${variable}${{2}}"), 2);
            assert_eq!(parsed, Ok(Template(parts)));
        }
    }

    #[test]
    fn mistakes_are_refused() {
        for text in [
            "$host",
            "$1",
            "${0}",
            "${3}",
            "${host",
            "${Host}",
            "${header.a b}",
            "a$",
        ] {
            assert!(Template::parse(text, 2).is_err(), "{text}");
        }
    }
}
