//! The groups of commands in the help of the program, and the examples in the help of each command. [pure]

mod examples;

use clap::Command;
use clap::builder::StyledStr;

/// Each heading ends with "commands", by which the generator of the reference recognizes it.
#[rustfmt::skip] // a table
const GROUPS: [(&str, &[&str]); 6] = [
    ("Basic commands",           &["up", "console", "get", "apply", "wait"]),
    ("Troubleshooting commands", &["status", "describe", "explain", "logs", "top", "doctor"]),
    ("Manifest commands",        &["check", "plan", "diff", "translate", "survey", "migrate", "switch"]),
    ("Rollout commands",         &["revisions", "manifest", "rollout", "rollback"]),
    ("Tenant and shard commands", &["shards", "placement", "slo", "usage", "drain", "rebalance"]),
    ("Recovery commands",        &["backup", "restore", "recover"]),
];

/// The meaning of the columns whose released names are not standard terms.
pub(crate) const REVISIONS_COLUMNS: &str = "\
ENTRIES: changed listeners, rules and policies
FACTS: changed endpoints, certificates, addresses and shard assignments
LIVE AFTER: propagation time, from the change until all shards served it";
pub(crate) const SLO_COLUMNS: &str = "\
AVAILABLE, OBJECTIVE, BUDGET LEFT: availability SLI, its SLO, and the remaining error budget
FAST, FAST OBJECTIVE, FAST BUDGET: latency SLI, its SLO, and the remaining error budget
EXHAUSTED: number of Gateways that have used up an error budget";

/// clap has only one heading for commands. So the template lists the groups, and clap lists the remaining commands.
pub(crate) fn complete(program: Command) -> Command {
    let groups = String::from_iter(GROUPS.map(|(heading, names)| group(&program, heading, names)));
    let program = program.mut_subcommands(|command| {
        let name = command.get_name().to_owned();
        let is_grouped = GROUPS
            .iter()
            .any(|(_, names)| names.contains(&name.as_str()));
        let sections = sections(&command, &name);
        command.hide(is_grouped).after_help(sections)
    });
    let sections = sections(&program, "");
    program
        .help_template(format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{groups}{{all-args}}{{after-help}}"))
        .subcommand_help_heading("Other commands")
        .after_help(sections)
}

fn group(program: &Command, heading: &'static str, names: &[&'static str]) -> String {
    let commands = names.iter().enumerate().map(|(position, name)| {
        let about = program.find_subcommand(name).and_then(Command::get_about);
        Command::new(*name)
            .about(about.cloned().unwrap_or_default())
            .display_order(position)
    });
    let mut list = Command::new("")
        .subcommands(commands)
        .subcommand_help_heading(heading)
        .disable_help_flag(true)
        .disable_help_subcommand(true)
        .help_template("{all-args}");
    format!("{}\n", list.render_help().ansi())
}

fn sections(command: &Command, name: &str) -> StyledStr {
    let style = command.get_styles().get_header();
    let columns = match name {
        "revisions" => REVISIONS_COLUMNS,
        "slo" => SLO_COLUMNS,
        _ => "",
    };
    let examples = examples::of(name).map(|(purpose, line)| format!("  # {purpose}\n  {line}\n"));
    let sections = [
        (
            "Columns",
            String::from_iter(columns.lines().map(|line| format!("  {line}\n"))),
        ),
        ("Examples", examples.collect()),
    ];
    let filled = sections.iter().filter(|(_, text)| !text.is_empty());
    let texts = filled.map(|(heading, text)| format!("{style}{heading}:{style:#}\n{text}"));
    Vec::from_iter(texts).join("\n").into()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use clap::CommandFactory;

    use super::*;
    use crate::Flags;

    #[test]
    fn each_command_has_examples_that_the_parser_accepts() {
        let program = Flags::command();
        for name in program.get_subcommands().map(Command::get_name).chain([""]) {
            let mut is_shown = false;
            for (_, line) in examples::of(name) {
                // clap would wrap a longer line, and then it could not be copied.
                assert!(line.len() <= 96, "{line}");
                let parts = line.split(['|', '(', ')', '>']).map(str::trim);
                for own in parts.filter(|part| part.starts_with("shardway ")) {
                    let matches =
                        Flags::command().try_get_matches_from(crate::completion::words(own));
                    let matches = matches.unwrap_or_else(|error| panic!("{line}: {error}"));
                    is_shown |= name.is_empty() || matches.subcommand_name() == Some(name);
                }
            }
            assert!(is_shown, "{name} has no example");
        }
    }

    #[test]
    fn the_help_lists_each_command_once_in_a_group() {
        let help = complete(Flags::command()).render_help().to_string();
        for name in Flags::command().get_subcommands().map(Command::get_name) {
            assert_eq!(
                help.matches(&format!("\n  {name}  ")).count(),
                1,
                "{name}: {help}"
            );
        }
        let (_, others) = help.split_once("Other commands:\n").unwrap();
        let lines = others.lines().take_while(|line| !line.is_empty());
        let names =
            lines.filter_map(|line| line[2..].split(' ').next().filter(|name| !name.is_empty()));
        assert_eq!(Vec::from_iter(names), ["completion", "version", "help"]);
    }
}
