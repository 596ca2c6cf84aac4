//! Prints each problem when it begins and when it ends. `shardway status` lists the same problems.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use api_admin::installation::Problem;

use super::echo::EchoBackends;
use crate::client::Client;
use crate::terminal::{one_line, print};

/// Largest number of lines for one check.
const LINES_MAX: usize = 10;

fn identity(problem: &Problem) -> &String {
    problem.identity.as_ref().unwrap_or(&problem.message)
}

/// The problems at one time.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Problems(Vec<Problem>);

impl Problems {
    /// `None` while the operator restarts: it does not know the problems yet, but they have not ended.
    pub(super) async fn read(client: &Client, echo_backends: &EchoBackends) -> Option<Self> {
        let info: serde_json::Value = client.json("/api/v1/info").await.ok()?;
        if info["reconciled"] != true {
            return None;
        }
        let mut problems: Vec<Problem> = client.json("/api/v1/problems").await.ok()?;
        let failures = echo_backends.failures.iter().cloned();
        problems.extend(failures.map(|message| Problem {
            message,
            error: true,
            identity: None,
        }));
        Some(Self(problems))
    }

    /// Prints the difference to the current problems, and replaces these by them.
    pub(super) async fn print_changes(&mut self, client: &Client, echo_backends: &EchoBackends) {
        if let Some(current) = Self::read(client, echo_backends).await {
            print(&self.replace(current.0));
        }
    }

    /// Returns the lines about the difference.
    fn replace(&mut self, current: Vec<Problem>) -> String {
        let [before, after] =
            [&self.0, &current].map(|all| BTreeSet::from_iter(all.iter().map(identity)));
        let is_new = |problem: &&Problem| !before.contains(identity(problem));
        let (errors, notes): (Vec<&Problem>, Vec<&Problem>) = current
            .iter()
            .filter(is_new)
            .partition(|problem| problem.error);
        let ended = self
            .0
            .iter()
            .filter(|problem| problem.error && !after.contains(identity(problem)));
        let mut text = section("fixed", &Vec::from_iter(ended));
        if !text.is_empty() && current.iter().all(|problem| !problem.error) {
            text.push_str("up: all problems are fixed\n");
        }
        text.push_str(&section("problem", &errors));
        text.push_str(&section("note", &notes));
        self.0 = current;
        text
    }
}

fn section(word: &str, problems: &[&Problem]) -> String {
    let mut text = String::new();
    for problem in problems.iter().take(LINES_MAX) {
        let _ = writeln!(text, "{word}: {}", one_line(&problem.message));
    }
    if problems.len() > LINES_MAX {
        let _ = writeln!(text, "{word}: and {} more", problems.len() - LINES_MAX);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_is_printed_when_it_begins_and_when_it_ends() {
        let problem = |message: &str, error| Problem {
            message: message.into(),
            error,
            identity: message.starts_with("a.yaml").then(|| "a.yaml: typo".into()),
        };
        let mut problems = Problems::default();
        let first = vec![problem("a note", false), problem("a.yaml:3: typo", true)];
        assert_eq!(
            problems.replace(first),
            "problem: a.yaml:3: typo\nnote: a note\n"
        );
        assert_eq!(problems.replace(vec![problem("a.yaml:4: typo", true)]), "");
        assert_eq!(
            problems.replace(vec![problem("other", true)]),
            "fixed: a.yaml:4: typo\nproblem: other\n"
        );
        assert_eq!(
            problems.replace(Vec::new()),
            "fixed: other\nup: all problems are fixed\n"
        );
    }
}
