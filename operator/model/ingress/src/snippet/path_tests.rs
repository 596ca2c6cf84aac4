//! The paths that a snippet names, also in the directives that cannot be converted.

use super::syntax::{self, Directive};

/// A test of the path in `location`, `rewrite` or `if`.
#[derive(Clone)]
pub(crate) enum PathTest {
    Start(String),
    Expression(String),
}

/// Returns no tests for a text with invalid syntax.
pub(crate) fn path_tests(text: &str) -> Vec<PathTest> {
    let mut tests = Vec::new();
    add(&syntax::parse(text).unwrap_or_default(), &mut tests);
    tests
}

fn add(directives: &[Directive], tests: &mut Vec<PathTest>) {
    for directive in directives {
        let words = directive.words();
        match words[..] {
            ["location", "~" | "~*", regex] | ["rewrite", regex, ..] => {
                tests.push(PathTest::Expression(regex.into()));
            }
            ["location", .., path] => tests.push(PathTest::Start(path.into())),
            ["if", ..] => tests.extend(of_condition(&words)),
            _ => {}
        }
        add(directive.block.as_deref().unwrap_or_default(), tests);
    }
}

fn of_condition(words: &[&str]) -> Option<PathTest> {
    let at = words.iter().position(|word| word.ends_with("uri"))?;
    let (operator, operand) = match words[at + 1..] {
        [operator, operand, ")"] => (operator, operand),
        [operator, operand] => (operator, operand.strip_suffix(')')?),
        _ => return None,
    };
    Some(if operator.contains('~') {
        PathTest::Expression(operand.into())
    } else {
        PathTest::Start(operand.into())
    })
}
