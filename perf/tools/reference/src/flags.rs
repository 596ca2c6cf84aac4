//! The page with the flags and environment variables of our programs. [pure]

use crate::help::{Flag, Help};
use crate::markdown::{code, head, link, list, plain, table};
use crate::source::{Item, Literal, Source};

/// The commands that no other command lists in its help, each with the file that defines its parser.
pub const ROOTS: [(&str, &str); 4] = [
    ("shardway", "operator/cli/src/main.rs"),
    ("operator", "operator/src/config.rs"),
    ("operator crds", "operator/src/crds.rs"),
    ("shard-proxy", "shard-proxy/src/config.rs"),
];

/// The command that rewrites this page, which needs the programs.
pub const COMMAND: &str = "cargo build && SHARDWAY_BIN_DIR=$PWD/target/debug REWRITE=1 cargo test --package perf-reference";

const INTRODUCTION: &str = "
A flag overrides its environment variable. `operator` and `shard-proxy` also read each of their flags, under its long name, from the YAML \
file of `--config`; the variable overrides the file. In a cluster, the chart and the [ShardPool](crds.md#shardpool) set the flags of \
these two programs. Each command has `--help`, and each program has `--version`.
";

/// The variables that have no flag, so that no help lists them.
#[rustfmt::skip] // a table
const VARIABLES: [[&str; 3]; 6] = [
    ["SHARDWAY_LOG", "`operator`, `shard-proxy`", "Filter of the log, for example `info,operator_peers=debug`. Default: `RUST_LOG`, or `info`"],
    ["OTEL_*", "`operator`, `shard-proxy`", "The [standard variables of OpenTelemetry](../opentelemetry.md#settings). `OTEL_EXPORTER_OTLP_ENDPOINT` starts the export of traces and metrics"],
    ["KUBECONFIG", "`shardway`, `operator`", "The kubeconfig. Default: `~/.kube/config`"],
    ["XDG_STATE_HOME", "`shardway`", "The folder for `shardway/targets.json`, which has the [last target](cli.md#targets-and-questions) of writing commands. Default: `~/.local/state`"],
    ["NO_COLOR", "`shardway`", "Any value turns colours off"],
    ["CLICOLOR_FORCE", "`shardway`", "Any value turns colours on although the output is not a terminal"],
];

/// Renders the page. In `helps`, each command comes before its subcommands.
///
/// # Errors
/// If the sources have a parser or a `SHARDWAY_` variable that the page lacks, or a hidden flag without a comment.
pub fn page(helps: &[Help], sources: &[Source]) -> anyhow::Result<String> {
    let mut page = head(
        "Flags and environment variables",
        "the `--help` of the programs",
        COMMAND,
    ) + INTRODUCTION;
    let overview = helps.iter().map(|help| {
        [
            link(&code(&help.command), &help.command),
            plain(&help.about),
        ]
    });
    page += &table(["command", "purpose"], &Vec::from_iter(overview));
    for help in helps {
        let parent = helps
            .iter()
            .find(|parent| parent.subcommands().any(|child| child == help.command));
        page += &section(help, parent);
    }
    page += "\n## Variables without a flag\n";
    let variables =
        VARIABLES.map(|[name, programs, meaning]| [code(name), programs.into(), meaning.into()]);
    page += &table(["variable", "program", "description"], &variables);
    page += "\n## Hidden flags\n\n`--help` does not list these flags.\n";
    let hidden = Vec::from_iter(sources.iter().flat_map(hidden_flags));
    page += &table(
        ["flag", "program", "variable", "default", "description"],
        &hidden,
    );
    crate::ensure_none(&Vec::from_iter(
        sources.iter().flat_map(|source| omissions(source, &page)),
    ))?;
    Ok(page)
}

fn section(help: &Help, parent: Option<&Help>) -> String {
    let level = if parent.is_some() { "###" } else { "##" };
    let mut section = format!(
        "\n{level} {}\n\n{}.\n\n```text\n{}\n```\n",
        help.command,
        plain(help.about.trim_end_matches('.')),
        help.usage
    );
    if !help.subcommands.is_empty() && !help.flags.is_empty() {
        section += "\nEach subcommand also accepts these flags.\n";
    }
    let is_own = |flag: &&Flag| parent.is_none_or(|parent| !parent.flags.contains(flag));
    let rows = help.flags.iter().filter(is_own).map(|flag| {
        let is_required = help.usage.contains(&format!(
            " {}",
            flag.name.rsplit(", ").next().unwrap_or_default()
        ));
        let default = match &flag.default {
            _ if is_required && !flag.name.starts_with('[') => "**required**".to_owned(),
            // A default with several words describes a value.
            default if default.contains(' ') => plain(default),
            default => code(default),
        };
        [
            code(&flag.name),
            code(&flag.variable),
            default,
            description(flag),
        ]
    });
    section += &table(
        ["flag", "variable", "default", "description"],
        &Vec::from_iter(rows),
    );
    if !help.columns.is_empty() {
        section += "\nColumns:\n";
        section.extend(
            help.columns
                .iter()
                .map(|line| format!("- {}\n", plain(line))),
        );
    }
    if !help.examples.is_empty() {
        section += &format!("\n```text\n{}\n```\n", help.examples.join("\n"));
    }
    section
}

fn description(flag: &Flag) -> String {
    let values = list(
        flag.values
            .iter()
            .map(|(value, meaning)| match meaning.as_str() {
                "" => code(value),
                meaning => format!("{} ({})", code(value), plain(meaning)),
            }),
    );
    match (plain(&flag.description), values.is_empty()) {
        (text, true) => text,
        (text, false) if text.is_empty() => format!("Values: {values}"),
        (text, false) => format!("{}. Values: {values}", text.trim_end_matches('.')),
    }
}

/// The rows for the fields with clap's `hide = true`.
pub(crate) fn hidden_flags(source: &Source) -> Vec<[String; 5]> {
    // The folder of a program can contain that of another one, so the longest folder decides.
    let folders = ROOTS.iter().filter_map(|(command, file)| {
        Some((file.split_once("src/")?.0, command.split(' ').next()?))
    });
    let program = folders
        .filter(|(folder, _)| source.path.starts_with(folder))
        .max_by_key(|(folder, _)| folder.len());
    let rows = source
        .items(HIDE)
        .into_iter()
        .filter(is_hidden_flag)
        .map(|item| {
            let setting = |name: &str| item.setting("arg", name);
            let long = setting("long").unwrap_or_else(|| item.name.replace('_', "-"));
            [
                code(&format!("--{long}")),
                code(program.map_or("", |(_, program)| program)),
                code(&setting("env").unwrap_or_default()),
                code(
                    &setting("default_value_t")
                        .or_else(|| setting("default_value"))
                        .unwrap_or_default(),
                ),
                plain(&item.summary),
            ]
        });
    rows.collect()
}

const HIDE: &str = "hide = true";

fn is_hidden_flag(item: &Item) -> bool {
    is_hidden(item, "arg") && !item.summary.is_empty()
}

fn is_hidden(item: &Item, attribute: &str) -> bool {
    item.setting(attribute, "hide").as_deref() == Some("true")
}

/// The ways in which a file defines a setting that neither a help nor `page` shows.
fn omissions(source: &Source, page: &str) -> Vec<String> {
    let mut problems = Vec::new();
    let path = &source.path;
    let has_parser = source
        .items("Parser")
        .iter()
        .any(|item| item.derives("Parser"));
    if has_parser && ROOTS.iter().all(|(_, file)| file != path) {
        problems.push(format!(
            "{path}: add the command of this parser to ROOTS in perf/tools/reference/src/flags.rs"
        ));
    }
    let is_omitted = |item: &Item| {
        let mut attributes = ["arg", "clap", "command", "value"].into_iter();
        attributes.any(|attribute| is_hidden(item, attribute)) && !is_hidden_flag(item)
    };
    if source.items(HIDE).iter().any(is_omitted) {
        problems.push(format!(
            "{path}: only a flag with a doc comment can be hidden, because the page lists the flag"
        ));
    }
    for Literal {
        place, text: name, ..
    } in source.literals("SHARDWAY_")
    {
        let is_name = name
            .chars()
            .all(|character| matches!(character, 'A'..='Z' | '0'..='9' | '_'));
        if is_name && name.starts_with("SHARDWAY_") && !page.contains(&code(&name)) {
            problems.push(format!("{place}: no flag has the variable {name}; rebuild the programs, or add the variable to VARIABLES in perf/tools/reference/src/flags.rs"));
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn render(source: &str) -> anyhow::Result<String> {
        let global = "      --data <DIR>  Folder [env: SHARDWAY_DATA=] [default: .]";
        let helps = [
            (
                "p",
                format!(
                    "Runs\n\nUsage: p <COMMAND>\n\nCommands:\n  get  Gets\n\nOptions:\n{global}"
                ),
            ),
            (
                "p get",
                format!(
                    "Gets\n\nUsage: p get --id <N>\n\nOptions:\n{global}\n  -i, --id <N>  Number"
                ),
            ),
        ];
        let helps = helps.map(|(command, text)| Help::parse(command, &text).unwrap());
        page(&helps, &[Source::new("operator/cli/src/new.rs", source)])
    }

    #[test]
    fn a_global_flag_is_shown_once() {
        let page = render("").unwrap();
        assert_eq!(page.matches("--data").count(), 1);
        assert!(
            page.contains("| `-i, --id <N>` | **required** | Number |"),
            "{page}"
        );
    }

    #[test]
    fn a_hidden_flag_is_shown() {
        let field = r#"#[arg(long, env = "SHARDWAY_NEW", hide = true, default_value_t = 3)] pub(crate) new_one: u8,"#;
        let page = render(&format!("struct S {{\n/// Secret\n{field} }}")).unwrap();
        assert!(
            page.contains("| `--new-one` | `shardway` | `SHARDWAY_NEW` | `3` | Secret |"),
            "{page}"
        );
    }

    #[test]
    fn settings_that_no_help_shows_are_errors() {
        for (source, expected) in [
            ("#[derive(Debug, clap::Parser)] struct S {}", "ROOTS"),
            ("struct S { #[arg(long, hide = true)] new: bool }", "hidden"),
            ("enum C {\n/// New\n#[command(hide = true)] New }", "hidden"),
            (
                r#"fn f() { std::env::var("SHARDWAY_NEW"); }"#,
                "new.rs:1: no flag has the variable SHARDWAY_NEW",
            ),
        ] {
            let error = render(source).unwrap_err().to_string();
            assert!(error.contains(expected), "{source}: {error}");
        }
    }
}
