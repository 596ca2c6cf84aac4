//! What `shardway doctor` needs to build the objects that an operator writes.

use anyhow::Context;
use clap::{CommandFactory, FromArgMatches};
pub use operator_infrastructure::PodSettings;
pub use operator_infrastructure::samples::*;

use crate::config::Config;

/// Returns the settings that an operator gives to its shards. `variable` looks up an environment
/// variable of that operator; those of this process are ignored.
///
/// # Errors
/// If an operator would not start with these variables.
pub fn pod_settings(variable: impl Fn(&str) -> Option<String>) -> anyhow::Result<PodSettings> {
    let command = Config::command();
    let with_values = command
        .get_arguments()
        .filter(|argument| argument.get_action().takes_values());
    let flags = with_values.filter_map(|argument| {
        let value = variable(argument.get_env()?.to_str()?)?;
        Some(format!("--{}={value}", argument.get_long()?))
    });
    let flags: Vec<String> = flags.collect();
    let matches = command
        .mut_args(|argument| argument.env(None))
        .no_binary_name(true)
        .try_get_matches_from(flags)
        .context("read the variables of the operator")?;
    Config::from_arg_matches(&matches)?.pod_settings()
}
