//! Writes `actions` of a RouteFilter.

use std::collections::BTreeSet;

use api::template::Variable;
use serde_json::{Value, json};

use crate::snippet::{
    Answer, Content, Guard, HeaderLine, LocationPart, NewTarget, Piece, Replacement, Source, Test,
    Text,
};

/// The limit of the CRD for each list of headers.
const HEADERS_MAX: usize = 16;

/// The values of the variables that are constant in a location.
#[derive(Default)]
pub(super) struct Place<'a> {
    pub(super) namespace: &'a str,
    pub(super) ingress: &'a str,
    pub(super) service: &'a str,
    pub(super) port: String,
    pub(super) path: &'a str,
    /// `None` for a wildcard, and for rules without a host.
    pub(super) server_name: Option<&'a str>,
    /// Without an authorizer, its headers would be those of the client.
    pub(super) has_authorizer: bool,
}

/// Neighbours with equal conditions share an action.
pub(super) struct Actions<'a> {
    place: &'a Place<'a>,
    all: Vec<Action>,
}

struct Action {
    guard: Guard,
    is_before_policies: bool,
    /// The headers that it changes.
    names: BTreeSet<String>,
    has_answer: bool,
    fields: Value,
}

impl Place<'_> {
    /// The template for a text. `guard` has the tests whose groups it uses.
    pub(super) fn template(&self, text: &Text, guard: &Guard) -> String {
        let constant = |text: &str| text.replace('$', "$$");
        let of_piece = |piece: &Piece| match piece {
            Piece::Literal(text) => constant(text),
            Piece::Request(variable) => variable.to_string(),
            Piece::OfAuthorizer(name) if self.has_authorizer => {
                Variable::Header(name.clone()).to_string()
            }
            Piece::OfAuthorizer(_) => String::new(),
            Piece::OfLocation(LocationPart::Namespace) => constant(self.namespace),
            Piece::OfLocation(LocationPart::Ingress) => constant(self.ingress),
            Piece::OfLocation(LocationPart::Service) => constant(self.service),
            Piece::OfLocation(LocationPart::Port) => constant(&self.port),
            Piece::OfLocation(LocationPart::Path) => constant(self.path),
            Piece::OfLocation(LocationPart::ServerName) => self
                .server_name
                .map_or_else(|| Variable::Host.to_string(), constant),
            Piece::Group(id, number) => {
                let earlier = guard
                    .0
                    .iter()
                    .take_while(|(test, _)| test.id != *id)
                    .filter(|(_, holds)| *holds);
                format!(
                    "${{{}}}",
                    number + earlier.map(|(test, _)| test.groups).sum::<usize>()
                )
            }
        };
        text.0.iter().map(of_piece).collect()
    }
}

impl<'a> Actions<'a> {
    pub(super) fn new(place: &'a Place<'a>) -> Self {
        Self {
            place,
            all: Vec::new(),
        }
    }

    /// Changes a header of the requests of `guard`, or of their responses.
    pub(super) fn add_line(&mut self, guard: &Guard, line: &HeaderLine, is_before_policies: bool) {
        let field = match line.source {
            Source::Input | Source::Proxy => "requestHeaders",
            _ if line.applies_to_all_statuses() => "responseHeaders",
            _ => "successHeaders",
        };
        for (own, text) in &line.value.0 {
            let Some(guard) = guard.and(own) else {
                continue;
            };
            let value = self.place.template(text, &guard);
            let header = json!({"name": line.name, "value": value.trim()});
            let (list, item) = match (line.source, value.trim()) {
                (Source::Add(_), "") => continue,
                (Source::Add(_), _) => ("add", header),
                (_, "") => ("remove", json!(line.name)),
                _ => ("set", header),
            };
            push(
                &mut self.last_or_new(&guard, is_before_policies, Some(&line.name))[field][list],
                item,
            );
        }
    }

    pub(super) fn add_answer(
        &mut self,
        Answer {
            guard,
            status,
            content,
            ..
        }: &Answer,
    ) {
        let (field, value) = match content {
            Content::Location(url) => (
                "redirect",
                json!({"statusCode": status, "location": self.place.template(url, guard)}),
            ),
            Content::Body(body) => (
                "respond",
                json!({"statusCode": status, "body": {"inline": body}}),
            ),
        };
        self.last_or_new(guard, true, None)[field] = value;
        if let Some(last) = self.all.last_mut() {
            last.has_answer = true;
        }
    }

