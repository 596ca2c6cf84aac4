//! The variables of nginx, and those that `set`, `map` and `auth_request_set` define.

use std::collections::{BTreeMap, BTreeSet};

use api::template::Variable;

use super::condition::Split;
use super::syntax::Directive;
use super::text::{Cases, LocationPart, Piece, Text};
use crate::values::{self, Parsed};

/// Names of headers, and starts of names, that shards replace before a rule sees them.
const SET_BY_SHARDS: &str = "client-cert connection forwarded keep-alive proxy proxy-authorization proxy-connection ssl-client- te \
    transfer-encoding x-forwarded- x-original-forwarded- x-real-ip x-scheme";
/// nginx or the Lua of ingress-nginx reads them, so `set` would change more than a text.
const CONTROLS: &str = "proxy_alternative_upstream_name pass_server_port limit_rate auth_path \
    auth_response_headers connection_upgrade cors target cache_key balancer_ewma_score remote_user \
    ssl_redirect force_ssl_redirect force_no_ssl_redirect preserve_trailing_slash use_port_in_redirects";
const DEFINED_MAX: usize = 128;

#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Variables {
    /// By their names in lower case.
    defined: BTreeMap<String, Cases>,
    /// The `location-snippet` is converted once for all Ingresses, so these must not change its variables.
    reserved: BTreeSet<String>,
}

impl Variables {
    /// With `use-forwarded-headers`, shards keep the scheme that a proxy tells.
    pub(crate) fn new(trusts_scheme: bool) -> Self {
        let scheme = Cases::always(Piece::Request(Variable::Scheme).into());
        Self {
            defined: BTreeMap::from_iter(
                trusts_scheme.then(|| ("http_x_forwarded_proto".into(), scheme)),
            ),
            reserved: BTreeSet::new(),
        }
    }

    /// Forbids a later `set` of each variable in the `location-snippet`.
    pub(crate) fn reserve(&mut self, location_snippet: &str) {
        let names = location_snippet.split('$').skip(1).filter_map(|rest| {
            let mut words = rest
                .trim_start_matches('{')
                .split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
            words.next().map(str::to_ascii_lowercase)
        });
        self.reserved.extend(names);
    }

    /// `matched` has the groups for `$1` to `$9`.
    pub(crate) fn expand(&self, text: &str, matched: Option<&Split>) -> Parsed<Cases> {
        let text = text
            .replace("$is_args$args", "${is_args_args}")
            .replace("$is_args$query_string", "${is_args_args}");
        let mut pieces = text.split('$');
        let literal = |text: &str| Cases::always(Text::literal(text));
        let mut value = literal(pieces.next().unwrap_or_default());
        for piece in pieces {
            let is_in_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
            let (name, rest) = match piece
                .strip_prefix('{')
                .and_then(|rest| rest.split_once('}'))
            {
                Some(braced) => braced,
                None if piece.starts_with(|c: char| c.is_ascii_digit()) => piece.split_at(1),
                None => piece.split_at(piece.find(|c| !is_in_name(c)).unwrap_or(piece.len())),
            };
            let own = match name.parse() {
                Ok(number) => matched
                    .and_then(|split| split.group(number))
                    .ok_or_else(|| {
                        format!("${number} needs an expression in the same line or block")
                    })?,
                Err(_) => self.value_of(name)?,
            };
            value = value.followed_by(&own)?.followed_by(&literal(rest))?;
        }
        Ok(value)
    }

    /// A text that is equal for all requests, apart from the values of their variables.
    pub(crate) fn expand_to_one(&self, text: &str) -> Parsed<Text> {
        let value = self.expand(text, None)?.only().cloned();
        value.ok_or_else(|| values::invalid(text, "a text whose variables need no condition"))
    }

    /// `set`, for the requests that `split` selects.
    pub(super) fn set(&mut self, name: &str, value: &Cases, split: &Split) -> Parsed<()> {
        let name = self.new_name(name)?;
        let unset = Cases::always(Text::default());
        let old = self.defined.get(&name).unwrap_or(&unset);
        let value = value.within(&split.yes)?.or(old.within(&split.no)?)?;
        self.defined.insert(name, value);
        Ok(())
    }

    /// `auth_request_set`.
    pub(super) fn set_from_authorizer(&mut self, name: &str, value: &str) -> Parsed<()> {
        let name = self.new_name(name)?;
        match value.to_ascii_lowercase().strip_prefix("$upstream_http_") {
            // Shards pass the cookies of the authorizer on by themselves.
            Some("set_cookie") => drop(self.defined.insert(name, Cases::always(Text::default()))),
            Some(header) => {
                let header = values::token(&header.replace('_', "-"))?;
                self.defined
                    .insert(name, Cases::always(Piece::OfAuthorizer(header).into()));
            }
            // Only a use of the variable is a loss.
            None => drop(self.defined.remove(&name)),
        }
        Ok(())
    }

