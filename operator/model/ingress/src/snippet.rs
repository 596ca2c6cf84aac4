//! The common directives of `configuration-snippet` and `server-snippet`. They are parsed, and never executed.

mod condition;
mod response;
mod syntax;

pub(crate) use self::condition::Condition;
use self::response::AddedHeader;
pub(crate) use self::response::ResponseHeaders;
use self::syntax::Directive;
use crate::headers::HeaderChanges;
use crate::pattern::Pattern;
use crate::reply::Reply;
use crate::rewrite::{matches_all_paths, redirect_with};
use crate::values::{self, Parsed, token};

/// Directives that tune a part of nginx that shards do not have.
const UNNEEDED: &str = "proxy_http_version proxy_buffering proxy_buffers proxy_buffer_size proxy_busy_buffers_size proxy_request_buffering \
    proxy_cache_bypass client_body_buffer_size client_header_buffer_size large_client_header_buffers access_log log_not_found server_tokens \
    proxy_pass_header etag";
/// Directives of the block `http` that only define what others use.
const DEFINITIONS: &str = "map geo log_format proxy_cache_path limit_req_zone limit_conn_zone lua_shared_dict upstream split_clients";
/// ingress-nginx writes these directives into each location, so they have no effect in a server.
const SET_BY_LOCATIONS: [&str; 4] = [
    "client_max_body_size",
    "proxy_connect_timeout",
    "proxy_read_timeout",
    "proxy_send_timeout",
];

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
/// Further losses of a snippet are not reported.
const LOSSES_MAX: usize = 8;
/// Each one is compared with all exact paths of its host.
const EARLY_LOCATIONS_MAX: usize = 64;

#[derive(Debug, Default, PartialEq)]
pub(crate) struct Snippet {
    /// `proxy_set_header`.
    pub(crate) request: HeaderChanges,
    /// `more_set_input_headers` and `more_clear_input_headers`.
    pub(crate) input: HeaderChanges,
    /// The header that gets `$remote_user`.
    pub(crate) user_header: Option<String>,
    /// `proxy_hide_header`.
    hidden: HeaderChanges,
    /// `more_set_headers` and `more_clear_headers`.
    replaced: HeaderChanges,
    /// `Cache-Control` from `expires`; empty for `off`.
    expires: Option<String>,
    added: Vec<AddedHeader>,
    /// `proxy_ssl_name`.
    pub(crate) server_name: Option<String>,
    /// The first `return`.
    pub(crate) reply: Option<Reply>,
    /// The blocks `if` for a method or a header. Like those of the next two fields, each has a reply.
    pub(crate) conditions: Vec<(Condition, Snippet)>,
    /// The blocks `if` for a path, and the redirects of `rewrite`. They win over all locations.
    pub(crate) early_locations: Vec<(Pattern, Snippet)>,
    pub(crate) locations: Vec<(Pattern, Snippet)>,
    /// Why directives have no effect.
    pub(crate) losses: Vec<String>,
}

/// The block of nginx that contains a snippet.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Block {
    Server,
    Location,
}

impl Snippet {
    pub(crate) fn parse(text: &str, within: Block) -> Parsed<Self> {
        let mut snippet = Self::default();
        for directive in syntax::parse(text)? {
            let words = directive.words();
            let applied = match (&words[..], &directive.block) {
                (["location", pattern @ ..], Some(body)) if within == Block::Server => {
                    snippet.add_location(pattern, body)
                }
                ([name, _], None) if within == Block::Server && SET_BY_LOCATIONS.contains(name) => {
                    Ok(())
                }
                (["more_set_input_headers" | "more_clear_input_headers", ..], _)
                    if within == Block::Server =>
                {
                    Err("move it to configuration-snippet".into())
                }
                (["if", test @ ..], Some(body)) => snippet.add_condition(test, body, within),
                (["rewrite", regex, target, flags @ ..], None) => {
                    snippet.add_rewrite(regex, target, flags, within)
                }
                (["proxy_ssl_server_name", "on"], None) => Ok(()),
                (["proxy_ssl_name", name], None) if within == Block::Location => {
                    values::object_name(name).map(|name| snippet.server_name = Some(name))
                }
                (words, None) => snippet.apply(words),
                _ => Err(unsupported()),
            };
            if let (Err(error), true) = (applied, snippet.losses.len() < LOSSES_MAX) {
                snippet.losses.push(format!("{}: {error}", words[0]));
            }
            if snippet.early_locations.len() > EARLY_LOCATIONS_MAX {
                return Err(format!(
                    "it has more than {EARLY_LOCATIONS_MAX} redirects and conditions on $uri; use fewer"
                ));
            }
        }
        Ok(snippet)
    }

    /// A block that only answers.
    pub(crate) fn replying(reply: Reply) -> Self {
        Self {
            reply: Some(reply),
            ..Self::default()
        }
    }

