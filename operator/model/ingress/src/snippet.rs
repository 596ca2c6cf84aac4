//! The common directives of snippets. They become the cases of a RouteFilter's actions, and are never executed.

mod condition;
mod flow;
mod headers;
mod syntax;
mod text;
mod upstream;
mod variables;

use api::template::Variable;

pub(crate) use self::condition::Split;
pub(crate) use self::flow::{Answer, Branch, Content, NewTarget};
pub(crate) use self::headers::{HeaderLine, Replacement, Source};
use self::syntax::Directive;
pub(crate) use self::text::{Cases, Guard, LocationPart, Piece, Test, Text};
pub(crate) use self::upstream::Upstream;
pub(crate) use self::variables::Variables;
use crate::pattern::Pattern;
use crate::reply::Reply;
use crate::values::{self, Parsed};

/// Directives that tune a part of nginx that shards do not have.
const UNNEEDED: &str = "proxy_http_version proxy_buffering proxy_buffers proxy_buffer_size proxy_busy_buffers_size proxy_request_buffering \
    proxy_cache_bypass client_body_buffer_size client_header_buffer_size large_client_header_buffers access_log log_not_found server_tokens \
    proxy_pass_header etag error_log rewrite_log proxy_max_temp_file_size proxy_headers_hash_max_size proxy_headers_hash_bucket_size \
    tcp_nodelay tcp_nopush sendfile chunked_transfer_encoding keepalive_timeout keepalive_requests proxy_socket_keepalive http2_push_preload";
/// Directives, and starts of their names, whose loss users can notice, but which restrict nothing.
const HARMLESS: &str = "proxy_cache proxy_cache_ proxy_no_cache proxy_ignore_headers error_page recursive_error_pages proxy_intercept_errors \
    gzip gzip_ brotli brotli_ charset sub_filter sub_filter_ ssl_conf_command ssl_stapling ssl_stapling_ ssl_session_ opentelemetry opentelemetry_ \
    proxy_next_upstream proxy_next_upstream_ grpc_read_timeout grpc_send_timeout client_body_timeout send_timeout \
    proxy_ssl_ciphers proxy_ssl_protocols grpc_ssl_ciphers grpc_ssl_protocols";
/// Directives of the block `http` that only define what others use.
const DEFINITIONS: &str = "map geo log_format proxy_cache_path limit_req_zone limit_conn_zone lua_shared_dict upstream split_clients";
/// ingress-nginx writes these directives into each location, so they have no effect in a server.
const SET_BY_LOCATIONS: &str =
    "client_max_body_size proxy_connect_timeout proxy_read_timeout proxy_send_timeout";
/// Further losses of a snippet are not reported.
const LOSSES_MAX: usize = 8;
/// Each has an expression or needs an action.
const STEPS_MAX: usize = 128;

#[derive(Debug, Default, PartialEq)]
pub(crate) struct Snippet {
    pub(crate) request: Vec<HeaderLine>,
    pub(crate) response: Vec<HeaderLine>,
    pub(crate) replacements: Vec<Replacement>,
    /// The header that gets `$remote_user`.
    pub(crate) user_header: Option<String>,
    /// `proxy_ssl_name`.
    pub(crate) server_name: Option<String>,
    /// The header Host for the backend.
    pub(crate) host: Option<Text>,
    pub(crate) branches: Vec<Branch>,
    /// The first one whose guard holds answers.
    pub(crate) answers: Vec<Answer>,
    /// The answer for all other requests.
    pub(crate) reply: Option<Reply>,
    /// At most one guard holds.
    pub(crate) rewrites: Vec<(Guard, NewTarget)>,
    pub(crate) locations: Vec<(Pattern, Snippet)>,
    /// In one of the `locations`, the backend for the requests that get no answer.
    pub(crate) upstream: Option<Upstream>,
    /// Whether it is one of the `locations`, with `^~`.
    pub(crate) precedes_expressions: bool,
    /// With their values at the end of the snippet.
    pub(crate) variables: Variables,
    /// The requests for which no `break` has ended the snippet.
    running: Split,
    /// Why directives have no effect that could restrict access.
    pub(crate) losses: Vec<String>,
    /// The other directives without an effect.
    pub(crate) omissions: Vec<String>,
}

/// The block of nginx that contains a snippet.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Block {
    Http,
    Server,
    /// That of a path of an Ingress.
    Location,
    /// One that a `server-snippet` defines. It must answer its requests.
    OwnLocation,
    /// One that a `server-snippet` defines, with `proxy_pass`.
    Proxying,
    /// The location that calls the authorizer.
    Authorizer,
}

