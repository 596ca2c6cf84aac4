//! `check` for a repository as it is: rendered, with assumptions, or compared with an earlier state.

use std::collections::BTreeMap;

use operator_ingress::Settings;
use operator_objects::spec::Object;
use operator_objects::{Document, FileLine, Problem};
use operator_source::Manifests;

use super::problems::{self, Findings};
use crate::input::assumed::{adopt_classes, mistyped_services, referred_placeholders};
use crate::input::variables::StandIns;
use crate::input::{self, File, Input, Loaded, Objects, Role, environments};

/// With `old`, the findings have only what `old` lacks.
pub(super) fn find(
    old: Option<Input>,
    mut new: Input,
    assumes: bool,
    settings: &Settings,
) -> Findings {
    let (is_compared, mut old) = (old.is_some(), old.unwrap_or_default());
    if assumes {
        adopt_classes([&mut old, &mut new]);
    }
    let (mut all, mut stand_ins) = (Findings::default(), StandIns::default());
    let environments = environments([&old, &new]);
    for files in &environments.sets {
        let loaded = files.each_ref().map(|files| {
            if assumes {
                input::load(files, &mut stand_ins)
            } else {
                Loaded::default()
            }
        });
        let objects = loaded.each_ref().map(|side| side.objects.clone());
        // A Service that only the old side has is deleted, and must not be assumed.
        let mut assumed = referred_placeholders(&objects, &Objects::new());
        if is_compared {
            for mistyped in mistyped_services(&objects, &assumed) {
                assumed.remove(&mistyped.missing);
            }
        }
        let [before, mut after] =
            [0, 1].map(|side| check(&files[side], &loaded[side], &assumed, settings));
        remove_known(&mut after.problems, &before.problems);
        remove_known(&mut after.notes, &before.notes);
        remove_known(&mut after.problems, &all.problems);
        remove_known(&mut after.notes, &all.notes);
        all.problems.extend(after.problems);
        all.notes.extend(after.notes);
        all.objects += after.objects + before.objects;
    }
    let is_new = |name: &str| !is_compared || !old.failures.contains_key(name);
    let failures = new.failures.iter().filter(|(name, _)| is_new(name));
    all.problems
        .extend(failures.map(|(name, error)| unchecked(name, error)));
    let omitted = environments.omitted.iter();
    all.problems.extend(
        omitted.map(|name| unchecked(name, "the input has too many environments; pass one")),
    );
    for problem in all.problems.iter_mut().chain(&mut all.notes) {
        stand_ins.restore(&mut problem.message);
    }
    all
}

fn check(files: &[&File], loaded: &Loaded, assumed: &Objects, settings: &Settings) -> Findings {
    let mut manifests = Manifests::default();
    let mut objects: Vec<Object> = assumed.values().cloned().collect();
    let (mut seen, mut names) = (BTreeMap::new(), BTreeMap::<&str, usize>::new());
    for file in files.iter().filter(|file| file.role != Role::Unrendered) {
        let written = operator_objects::manifest::parse(&file.text);
        let mut documents: Vec<Document> = Vec::new();
        for document in &file.documents {
            let document = match document {
                Ok(document) => document,
                // A variable can be a part of the name.
                Err(error) => {
                    let filled = loaded.variables.keys().map(|key| &loaded.documents[key]);
                    documents.extend(
                        filled
                            .filter(|filled| {
                                loaded.files[&filled.key()] == file.name
                                    && filled.line == error.line
                            })
                            .cloned(),
                    );
                    continue;
                }
            };
            let key = document.key();
            let is_own = loaded.files.get(&key) == Some(&file.name);
            if file.is_rendered
                && seen.insert(key.clone(), &document.object) == Some(&document.object)
            {
                continue;
            }
            if is_own && !document.object["sops"].is_null() {
                objects.extend(loaded.objects.get(&key).cloned());
            } else if is_own && loaded.variables.contains_key(&key) {
                documents.push(loaded.documents[&key].clone());
            } else {
                documents.push(document.clone());
            }
        }
        let errors = file
            .documents
            .iter()
            .filter_map(|document| document.as_ref().err());
        let has_errors = errors
            .into_iter()
            .any(|error| documents.iter().all(|filled| filled.line != error.line));
        let text = if has_errors || written.iter().flatten().eq(&documents) {
            file.text.clone()
        } else {
            text_of(&documents)
        };
        // A chart can have several releases, and a file would replace an earlier one with its name.
        let count = names
            .entry(&file.shown)
            .and_modify(|count| *count += 1)
            .or_insert(1);
        let number = if *count > 1 {
            format!(" ({count})")
        } else {
            String::new()
        };
        manifests.add_text(&format!("{}{number}", file.shown), text);
    }
    let mut findings = problems::find(manifests, objects, settings);
    // Its variables can make it valid.
    let open: Vec<_> = loaded
        .invalid
        .iter()
        .filter(|invalid| !invalid.is_mistake)
        .map(|invalid| &invalid.problem)
        .collect();
    for problem in &mut findings.problems {
        let is_open = |other: &&Problem| {
            other.object == problem.object
                && (other.object.is_some() || other.origin == problem.origin)
        };
        problem.is_error &= !open.iter().any(is_open);
    }
    findings
}

/// A manifest in which each document stays at its line, as far as the separators permit.
fn text_of(documents: &[Document]) -> String {
    let (mut text, mut next_line) = (String::new(), 1);
    for document in documents {
        if next_line > 1 {
            text += "---\n";
            next_line += 1;
        }
        // With comments, the reader does not take the file for a stream of JSON.
        let gap = document.line.saturating_sub(next_line);
        text += &format!("{}{}\n", "#\n".repeat(gap), document.object);
        next_line += gap + 1;
    }
    text
}

/// Removes one problem for each known one. A problem stays the same if its object moves to another
/// file, or its rule to another position.
fn remove_known(problems: &mut Vec<Problem>, known: &[Problem]) {
    let identity = |problem: &Problem| {
        let file = problem
            .origin
            .as_ref()
            .and_then(|origin| origin.file.file_name());
        let file = file
            .filter(|_| problem.object.is_none())
            .map(ToOwned::to_owned);
        let mut parts = problem.message.split('[');
        let first = parts.next().unwrap_or_default();
        let rest: String = parts
            .map(|part| part.trim_start_matches(|c: char| c.is_ascii_digit()))
            .collect();
        (
            problem.object.clone(),
            file,
            format!("{first}{rest}"),
            problem.is_error,
        )
    };
    let mut counts = BTreeMap::<_, usize>::new();
    for problem in known {
        *counts.entry(identity(problem)).or_default() += 1;
    }
    problems.retain(|problem| match counts.get_mut(&identity(problem)) {
        Some(count @ 1..) => {
            *count -= 1;
            false
        }
        _ => true,
    });
}

fn unchecked(name: &str, cause: &str) -> Problem {
    Problem {
        origin: Some(FileLine {
            file: name.into(),
            line: 1,
        }),
        object: None,
        message: format!("is not checked: {cause}"),
        is_error: true,
    }
}
