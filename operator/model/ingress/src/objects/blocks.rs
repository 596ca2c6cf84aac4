//! The snippets of the blocks around a location, as filters. Constant headers get the filters of the Gateway API, and the rest gets actions.

use std::collections::BTreeSet;

use super::actions::Actions;
use crate::headers::HeaderChanges;
use crate::snippet::{Branch, Cases, Guard, HeaderLine, NewTarget, Snippet, Source};
use crate::values::Parsed;

/// The snippets of each block, in their order.
pub(super) struct Blocks<'a> {
    pub(super) http: &'a Snippet,
    pub(super) server: Vec<&'a Snippet>,
    /// Only these rewrites of the server apply.
    pub(super) server_rewrites: &'a [(Guard, NewTarget)],
    pub(super) location: Vec<&'a Snippet>,
    /// Below format level 4, only constant headers remain, and errors get all of them.
    pub(super) can_have_actions: bool,
}

impl Blocks<'_> {
    /// Adds the answers and the headers of responses. Returns the changes that need no action.
    ///
    /// With `all_before_policies`, each action runs before the policies, and lines with headers of the authorizer are dropped.
    pub(super) fn add_responses(
        &self,
        actions: &mut Actions<'_>,
        all_before_policies: bool,
    ) -> Parsed<HeaderChanges> {
        let mut constant = HeaderChanges::default();
        if !self.can_have_actions {
            self.lines(true, &[])
                .into_iter()
                .for_each(|line| change(&mut constant, line));
            return Ok(constant);
        }
        let mut has_answers = false;
        for snippet in [&self.http].into_iter().chain(&self.server) {
            for answer in &snippet.answers {
                let own = snippet.branches[..answer.branches_so_far]
                    .last()
                    .filter(|_| answer.is_in_branch);
                for line in self.lines(false, own.map_or(&[], |branch| &branch.response)) {
                    actions.add_line(&answer.guard, line, true);
                }
                actions.add_answer(answer);
                has_answers = true;
            }
        }
        let mut branches = Vec::new();
        for snippet in &self.location {
            let before = branches.len();
            branches.extend(&snippet.branches);
            for answer in &snippet.answers {
                let entered = &branches[..before + answer.branches_so_far];
                let cases = match entered.last().filter(|_| answer.is_in_branch) {
                    Some(own) => vec![(answer.guard.clone(), &own.response[..])],
                    None => by_last_branch(&answer.guard, entered)?,
                };
                for (guard, own) in cases {
                    // The authorizer has not been asked, and the client must not supply its headers.
                    let lines = self.lines(true, own).into_iter();
                    lines
                        .filter(|line| line.of_authorizer().next().is_none())
                        .for_each(|line| actions.add_line(&guard, line, true));
                }
                actions.add_answer(answer);
                has_answers = true;
            }
        }
        // The filter for constant headers changes each response, and runs before the actions.
        let mut in_actions = BTreeSet::new();
        for (guard, own) in by_last_branch(&Guard::default(), &branches)? {
            let mut has_expires = false;
            for line in self.lines(true, own) {
                has_expires |= line.source == Source::Expires;
                // `expires` runs after the policies, and replaces what an earlier action has added to a success.
                if has_expires
                    && !all_before_policies
                    && line.name == "cache-control"
                    && line.source == Source::Add(true)
                {
                    let again = HeaderLine {
                        source: Source::Add(false),
                        ..line.clone()
                    };
                    actions.add_line(&guard, &again, false);
                }
                let is_second_cookie = line.name == "set-cookie" && constant.contains(&line.name);
                let is_plain = line.applies_to_all_statuses()
                    && line.value.constant().is_some()
                    && !is_second_cookie;
                if is_plain
                    && !has_answers
                    && guard.0.is_empty()
                    && !in_actions.contains(&line.name)
                {
                    change(&mut constant, line);
                    continue;
                }
                in_actions.insert(&line.name);
                match line.of_authorizer().next() {
                    Some(_) if all_before_policies => {}
                    Some(_) => actions.add_line(&guard, line, false),
                    None => actions.add_line(
                        &guard,
                        line,
                        all_before_policies || line.applies_to_all_statuses(),
                    ),
                }
            }
        }
        Ok(constant)
    }

    /// Adds what changes a request, or the response of its backend. Returns the changes of headers that need no action.
    ///
    /// `built_in` has the lines of ingress-nginx itself, which come between the input headers and those of `proxy_set_header`.
    pub(super) fn add_requests(
        &self,
        actions: &mut Actions<'_>,
        built_in: &[HeaderLine],
    ) -> HeaderChanges {
        let own = self
            .location
            .iter()
            .rev()
            .flat_map(|snippet| &snippet.request);
        let mut lines = Vec::from_iter(built_in.iter().chain(own));
        lines.sort_by_key(|line| line.source);
        let with_variables = lines
            .iter()
            .filter(|line| self.can_have_actions && line.value.constant().is_none());
        let in_actions = BTreeSet::from_iter(with_variables.map(|line| &line.name));
        let mut constant = HeaderChanges::default();
        for line in &lines {
            match in_actions.contains(&line.name) {
                true => actions.add_line(&Guard::default(), line, false),
                false => change(&mut constant, line),
            }
        }
        let rewrites = self.location.iter().flat_map(|snippet| &snippet.rewrites);
        for (guard, target) in self
            .server_rewrites
            .iter()
            .chain(rewrites)
            .filter(|_| self.can_have_actions)
        {
            actions.add_rewrite(guard, target);
        }
        for snippet in [&self.http]
            .into_iter()
            .chain(&self.server)
            .chain(&self.location)
            .filter(|_| self.can_have_actions)
        {
            snippet.host.iter().for_each(|host| actions.set_host(host));
            snippet
                .replacements
                .iter()
                .for_each(|one| actions.add_replacement(one));
        }
        constant
    }

    /// Whether a snippet sets or removes a header of responses.
    pub(super) fn changes(&self, name: &str) -> bool {
        self.lines(true, &[]).iter().any(|line| line.name == name)
    }

    /// The lines for a response of the server or of the location, with those of a block `if`.
    fn lines<'l>(
        &'l self,
        is_in_location: bool,
        of_branch: &'l [HeaderLine],
    ) -> Vec<&'l HeaderLine> {
        let of = |snippets: &[&'l Snippet]| {
            Vec::from_iter(snippets.iter().flat_map(|snippet| &snippet.response))
        };
        let location = if is_in_location {
            &self.location[..]
        } else {
            &[]
        };
        HeaderLine::of_response(&[
            &of(&[self.http]),
            &of(&self.server),
            &of(location),
            &Vec::from_iter(of_branch),
        ])
    }
}