impl Snippet {
    /// `variables` are those of the blocks around it.
    pub(crate) fn parse(text: &str, within: Block, variables: &Variables) -> Parsed<Self> {
        let directives = syntax::parse(text)?;
        if syntax::count(&directives, &["if", "rewrite", "set", "map"]) > STEPS_MAX {
            return Err(format!(
                "it has more than {STEPS_MAX} lines with if, rewrite, set or map; use fewer"
            ));
        }
        Ok(Self::of_block(&directives, within, variables))
    }

    pub(crate) fn new(variables: &Variables) -> Self {
        Self {
            variables: variables.clone(),
            ..Self::default()
        }
    }

    /// An empty snippet for directives that follow this one.
    pub(crate) fn continued(&self) -> Self {
        Self {
            running: self.running.clone(),
            ..Self::new(&self.variables)
        }
    }

    /// Whether only the actions of a RouteFilter can express a part of it.
    pub(crate) fn needs_actions(&self) -> bool {
        let mut lines = self.request.iter().chain(&self.response);
        let cookies = self
            .response
            .iter()
            .filter(|line| line.name == "set-cookie" && matches!(line.source, Source::Add(_)));
        lines.any(|line| line.value.constant().is_none())
            || cookies.count() > 1
            || !(self.answers.is_empty()
                && self.rewrites.is_empty()
                && self.replacements.is_empty()
                && self.host.is_none())
            || self
                .branches
                .iter()
                .any(|branch| !branch.response.is_empty())
            || self
                .locations
                .iter()
                .any(|(_, block)| block.needs_actions())
    }

    /// The message about its [`Snippet::omissions`].
    pub(crate) fn omitted(&self) -> Option<String> {
        (!self.omissions.is_empty()).then(|| {
            format!(
                "these directives have no effect, and restrict nothing: {}",
                self.omissions.join(", ")
            )
        })
    }

    /// Whether the backend can get another request than the client has sent, or none.
    pub(crate) fn changes_requests(&self) -> bool {
        !(self.request.is_empty()
            && self.answers.is_empty()
            && self.rewrites.is_empty()
            && self.host.is_none())
    }

    /// The backends of its locations.
    pub(crate) fn upstreams(&self) -> impl Iterator<Item = &Upstream> {
        self.locations
            .iter()
            .filter_map(|(_, block)| block.upstream.as_ref())
    }

    /// Whether `block` is the body of one of its locations.
    pub(crate) fn contains(&self, block: &Self) -> bool {
        self.locations
            .iter()
            .any(|(_, own)| std::ptr::eq(own, block))
    }

    /// Adds a directive that edits responses, from an annotation with its arguments.
    pub(crate) fn add_replacement(&mut self, directive: &str, arguments: &str) -> Parsed<()> {
        let parsed = syntax::parse(&format!("{directive} {arguments};"))?;
        let words = match &parsed[..] {
            [only] if only.block.is_none() => only.words(),
            _ => Vec::new(),
        };
        let replacement = headers::replacement(&words, &self.variables);
        self.replacements.extend(
            replacement
                .unwrap_or_else(|| Err(values::invalid(arguments, "the old and the new value")))?,
        );
        Ok(())
    }

    fn of_block(directives: &[Directive], within: Block, variables: &Variables) -> Self {
        let mut snippet = Self::new(variables);
        // Each with the number of its block `if`.
        let mut declarations = Vec::new();
        for directive in directives {
            let result = match (&directive.words()[..], &directive.block) {
                _ if matches!(within, Block::Http | Block::Authorizer) => None,
                (["if", test @ ..], Some(body)) => {
                    Some(snippet.add_branch(test, body, within, &mut declarations))
                }
                _ => snippet.run(directive, within, None),
            };
            match result {
                Some(result) => snippet.note(directive, result),
                None => declarations.push((directive, None)),
            }
        }
        declarations.sort_by_key(|(directive, _)| directive.words()[0] != "auth_request_set");
        for (directive, branch) in declarations {
            let result = snippet.declare(directive, within, branch);
            snippet.note(directive, result);
        }
        let inputs = snippet
            .request
            .iter()
            .filter(|line| line.source == Source::Input);
        let mut edited = inputs.map(|line| &line.name);
        if let Some(name) =
            edited.find(|name| snippet.has_header_with(&Variable::Header((*name).clone())))
        {
            let loss = format!(
                "a header would get the client's own {name}, and not the edited one; write the value itself"
            );
            snippet.losses.push(loss);
        }
        snippet
    }

