//! The directives whose position among the others does not matter. Those that run in order are in `flow.rs`.

use super::condition::Split;
use super::directives::{Loss, is_listed, loss_of_line};
use super::headers::{self, HeaderLine, Source};
use super::syntax::Directive;
use super::text::{Cases, Text};
use super::upstream::Upstream;
use super::variables::Variables;
use super::{Block, LOSSES_MAX, Snippet, unsupported};
use crate::pattern::Pattern;
use crate::reply::Reply;
use crate::values::{self, Parsed};

/// Directives of the block `http` that only define what others use.
const DEFINITIONS: &str = "map geo log_format proxy_cache_path limit_req_zone limit_conn_zone lua_shared_dict upstream split_clients";
/// Directives of the block `http` that edit the responses of all hosts.
const INHERITED_FROM_HTTP: &str =
    "add_header more_set_headers more_clear_headers proxy_hide_header proxy_cookie_flags";
/// ingress-nginx writes these directives into each location, so they have no effect in a server.
const SET_BY_LOCATIONS: &str =
    "client_max_body_size proxy_connect_timeout proxy_read_timeout proxy_send_timeout";

pub(super) fn is_unneeded(words: &[&str]) -> bool {
    loss_of_line(words) == Loss::Unneeded
}

/// Whether a block `server` gets no request of an Ingress, and forwards none. The manifests of
/// ingress-nginx for a load balancer of AWS that ends TLS have one.
fn only_answers_on_own_port(body: &[Directive]) -> bool {
    /// The ports that ingress-nginx usually has.
    const TAKEN: [u16; 5] = [80, 442, 443, 8080, 8443];
    let lines: Vec<Vec<&str>> = body.iter().map(Directive::words).collect();
    let is_harmless = |line: &Vec<&str>| match line[..] {
        ["listen", address, ..] => {
            let port = address
                .rsplit(':')
                .next()
                .and_then(|port| port.parse().ok());
            port.is_some_and(|port| !TAKEN.contains(&port))
        }
        ["return" | "server_name", ..] => true,
        _ => false,
    };
    lines.iter().all(is_harmless) && lines.iter().any(|line| line[0] == "listen")
}

impl Snippet {
    /// `branch` is the index of the block `if` around it.
    pub(super) fn declare(
        &mut self,
        directive: &Directive,
        within: Block,
        branch: Option<usize>,
    ) -> Parsed<()> {
        let words = directive.words();
        let is_in = |list: &str| is_listed(list, words[0]);
        let loss = loss_of_line(&words);
        match (&words[..], &directive.block, within) {
            (["map", source, name], Some(entries), Block::Http) => {
                // A map that fails stays undefined, and only a use of its variable is reported.
                drop(self.variables.add_map(source, name, entries));
            }
            _ if loss == Loss::Unneeded
                || within == Block::Server && is_in(SET_BY_LOCATIONS)
                || within == Block::Http && is_in(DEFINITIONS) => {}
            (
                [
                    "proxy_pass"
                    | "proxy_connect_timeout"
                    | "proxy_read_timeout"
                    | "proxy_send_timeout",
                    _,
                ],
                None,
                Block::ProxyLocation,
            ) if branch.is_none() => {}
            (["proxy_set_header", name, _], None, Block::ProxyLocation)
                if name.eq_ignore_ascii_case("host") => {}
            (["server"], Some(body), Block::Http) if only_answers_on_own_port(body) => {
                self.omit(
                    "a server on another port; if it redirects to HTTPS, set force-ssl-redirect",
                );
            }
            _ if loss == Loss::Harmless => self.omit(words[0]),
            _ if let Loss::Refused(instead) = loss => {
                return Err(instead.into());
            }
            // Only `error_page` and directives that are refused can lead to it.
            (["location", name], Some(_), Block::Server) if name.starts_with('@') => {}
            (["location", pattern @ ..], Some(body), Block::Server) if branch.is_none() => {
                self.add_location(pattern, body)?;
            }
            ([name, ..], None, Block::Http) if is_listed(INHERITED_FROM_HTTP, name) => {
                self.declare_for_requests(&words, within, branch)?;
            }
            (_, Some(_), _) | (_, _, Block::Http) => return Err(unsupported()),
            (_, None, Block::Authorizer) => self.declare_for_authorizer(&words)?,
            (_, None, _) => self.declare_for_requests(&words, within, branch)?,
        }
        Ok(())
    }

    fn omit(&mut self, name: &str) {
        if self.omissions.len() < LOSSES_MAX && self.omissions.iter().all(|known| known != name) {
            self.omissions.push(name.to_owned());
        }
    }

    fn declare_for_authorizer(&mut self, words: &[&str]) -> Parsed<()> {
        match words {
            ["proxy_set_header", name, value] => match (&*name.to_ascii_lowercase(), *value) {
                ("x-forwarded-method" | "x-original-method", "$request_method")
                | ("content-length", "") => Ok(()),
                ("host", _) => Err("the URL names the host".into()),
                _ => self.set_request_header(name, value),
            },
            // nginx runs it only in the location that the request has matched, so the variable stays empty.
            ["auth_request_set", name, _] => {
                self.variables
                    .set(name, &Cases::always(Text::default()), &Split::all())
            }
            ["proxy_pass_request_body", "off"] => Ok(()),
            _ => Err(unsupported()),
        }
    }