    /// Whether `block` is the body of one of its locations.
    pub(crate) fn contains(&self, block: &Self) -> bool {
        let mut locations = self.early_locations.iter().chain(&self.locations);
        locations.any(|(_, own)| std::ptr::eq(own, block))
    }

    /// Fails unless a snippet for the block `http` has no effect by itself.
    pub(crate) fn check_definitions(text: &str) -> Parsed<()> {
        let is_known = |name: &str| {
            DEFINITIONS
                .split(' ')
                .chain(UNNEEDED.split(' '))
                .any(|one| one == name)
        };
        let directives = syntax::parse(text)?;
        let unknown = directives
            .iter()
            .map(|directive| directive.words()[0])
            .find(|name| !is_known(name));
        unknown.map_or(Ok(()), |name| Err(format!("{name}: {}", unsupported())))
    }

    /// Sets a header of requests, as `proxy_set_header`.
    pub(crate) fn set_request_header(&mut self, name: &str, value: &str) -> Parsed<()> {
        if !is_sent_by_shards(name, value) {
            let name = header_name(name)?;
            // If the value is lost, the backend must not get that of the client.
            self.request.remove(&name);
            self.request.set(&name, &header_value(value)?);
        }
        Ok(())
    }

    /// Sets a header of responses, as `more_set_headers`.
    pub(crate) fn set_response_header(&mut self, name: &str, value: &str) -> Parsed<()> {
        self.replaced
            .set(&header_name(name)?, &header_value(value)?);
        Ok(())
    }

    fn apply(&mut self, words: &[&str]) -> Parsed<()> {
        match words {
            [name, ..] if UNNEEDED.split(' ').any(|one| one == *name) => {}
            ["proxy_set_header", name, "$remote_user"] if self.user_header.is_none() => {
                self.user_header = Some(header_name(name)?);
            }
            ["proxy_set_header", name, value] => self.set_request_header(name, value)?,
            ["proxy_hide_header", name] => self.hidden.remove(&header_name(name)?),
            ["add_header", _, ""] | ["add_header", _, "", "always"] => {}
            ["add_header", name, value, flag @ ..] if matches!(flag, [] | ["always"]) => {
                let name = header_name(name)?.to_ascii_lowercase();
                if name == "set-cookie" && self.added.iter().any(|earlier| earlier.name == name) {
                    return Err("only one Set-Cookie is supported".into());
                }
                self.added.push(AddedHeader {
                    name,
                    value: header_value(value)?,
                    is_for_errors: !flag.is_empty(),
                });
            }
            [_, arguments @ ..]
                if arguments
                    .iter()
                    .any(|word| ["-s", "-t", "-a", "-r"].contains(word)) =>
            {
                return Err(unsupported());
            }
            ["more_set_headers", lines @ ..] => set_all(&mut self.replaced, lines)?,
            ["more_set_input_headers", lines @ ..] => set_all(&mut self.input, lines)?,
            ["more_clear_headers", names @ ..] => remove_all(&mut self.replaced, names)?,
            ["more_clear_input_headers", names @ ..] => remove_all(&mut self.input, names)?,
            ["expires", "off"] => self.expires = Some(String::new()),
            ["expires", time] => self.expires = Some(cache_control(time)?),
            ["return", arguments @ ..] => drop(self.reply.get_or_insert(returned(arguments)?)),
            _ => return Err(unsupported()),
        }
        Ok(())
    }

    fn add_location(&mut self, pattern: &[&str], body: &[Directive]) -> Parsed<()> {
        let pattern = match pattern {
            ["=", path] => Pattern::exact(path),
            ["~", regex] => Pattern::regex(regex, false),
            ["~*", regex] => Pattern::regex(regex, true),
            ["^~", "/"] | ["/"] => Err("ingress-nginx has its own location for /".into()),
            ["^~", path] | [path] => Pattern::start(path),
            _ => Err(unsupported()),
        }?;
        self.locations.push((pattern, Self::of_block(body)?));
        Ok(())
    }

    fn add_condition(&mut self, test: &[&str], body: &[Directive], within: Block) -> Parsed<()> {
        let (test, block) = (condition::parse(test)?, Self::of_block(body)?);
        match test {
            // nginx has answered already.
            _ if self.reply.is_some() => {}
            condition::Test::Request(condition) => self.conditions.push((condition, block)),
            condition::Test::Path(pattern) if within == Block::Server => {
                self.early_locations.push((pattern, block));
            }
            condition::Test::Path(_) => {
                return Err("move a condition on $uri to server-snippet".into());
            }
        }
        Ok(())
    }