    /// Defines the variable of a `map`. One that is not supported stays unknown.
    pub(super) fn add_map(
        &mut self,
        source: &str,
        name: &str,
        entries: &[Directive],
    ) -> Parsed<()> {
        let (source, name) = (self.expand(source, None)?, self.new_name(name)?);
        let mut lines = Vec::new();
        for entry in entries {
            match entry.words()[..] {
                [key, value] if key != "include" => lines.push((key, value)),
                _ => return Err("only keys with values are supported".into()),
            }
        }
        // nginx compares texts first, and then the expressions in their order.
        lines.sort_by_key(|(key, _)| (*key == "default", key.starts_with('~')));
        let (mut value, mut others) = (Cases(Vec::new()), Cases::always(()));
        for (key, text) in lines.into_iter().chain([("default", "")]) {
            let split = match key {
                "default" => Split::all(),
                _ => Split::by_key(&source, key)?,
            };
            value = value.or(self
                .expand(text, Some(&split))?
                .within(&split.yes.within(&others)?)?)?;
            others = split.no.within(&others)?;
        }
        self.defined.insert(name, value);
        Ok(())
    }

    fn new_name(&self, name: &str) -> Parsed<String> {
        let name = name
            .strip_prefix('$')
            .unwrap_or_default()
            .to_ascii_lowercase();
        if name.is_empty()
            || CONTROLS.split_whitespace().any(|own| own == name)
            || built_in(&name).is_some()
            || name.starts_with("http_")
        {
            return Err(format!(
                "${name} belongs to nginx or ingress-nginx, and cannot be set"
            ));
        }
        if self.reserved.contains(&name) {
            return Err(format!(
                "the location-snippet of the ConfigMap uses ${name}; choose another name"
            ));
        }
        match self.defined.len() < DEFINED_MAX {
            true => Ok(name),
            false => Err(format!(
                "there are more than {DEFINED_MAX} variables; use fewer"
            )),
        }
    }

    fn value_of(&self, name: &str) -> Parsed<Cases> {
        let lower = name.to_ascii_lowercase();
        if lower == "ssl_client_verify" {
            let state = Cases::always(Piece::Request(Variable::CertificateState).into());
            let Split { yes, no, .. } = Split::by_text(&state, "Valid")?;
            let [valid, none] = ["SUCCESS", "NONE"].map(|text| Cases::always(Text::literal(text)));
            return valid.within(&yes)?.or(none.within(&no)?);
        }
        let named = |prefix| {
            name.strip_prefix(prefix)
                .and_then(|own| values::token(own).ok())
        };
        // A cookie keeps the case of its name.
        let own = named("cookie_")
            .map(|own| Piece::Request(Variable::Cookie(own)).into())
            .or_else(|| built_in(&lower));
        let value = self.defined.get(&lower).cloned().or(own.map(Cases::always));
        value.ok_or_else(|| match &*lower {
            "http_x_forwarded_proto" => {
                "$http_x_forwarded_proto needs use-forwarded-headers in the ConfigMap".into()
            }
            _ => format!("the variable ${name:.64} is not supported"),
        })
    }
}

fn built_in(name: &str) -> Option<Text> {
    let header = |name: &str| Piece::Request(Variable::Header(name.to_owned()));
    let piece = match name {
        "request_method" => Piece::Request(Variable::Method),
        "scheme" | "pass_access_scheme" => Piece::Request(Variable::Scheme),
        "host" => Piece::Request(Variable::Host),
        "http_host" => Piece::Request(Variable::Authority),
        "uri" | "document_uri" => Piece::Request(Variable::Path),
        "args" | "query_string" => Piece::Request(Variable::Query),
        // Not a variable of nginx: `expand` writes it for `$is_args$args`.
        "is_args_args" => Piece::Request(Variable::Search),
        "request_uri" => Piece::Request(Variable::Target),
        "remote_addr" => Piece::Request(Variable::ClientIp),
        "ssl_client_s_dn" => Piece::Request(Variable::CertificateSubject),
        "ssl_client_i_dn" => Piece::Request(Variable::CertificateIssuer),
        "best_http_host" => header("x-forwarded-host"),
        "server_port" | "pass_port" => header("x-forwarded-port"),
        "proxy_add_x_forwarded_for" => header("x-forwarded-for"),
        "http_x_forwarded_for" => header("x-original-forwarded-for"),
        "http_x_forwarded_host" => header("x-original-forwarded-host"),
        "req_id" | "request_id" => header("x-request-id"),
        "content_type" => header("content-type"),
        "namespace" => Piece::OfLocation(LocationPart::Namespace),
        "ingress_name" => Piece::OfLocation(LocationPart::Ingress),
        "service_name" => Piece::OfLocation(LocationPart::Service),
        "service_port" => Piece::OfLocation(LocationPart::Port),
        "location_path" => Piece::OfLocation(LocationPart::Path),
        "server_name" => Piece::OfLocation(LocationPart::ServerName),
        "proxy_host" | "proxy_upstream_name" => {
            let [namespace, service, port] = [
                LocationPart::Namespace,
                LocationPart::Service,
                LocationPart::Port,
            ]
            .map(Piece::OfLocation);
            return Some(Text(vec![
                namespace,
                Piece::Literal("-".into()),
                service,
                Piece::Literal("-".into()),
                port,
            ]));
        }
        // There is no cache.
        "upstream_cache_status" => return Some(Text::default()),
        _ => match name.split_once('_')? {
            ("arg", own) => Piece::Request(Variable::Parameter(values::token(own).ok()?)),
            ("http", own) => {
                let own = values::token(&own.replace('_', "-")).ok()?;
                let is_replaced =
                    |one: &str| one == own || one.ends_with('-') && own.starts_with(one);
                Some(header(&own)).filter(|_| !SET_BY_SHARDS.split(' ').any(is_replaced))?
            }
            _ => return None,
        },
    };
    Some(piece.into())
}
