//! The page with the results, `perf/results/requests.md`.

use super::cases::Case;

const INTRODUCTION: &str = "\
# Malformed and ambiguous requests

`cargo xtask suites requests` sends these requests to each proxy. A backend records every byte that arrives. The suite fails if Shardway forwards
something that servers could read in different ways, or if it behaves differently than expected. `perf/bench/src/suite/requests/cases` has the exact
bytes. `GET /next` follows each of them on the same connection.

- `forwarded`: the backend got a well-formed request, and the client the response.
- `malformed`: the proxy forwarded the request, but a strict server refuses it.
- `smuggled`: the backend got a request that exists only in a wrong reading of the input.
- `400` and other numbers: the proxy itself responded with this status.
- `reset`: the proxy ended the HTTP/2 stream or connection without a response.
- `closed`: the proxy closed the connection after a forwarded request. `open`: it did not after an error.
- `waits`: the proxy waits for the rest of the request.
";

/// What a proxy did with each case.
pub(super) struct Column<'a> {
    pub(super) proxy: &'a str,
    /// What the program prints about its version.
    pub(super) version: &'a str,
    pub(super) outcomes: Vec<String>,
}

/// The page in Markdown.
pub(super) fn page(date: &str, cases: &[Case], columns: &[Column<'_>]) -> String {
    let versions = columns.iter();
    let versions =
        versions.map(|column| format!("{} {}", column.proxy, version_number(column.version)));
    let versions = versions.collect::<Vec<_>>().join(", ");
    let mut page = format!("{INTRODUCTION}\n{date}; {versions}.\n");
    let mut group = "";
    for (row, case) in cases.iter().enumerate() {
        if case.group != group {
            group = case.group;
            let names = cells(columns.iter().map(|column| column.proxy));
            page += &format!("\n## {group}\n| request |{names} reason for differences |\n");
            page += &format!("|{}\n", "---|".repeat(columns.len() + 2));
        }
        let outcomes = cells(columns.iter().map(|column| &*column.outcomes[row]));
        page += &format!("| {} |{outcomes} {} |\n", case.name, case.reason);
    }
    page
}

/// The number in what a program prints about its version.
fn version_number(text: &str) -> &str {
    text.split(|character: char| !character.is_ascii_digit() && character != '.')
        .find(|part| part.matches('.').count() == 2)
        .unwrap_or_default()
}

fn cells<'a>(texts: impl Iterator<Item = &'a str>) -> String {
    texts.map(|text| format!(" {text} |")).collect()
}

/// The cases without a reason of which Shardway, in the first column, forwards more or fewer requests than another proxy.
pub(super) fn unexplained<'a>(cases: &'a [Case], columns: &[Column<'_>]) -> Vec<&'a Case> {
    let forwarded = |outcome: &str| {
        let words = outcome.split(", ");
        words
            .filter(|word| ["forwarded", "malformed"].contains(word))
            .count()
    };
    let is_unexplained = |(row, case): (usize, &'a Case)| {
        let mut counts = columns
            .iter()
            .map(|column| forwarded(&column.outcomes[row]));
        let ours = counts.next();
        let differs = counts.any(|count| Some(count) != ours);
        (differs && case.reason.is_empty()).then_some(case)
    };
    cases
        .iter()
        .enumerate()
        .filter_map(is_unexplained)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_has_a_table_for_each_group() {
        let case = |group, name, reason| Case {
            group,
            name,
            reason,
            ..Case::default()
        };
        let cases = [case("A", "x", "b"), case("A", "y", ""), case("B", "z", "")];
        let column = |proxy, outcomes: [&str; 3]| Column {
            proxy,
            version: "version: 9e5f1/1.40.0/Clean",
            outcomes: outcomes.map(str::to_owned).to_vec(),
        };
        let columns = [
            column("P", ["400", "forwarded, closed", "400"]),
            column("Q", ["forwarded", "malformed", "forwarded, 400"]),
        ];
        let tables = "2026-01-02; P 1.40.0, Q 1.40.0.\n\n\
            ## A\n| request | P | Q | reason for differences |\n|---|---|---|---|\n\
            | x | 400 | forwarded | b |\n| y | forwarded, closed | malformed |  |\n\n\
            ## B\n| request | P | Q | reason for differences |\n|---|---|---|---|\n\
            | z | 400 | forwarded, 400 |  |\n";
        let page = page("2026-01-02", &cases, &columns);
        assert!(page.ends_with(tables), "{page}");
        assert_eq!(unexplained(&cases, &columns), [&cases[2]]);
    }
}