    fn add_rewrite(
        &mut self,
        regex: &str,
        target: &str,
        flags: &[&str],
        within: Block,
    ) -> Parsed<()> {
        let status = match flags {
            ["permanent"] => 301,
            ["redirect"] => 302,
            [] | ["last" | "break"] if target.contains("://") => 302,
            _ => return Err("only redirects are supported; use rewrite-target".into()),
        };
        let reply = redirect_with(status, regex, target).ok_or_else(|| {
            values::invalid(target, "a constant URL, or a host with the whole path")
        })?;
        match within {
            _ if self.reply.is_some() => {}
            _ if matches_all_paths(regex) => self.reply = Some(reply),
            Block::Server => self
                .early_locations
                .push((Pattern::regex(regex, false)?, Self::replying(reply))),
            Block::Location => return Err("move a redirect of some paths to server-snippet".into()),
        }
        Ok(())
    }

    /// The body of `location` or `if`. It must answer its requests.
    fn of_block(body: &[Directive]) -> Parsed<Self> {
        let (mut block, mut denial) = (Self::default(), None);
        for directive in body {
            match &directive.words()[..] {
                ["deny", "all"] => denial = Some(Reply::text(403, None)),
                ["default_type", name] => block.set_response_header("content-type", name)?,
                // It would follow the default type.
                ["add_header", name, value, ..] if name.eq_ignore_ascii_case("content-type") => {
                    block.set_response_header(name, value)?;
                }
                ["rewrite", regex, target, flags @ ..] => {
                    block.add_rewrite(regex, target, flags, Block::Location)?;
                }
                // Shards frame the response.
                ["add_header", name, ..] if name.eq_ignore_ascii_case("content-length") => {}
                words @ [
                    "return" | "add_header" | "more_set_headers" | "expires" | "access_log"
                    | "log_not_found",
                    ..,
                ] => block.apply(words)?,
                words => {
                    return Err(format!(
                        "{}: a block can have only `deny all`, `return`, redirects and response headers",
                        words[0]
                    ));
                }
            }
        }
        // nginx runs `return` before it checks the access.
        block.reply = Some(
            block
                .reply
                .or(denial)
                .ok_or("it needs `deny all` or `return`")?,
        );
        Ok(block)
    }
}

fn unsupported() -> String {
    "the directive is not supported in this form".into()
}

fn set_all(changes: &mut HeaderChanges, lines: &[&str]) -> Parsed<()> {
    for line in lines {
        let (name, value) = line.split_once(':').unwrap_or((line, ""));
        changes.set(&header_name(name.trim())?, &header_value(value)?);
    }
    Ok(())
}

fn remove_all(changes: &mut HeaderChanges, names: &[&str]) -> Parsed<()> {
    for name in names {
        changes.remove(&header_name(name.trim_end_matches([':', ' ']))?);
    }
    Ok(())
}

fn is_sent_by_shards(name: &str, value: &str) -> bool {
    SENT_BY_SHARDS.iter().any(|(known, values)| {
        known.eq_ignore_ascii_case(name)
            && values.split(' ').any(|one| one.eq_ignore_ascii_case(value))
    })
}

fn header_name(name: &str) -> Parsed<String> {
    match RESERVED.iter().any(|one| one.eq_ignore_ascii_case(name)) {
        true => Err(format!("shards set {name} themselves")),
        false => token(name),
    }
}

/// The Gateway API permits no repeated spaces.
fn header_value(value: &str) -> Parsed<String> {
    Ok(Vec::from_iter(values::literal(value)?.split_whitespace()).join(" "))
}

fn returned(arguments: &[&str]) -> Parsed<Reply> {
    let (status, text) = match arguments {
        [url] if url.contains("://") => return Reply::redirect(302, url),
        [status] => (*status, None),
        [status, text] => (*status, Some(*text)),
        _ => return Err(unsupported()),
    };
    match (values::number(status)?, text) {
        (status @ (301..=303 | 307 | 308), Some(url)) => Reply::redirect(status, url),
        (_, Some(text)) if text.contains('$') => {
            Err(values::invalid(text, "a text without variables"))
        }
        (status @ 200..600, text) => Ok(Reply::text(status, text)),
        _ => Err(values::invalid(status, "a status from 200 to 599")),
    }
}

fn cache_control(time: &str) -> Parsed<String> {
    const DAY: u64 = 24 * 3600;
    if time == "epoch" || time.starts_with('-') {
        return Ok("no-cache".into());
    }
    let time = if time == "max" { "10y" } else { time };
    let digits = time.trim_end_matches(char::is_alphabetic);
    let unit_seconds = match &time[digits.len()..] {
        "" | "s" => 1,
        "m" => 60,
        "h" => 3600,
        "d" => DAY,
        "w" => 7 * DAY,
        "M" => 30 * DAY,
        "y" => 365 * DAY,
        _ => return Err(values::invalid(time, "a time such as 10m or 7d")),
    };
    Ok(format!(
        "max-age={}",
        u64::from(values::number(digits)?) * unit_seconds
    ))
}
