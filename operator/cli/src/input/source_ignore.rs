//! The files that Flux leaves out of the artifact of a GitRepository.
//!
//! Source: fluxcd/pkg, `sourceignore`. As in go-git, the last pattern that matches decides.

use std::path::Path;

use super::patterns;
use super::tree::Tree;

/// Whether a `.sourceignore` above a file excludes it, or the GitRepository's field `ignore`.
pub(super) fn excludes(path: &Path, ignore: &str, tree: &Tree) -> bool {
    let Some(root) = &tree.root else { return false };
    let folders = path.ancestors().skip(1);
    let files = folders
        .take_while(|folder| folder.starts_with(root))
        .filter_map(|folder| Some((folder, tree.text(&folder.join(".sourceignore")).ok()?)));
    let mut lists = std::iter::once((root.as_path(), ignore.to_owned())).chain(files);
    let decision = lists.find_map(|(folder, list)| {
        let inner = path.strip_prefix(folder).ok()?.to_str()?;
        decide(&list, inner)
    });
    decision.unwrap_or(false)
}

/// Returns `None` if no line is about the path.
fn decide(list: &str, path: &str) -> Option<bool> {
    let names: Vec<&str> = path.split('/').collect();
    let lines = list.lines().rev().map(str::trim_end);
    let mut rules = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    rules.find_map(|line| {
        let is_exception = line.starts_with('!');
        let pattern = line.strip_prefix('!').unwrap_or(line);
        // A file that is left out by mistake would hide its changes.
        if !patterns::is_supported(pattern) {
            return is_exception.then_some(false);
        }
        let is_for_files = !pattern.ends_with('/');
        let pattern = pattern.trim_end_matches('/');
        let start = (!pattern.contains('/')).then_some("**");
        let own = pattern.split('/').filter(|segment| !segment.is_empty());
        let segments: Vec<&str> = start.into_iter().chain(own).collect();
        let depth = names.len() - usize::from(!is_for_files);
        let fits = !pattern.is_empty() && starts_with(&names[..depth], &segments);
        fits.then_some(!is_exception)
    })
}

/// Whether the first names match the segments. Cost: O(names × segments).
fn starts_with(names: &[&str], segments: &[&str]) -> bool {
    // The numbers of names that the segments so far can cover, in ascending order.
    let mut counts = vec![0];
    for segment in segments {
        let Some(&least) = counts.first() else { break };
        counts = if *segment == "**" {
            (least..=names.len()).collect()
        } else {
            let fits = |count: &usize| {
                let name = names.get(*count);
                name.is_some_and(|name| patterns::matches(segment, name))
            };
            counts
                .into_iter()
                .filter(fits)
                .map(|count| count + 1)
                .collect()
        };
    }
    !counts.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_matching_line_decides() {
        for (list, expected) in [
            ("*.yaml", Some(true)),
            ("shop/", Some(true)),
            ("a.yaml/", None),
            ("/shop", None),
            ("apps/**/a.yaml", Some(true)),
            ("/*\n!/apps\n", Some(false)),
            ("# apps", None),
            ("apps\n!a.[xy]aml", Some(false)),
        ] {
            assert_eq!(decide(list, "apps/shop/a.yaml"), expected, "{list}");
        }
    }
}