    fn declare_for_requests(
        &mut self,
        words: &[&str],
        within: Block,
        branch: Option<usize>,
    ) -> Parsed<()> {
        let split = branch.map(|at| &self.branches[at].split);
        let answers = within == Block::ReplyLocation
            || branch.is_some_and(|at| self.branches[at].always_answers);
        let content_type = match words {
            ["default_type", value] => Some(*value),
            // It would follow the default type.
            ["add_header", name, value, ..] if name.eq_ignore_ascii_case("content-type") => {
                Some(*value)
            }
            _ => None,
        };
        let content_type = content_type.filter(|_| answers).map(|value| {
            HeaderLine::parse(
                Source::Replace,
                ["content-type", value],
                &self.variables,
                split,
            )
            .map(|line| vec![line])
        });
        if let Some(lines) = content_type.or_else(|| headers::lines(words, &self.variables, split))
        {
            return lines?
                .into_iter()
                .try_for_each(|line| self.add_line(line, within, branch));
        }
        match (words, within) {
            // nginx runs `return` before it checks the access.
            (["deny", "all"], Block::ReplyLocation) if branch.is_none() => {
                _ = self.reply.get_or_insert(Reply::text(403, None));
            }
            // nginx looks for a file, and finds none.
            (["allow", "all"], Block::ReplyLocation) if branch.is_none() => {
                _ = self.reply.get_or_insert(Reply::text(404, None));
            }
            ([kind @ ("allow" | "deny"), range], Block::PathLocation) if branch.is_none() => {
                self.access.add(*kind == "allow", range)?;
            }
            (["allow" | "deny", ..], _) => {
                return Err("move the addresses to the annotation allowlist-source-range of an Ingress for these paths. Without them, each client can reach the paths".into());
            }
            _ if branch.is_some() || within == Block::ReplyLocation => {
                return Err(
                    "a block can have only `deny all`, `return`, `rewrite`, `set` and headers"
                        .into(),
                );
            }
            (["proxy_set_header", name, "$remote_user"], Block::PathLocation | Block::Server)
                if self.user_header.is_none() =>
            {
                self.user_header = Some(headers::header_name(name)?);
            }
            (["proxy_set_header" | "grpc_set_header", name, value], _) => {
                self.set_request_header(name, value)?;
            }
            (["proxy_hide_header", name], _) => self.response.push(HeaderLine::constant(
                Source::Hide,
                &headers::header_name(name)?,
                "",
            )),
            (["auth_request_set", name, value], Block::PathLocation) => {
                self.variables.set_from_authorizer(name, value)?;
            }
            (["default_type", _], _) => self.omit("default_type"),
            (["proxy_ssl_server_name" | "grpc_ssl_server_name", "on"], _) => {}
            (["proxy_ssl_name" | "grpc_ssl_name", name], Block::PathLocation) => {
                self.server_name = Some(values::object_name(name)?);
            }
            _ => self.replacements.extend(
                headers::replacement(words, &self.variables)
                    .unwrap_or_else(|| Err(unsupported()))?,
            ),
        }
        Ok(())
    }

    fn add_line(
        &mut self,
        mut line: HeaderLine,
        within: Block,
        branch: Option<usize>,
    ) -> Parsed<()> {
        match (line.source, branch.map(|at| &mut self.branches[at])) {
            (Source::Input, _) if within != Block::PathLocation => {
                return Err("move it to configuration-snippet".into());
            }
            (Source::Input, Some(branch)) => {
                line.value = line.value.within(&branch.split.yes)?;
                self.request.push(line);
            }
            (Source::Input, None) => self.request.push(line),
            (_, Some(branch)) if within != Block::Server || branch.always_answers => {
                branch.response.push(line);
            }
            (_, Some(_)) => {
                return Err(
                    "in a block `if` without `return`, it needs configuration-snippet".into(),
                );
            }
            (_, None) => self.response.push(line),
        }
        Ok(())
    }

    fn add_location(&mut self, pattern: &[&str], body: &[Directive]) -> Parsed<()> {
        let precedes_expressions = pattern.first() == Some(&"^~");
        let pattern = match pattern {
            ["=", path] => Pattern::exact(path),
            ["~", regex] => Pattern::regex(regex, false),
            ["~*", regex] => Pattern::regex(regex, true),
            ["^~", "/"] | ["/"] => Err("ingress-nginx has its own location for /".into()),
            ["^~", path] | [path] => Pattern::start(path),
            _ => Err(unsupported()),
        }?;
        let upstream = Upstream::of_location(body).transpose()?;
        let within = upstream
            .as_ref()
            .map_or(Block::ReplyLocation, |_| Block::ProxyLocation);
        let mut block = Self::of_block(body, within, &self.variables);
        if let Some(loss) = block.losses.first() {
            return Err(loss.clone());
        }
        // Without a backend, nginx looks for a file, and finds none.
        let not_found = (!block.answers.is_empty()).then(|| Reply::text(404, None));
        if upstream.is_none() {
            let reply = block.reply.or(not_found);
            block.reply = Some(reply.ok_or("it needs `deny all`, `return` or `proxy_pass`")?);
        }
        (block.upstream, block.precedes_expressions) = (upstream, precedes_expressions);
        // Nothing reads them after parsing, and each location would keep a copy.
        block.variables = Variables::default();
        self.locations.push((pattern, block));
        Ok(())
    }
}
