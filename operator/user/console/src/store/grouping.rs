//! Which files the changes of a save go to, and the order of these files. [pure]

use std::path::PathBuf;

use api::{Kind, ObjectKey};

use super::{Change, Step};

/// File systems allow 255.
const FILE_STEM_BYTES_MAX: usize = 200;

/// Takes changes in the order of their ranks, each with the file that has its object.
///
/// New objects join the file of the route that is edited, or else get one file together. The operator reads a file at once, so a route and
/// its policies go live in one revision. A Secret has its own file, which only the user can read, and which git can ignore.
pub(super) fn by_file(changes: Vec<(Change, Option<PathBuf>)>) -> Vec<Step> {
    let for_new = file_for_new_objects(&changes);
    let mut steps: Vec<Step> = Vec::new();
    for (change, file) in changes {
        let file = match change.kind {
            Kind::Secret => new_file("secret-", &change.key),
            _ => file.or(for_new.clone()).unwrap_or_default(),
        };
        match steps.iter_mut().find(|step| step.file == file) {
            Some(step) => step.changes.push(change),
            None => steps.push(Step {
                changes: vec![change],
                file,
            }),
        }
    }
    steps.sort_by_key(position);
    steps
}

fn file_for_new_objects(changes: &[(Change, Option<PathBuf>)]) -> Option<PathBuf> {
    let written = || changes.iter().filter(|(change, _)| change.new.is_some());
    let routes = written().filter(|(change, _)| change.kind.route().is_some());
    let mut files = routes.filter_map(|(_, file)| file.as_ref());
    let of_route = files.find(|file| file.extension().is_some_and(|of| of != "json"));
    // The names of companions, such as a redirect, begin with the name of the main object.
    let new = written().filter(|(_, file)| file.is_none());
    let main = new.min_by_key(|(of, _)| (std::cmp::Reverse(of.rank()), of.key.name.len()));
    of_route
        .cloned()
        .or_else(|| Some(new_file("", &main?.0.key)))
}

/// A file has the rank of its change that matters most for access: that of a route, else that of a restriction. Of two files with routes,
/// the one that adds a restriction is first, and the one that removes a restriction is last.
fn position(step: &Step) -> (Option<u8>, i8) {
    let first = |is_wanted: fn(&Change) -> bool| step.changes.iter().find(|of| is_wanted(of));
    let restriction = first(Change::is_restriction);
    let main = first(Change::is_target)
        .or(restriction)
        .or(step.changes.last());
    let order = restriction.map_or(0, |of| if of.new.is_some() { -1 } else { 1 });
    (main.map(Change::rank), order)
}

/// The name follows from the object, so a second creation finds the first one there, also before the operator has read it.
fn new_file(prefix: &str, key: &ObjectKey) -> PathBuf {
    let mut stem = format!(
        "{prefix}{}",
        format!("{}-{}", key.namespace, key.name).trim_start_matches('-')
    );
    stem.truncate(FILE_STEM_BYTES_MAX);
    format!("{stem}.yaml").into()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

    use super::super::NewVersion;
    use super::*;

    /// Each change is `+KIND NAME FILE` or `-KIND NAME FILE`; a new object has no file.
    fn files(changes: &[&str]) -> String {
        let mut changes = Vec::from_iter(changes.iter().map(|line| {
            let words = Vec::from_iter(line[1..].split(' '));
            let kind = Kind::by_any_name(words[0]).unwrap();
            let change = Change {
                new: line.starts_with('+').then(|| NewVersion {
                    yaml: String::new(),
                    version: String::new(),
                    object: serde_json::Value::Null,
                    admitted: None,
                }),
                ..Change::deletion(kind, kind.object("a", words[1]), String::new())
            };
            (
                change,
                words.get(2).map(|file| format!("{file}.yaml").into()),
            )
        }));
        changes.sort_by_key(|(change, _)| change.rank());
        let steps = by_file(changes).into_iter();
        Vec::from_iter(steps.map(|step| step.file.display().to_string().replace(".yaml", "")))
            .join(" ")
    }

    #[test]
    fn no_route_is_written_before_its_restriction_or_deleted_after_it() {
        let deletion = [
            "-HTTPRoute r app",
            "-SecurityPolicy r login",
            "-TrafficPolicy r app",
        ];
        assert_eq!(files(&deletion), "app login");
        let change = [
            "+HTTPRoute r app",
            "+SecurityPolicy r login",
            "-TrafficPolicy r login",
        ];
        assert_eq!(files(&change), "login app");
        let two_routes = [
            "+HTTPRoute r app",
            "+HTTPRoute s both",
            "+SecurityPolicy r both",
        ];
        assert_eq!(files(&two_routes), "both app");
    }

    #[test]
    fn new_objects_are_in_the_file_of_their_main_route() {
        let new = [
            "+HTTPRoute blog",
            "+HTTPRoute blog-redirect",
            "+SecurityPolicy b",
            "+Secret blog",
        ];
        assert_eq!(files(&new), "secret-a-blog a-blog");
        assert_eq!(files(&["+HTTPRoute r app", "+HTTPRoute r-redirect"]), "app");
    }
}