/// Divides requests by the last block `if` that they have entered, and gives the lines of that block.
fn by_last_branch<'b>(
    requests: &Guard,
    branches: &[&'b Branch],
) -> Parsed<Vec<(Guard, &'b [HeaderLine])>> {
    let open = branches.iter().filter(|branch| !branch.always_answers);
    let open = Vec::from_iter(open.skip_while(|branch| branch.response.is_empty()));
    let (mut cases, mut rest) = (Vec::new(), Cases(vec![(requests.clone(), ())]));
    for branch in open.into_iter().rev() {
        let entered = branch.split.yes.within(&rest)?.0.into_iter();
        cases.extend(entered.map(|(guard, ())| (guard, &branch.response[..])));
        rest = branch.split.no.within(&rest)?;
    }
    cases.extend(rest.0.into_iter().map(|(guard, ())| (guard, &[][..])));
    Ok(cases)
}

/// A value with variables is lost. A backend must then not get that of the client.
fn change(changes: &mut HeaderChanges, line: &HeaderLine) {
    // The Gateway API permits no repeated spaces.
    let value = line
        .value
        .constant()
        .map(|value| Vec::from_iter(value.split_whitespace()).join(" "));
    match (line.source, value.as_deref()) {
        (Source::Add(_), Some("")) => {}
        (Source::Add(_), Some(value)) => changes.add(&line.name, value),
        (Source::Input | Source::Proxy, None) => changes.set(&line.name, ""),
        (_, Some(value)) => changes.set(&line.name, value),
        (_, None) => {}
    }
}