    /// Whether a variable is in a header that nginx computes after the input headers and the rewrites.
    pub(crate) fn has_header_with(&self, variable: &Variable) -> bool {
        let of_branches = self.branches.iter().flat_map(|branch| &branch.response);
        let lines = self.request.iter().chain(&self.response).chain(of_branches);
        let values = lines
            .filter(|line| line.source != Source::Input)
            .flat_map(|line| &line.value.0);
        let mut pieces = values.flat_map(|(_, text)| &text.0);
        pieces.any(|piece| matches!(piece, Piece::Request(own) if own == variable))
    }

    fn note(&mut self, directive: &Directive, result: Parsed<()>) {
        if let (Err(error), true) = (result, self.losses.len() < LOSSES_MAX) {
            self.losses
                .push(format!("{}: {error}", directive.words()[0]));
        }
    }

    fn add_branch<'d>(
        &mut self,
        test: &[&str],
        body: &'d [Directive],
        within: Block,
        declarations: &mut Vec<(&'d Directive, Option<usize>)>,
    ) -> Parsed<()> {
        let split = Split::of_if(test, &self.variables)?;
        self.branches.push(Branch {
            split: self.reaching(Some(&split))?,
            response: Vec::new(),
            is_final: false,
        });
        for directive in body {
            match self.run(directive, within, Some(&split)) {
                Some(result) => self.note(directive, result),
                None => declarations.push((directive, Some(self.branches.len() - 1))),
            }
        }
        Ok(())
    }

    /// A directive whose place in its block does not matter.
    fn declare(
        &mut self,
        directive: &Directive,
        within: Block,
        branch: Option<usize>,
    ) -> Parsed<()> {
        let words = directive.words();
        let is_in = |list: &str| {
            list.split_whitespace()
                .any(|one| one == words[0] || one.ends_with('_') && words[0].starts_with(one))
        };
        match (&words[..], &directive.block, within) {
            (["map", source, name], Some(entries), Block::Http) => {
                drop(self.variables.add_map(source, name, entries));
            }
            _ if is_in(UNNEEDED)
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
                Block::Proxying,
            ) if branch.is_none() => {}
            (["proxy_set_header", name, _], None, Block::Proxying)
                if name.eq_ignore_ascii_case("host") => {}
            _ if is_in(HARMLESS) => {
                if self.omissions.len() < LOSSES_MAX
                    && self.omissions.iter().all(|known| known != words[0])
                {
                    self.omissions.push(words[0].to_owned());
                }
            }
            _ if words[0].contains("_by_lua") => return Err("shards do not run Lua".into()),
            // Only `error_page` and directives that are refused can lead to it.
            (["location", name], Some(_), Block::Server) if name.starts_with('@') => {}
            (["location", pattern @ ..], Some(body), Block::Server) if branch.is_none() => {
                self.add_location(pattern, body)?;
            }
            (_, Some(_), _) | (_, _, Block::Http) => return Err(unsupported()),
            (_, None, Block::Authorizer) => self.declare_for_authorizer(&words)?,
            (_, None, _) => self.declare_for_requests(&words, within, branch)?,
        }
        Ok(())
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
        let answers =
            within == Block::OwnLocation || branch.is_some_and(|at| self.branches[at].is_final);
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
            (["deny", "all"], Block::OwnLocation) if branch.is_none() => {
                _ = self.reply.get_or_insert(Reply::text(403, None));
            }
            _ if branch.is_some() || within == Block::OwnLocation => {
                return Err(
                    "a block can have only `deny all`, `return`, `rewrite`, `set` and headers"
                        .into(),
                );
            }
            (["proxy_set_header", name, "$remote_user"], Block::Location | Block::Server)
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
            (["auth_request_set", name, value], Block::Location) => {
                self.variables.set_from_authorizer(name, value)?;
            }
            (["proxy_ssl_server_name" | "grpc_ssl_server_name", "on"], _) => {}
            (["proxy_ssl_name" | "grpc_ssl_name", name], Block::Location) => {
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
            (Source::Input, _) if within != Block::Location => {
                return Err("move it to configuration-snippet".into());
            }
            (Source::Input, Some(branch)) => {
                line.value = line.value.within(&branch.split.yes)?;
                self.request.push(line);
            }
            (Source::Input, None) => self.request.push(line),
            (_, Some(branch)) if within != Block::Server || branch.is_final => {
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
            .map_or(Block::OwnLocation, |_| Block::Proxying);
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
        // Each block would keep a copy.
        block.variables = Variables::default();
        self.locations.push((pattern, block));
        Ok(())
    }
}

fn unsupported() -> String {
    "the directive is not supported in this form".into()
}