    pub(super) fn add_rewrite(&mut self, guard: &Guard, NewTarget { path, query }: &NewTarget) {
        let [path, query] = [Some(path), query.as_ref()]
            .map(|text| text.map(|text| self.place.template(text, guard)));
        let rewrite = &mut self.last_or_new(guard, false, None)["rewrite"];
        (rewrite["path"], rewrite["query"]) = (
            json!(path.map(|path| if path.is_empty() { "/".into() } else { path })),
            json!(query),
        );
    }

    pub(super) fn set_host(&mut self, host: &Text) {
        let all = Guard::default();
        self.last_or_new(&all, false, None)["rewrite"]["host"] =
            json!(self.place.template(host, &all));
    }

    pub(super) fn add_replacement(&mut self, replacement: &Replacement) {
        let all = Guard::default();
        let spec = replacement.spec(&self.place.template(&replacement.value, &all));
        push(
            &mut self.last_or_new(&all, false, Some(replacement.name))["replaceInResponse"],
            spec,
        );
    }

    /// With `use-forwarded-headers`, the first name in `X-Forwarded-Host` is the host.
    pub(super) fn set_forwarded_host(&mut self) {
        let (guard, host) = forwarded_host("([^ ,]+).*");
        let host = self.place.template(&host, &guard);
        let fields = self.last_or_new(&guard, false, Some("x-forwarded-host"));
        fields["rewrite"]["host"] = json!(host);
        push(
            &mut fields["requestHeaders"]["set"],
            json!({"name": "x-forwarded-host", "value": host}),
        );
    }

    pub(super) fn redirect_to_forwarded_host(&mut self, status: u32) {
        let (guard, host) = forwarded_host("([-A-Za-z0-9.]+)(?:[:,].*)?");
        let location = format!(
            "https://{}{}",
            self.place.template(&host, &guard),
            Variable::Target
        );
        self.last_or_new(&guard, true, None)["redirect"] =
            json!({"statusCode": status, "location": location});
    }

    /// Redirects the requests with this scheme to HTTPS. `host` is a template.
    pub(super) fn redirect_by_scheme(&mut self, scheme: &str, host: &str, status: u32) {
        let test = Test::new(Piece::Request(Variable::Scheme).into(), scheme.into(), 0);
        let location = format!("https://{host}{}", Variable::Target);
        self.last_or_new(&Guard(vec![(test, true)]), true, None)["redirect"] =
            json!({"statusCode": status, "location": location});
    }

    /// The spec of the RouteFilter. `None` without actions.
    pub(super) fn finish(self) -> Option<Value> {
        let place = self.place;
        let actions = self.all.into_iter().map(|Action { guard, is_before_policies, mut fields, .. }| {
            let conditions = guard.0.iter().map(|(test, holds)| {
                json!({"value": place.template(&test.value, &guard), "pattern": test.pattern, "negate": (!holds).then_some(true)})
            });
            (fields["when"], fields["beforePolicies"]) = (conditions.collect(), json!(is_before_policies.then_some(true)));
            fields
        });
        Some(Vec::from_iter(actions))
            .filter(|all| !all.is_empty())
            .map(|all| json!({"actions": all}))
    }

    /// The fields of the last action if it has this guard and room for the change; otherwise, those of a new action.
    fn last_or_new(
        &mut self,
        guard: &Guard,
        is_before_policies: bool,
        name: Option<&str>,
    ) -> &mut Value {
        let has_room = self.all.last().is_some_and(|last| {
            (&last.guard, last.is_before_policies, last.has_answer)
                == (guard, is_before_policies, false)
                && name
                    .is_none_or(|name| !last.names.contains(name) && last.names.len() < HEADERS_MAX)
        });
        if !has_room {
            self.all.push(Action {
                guard: guard.clone(),
                is_before_policies,
                names: BTreeSet::new(),
                has_answer: false,
                fields: json!({}),
            });
        }
        let at = self.all.len() - 1;
        self.all[at].names.extend(name.map(str::to_owned));
        &mut self.all[at].fields
    }
}

fn push(list: &mut Value, item: Value) {
    match list.as_array_mut() {
        Some(items) => items.push(item),
        None => *list = json!([item]),
    }
}

/// The requests whose `X-Forwarded-Host` matches a pattern, and its only group.
fn forwarded_host(pattern: &str) -> (Guard, Text) {
    let test = Test::new(
        Piece::Request(Variable::Header("x-forwarded-host".into())).into(),
        pattern.into(),
        1,
    );
    let group = Piece::Group(test.id, 1).into();
    (Guard(vec![(test, true)]), group)
}
