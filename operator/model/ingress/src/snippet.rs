//! Converts the snippets of nginx without executing them: `syntax` parses, `flow` follows `set`, `if`, `return` and `rewrite`, and
//! `declarations` reads the rest. A value that depends on the request is a list of [`Cases`]. `objects/blocks.rs` turns the result into filters.

mod access;
mod condition;
mod declarations;
mod directives;
mod flow;
mod headers;
mod nested;
mod path_tests;
mod syntax;
mod text;
mod upstream;
mod variables;

use api::template::Variable;

use self::access::AccessList;
pub(crate) use self::condition::Split;
pub(crate) use self::flow::{Answer, Branch, Content, NewTarget};
pub(crate) use self::headers::{HeaderLine, Replacement, Source};
pub(crate) use self::path_tests::{PathTest, path_tests};
use self::syntax::Directive;
pub(crate) use self::text::{Cases, Guard, LocationPart, Piece, Test, Text};
pub(crate) use self::upstream::Upstream;
pub(crate) use self::variables::Variables;
use crate::pattern::Pattern;
use crate::reply::Reply;
use crate::values::{self, Parsed};

/// Further losses of a snippet are not reported.
const LOSSES_MAX: usize = 8;
/// Lines with `if`, `rewrite`, `set` or `map` in one snippet. Each costs an expression or an action.
const STEPS_MAX: usize = 128;

#[derive(Debug, Default, PartialEq)]
pub(crate) struct Snippet {
    pub(crate) request: Vec<HeaderLine>,
    pub(crate) response: Vec<HeaderLine>,
    pub(crate) replacements: Vec<Replacement>,
    pub(crate) access: AccessList,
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
    before_break: Split,
    /// Whether a `rewrite` without a flag has changed the path for the later lines.
    continues_after_rewrite: bool,
    /// One message for each unsupported directive that could restrict access.
    pub(crate) losses: Vec<String>,
    /// The other directives without an effect.
    pub(crate) omissions: Vec<String>,
}

/// The block of nginx that contains a snippet.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Block {
    Http,
    Server,
    /// The location of a path of an Ingress.
    PathLocation,
    /// One that a `server-snippet` defines. It must answer its requests.
    ReplyLocation,
    /// One that a `server-snippet` defines, with `proxy_pass`.
    ProxyLocation,
    /// The location that calls the authorizer.
    Authorizer,
}

impl Snippet {
    /// `variables` are those of the blocks around it.
    pub(crate) fn parse(text: &str, within: Block, variables: &Variables) -> Parsed<Self> {
        let directives = syntax::parse(text)?;
        let nested = directives.iter().filter(|one| nested::is_location(one));
        let nested_count = nested.filter(|_| within == Block::PathLocation).count();
        if syntax::count(&directives, &["if", "rewrite", "set", "map"]) + nested_count > STEPS_MAX {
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
            before_break: self.before_break.clone(),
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

    /// Whether `block` is one of its locations, by address: an equal block of another snippet does not count.
    pub(crate) fn owns_location(&self, block: &Self) -> bool {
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
        // Directives for the second pass, each with the index of its block `if` in `branches`.
        let mut declarations = Vec::new();
        if within == Block::PathLocation {
            snippet.add_nested_locations(directives);
        }
        for directive in directives {
            let result = match (&directive.words()[..], &directive.block) {
                _ if within == Block::PathLocation && nested::is_location(directive) => continue,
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
        // `auth_request_set` comes first, because headers can use its variables.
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

    /// The lines for requests and responses, also those in blocks `if`.
    pub(crate) fn header_lines(&self) -> impl Iterator<Item = &HeaderLine> {
        let of_branches = self.branches.iter().flat_map(|branch| &branch.response);
        self.request.iter().chain(&self.response).chain(of_branches)
    }

    /// Whether a variable is in a header that nginx computes after the input headers and the rewrites.
    pub(crate) fn has_header_with(&self, variable: &Variable) -> bool {
        let values = self
            .header_lines()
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
            always_answers: false,
        });
        for directive in body {
            match self.run(directive, within, Some(&split)) {
                Some(result) => self.note(directive, result),
                None => declarations.push((directive, Some(self.branches.len() - 1))),
            }
        }
        Ok(())
    }
}

fn unsupported() -> String {
    "the directive is not supported in this form".into()
}
