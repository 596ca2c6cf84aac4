//! Reads the settings of our programs. Order of precedence: flag, environment variable, config file, default.
//!
//! **Invariants**
//! - Each flag is also an environment variable and a key of the config file, with the same name.
//! - The config file can have each form of a manifest. A value that is not a number or a boolean reaches its flag as it is written.
//! - An unknown key in the config file is an error.
//!
//! It deliberately does not know what the settings mean.

mod file;

use std::ffi::OsString;
use std::path::PathBuf;

use clap::Parser;

/// The settings cannot be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SettingsError {
    /// The config file cannot be read.
    #[error("read config file {}", file.display())]
    Read {
        /// The config file.
        file: PathBuf,
        /// Cause.
        #[source]
        source: std::io::Error,
    },
    /// The config file is not a YAML mapping, or a value does not fit its flag.
    #[error("parse config file {}: {message}", file.display())]
    Parse {
        /// The config file.
        file: PathBuf,
        /// Line and cause.
        message: String,
    },
    /// No flag has the name of this key.
    #[error("config file {}: unknown setting {name:?}; --help lists all settings", file.display())]
    Unknown {
        /// The config file.
        file: PathBuf,
        /// The key.
        name: String,
    },
}

/// Reads the command line of this process, and the YAML file of `--config FILE` or its environment variable.
/// Like clap, it exits the process on `--help` and on invalid arguments.
///
/// # Errors
/// Returns [`SettingsError`] if the config file is invalid.
pub fn parse<C: Parser>() -> Result<C, SettingsError> {
    let arguments: Vec<OsString> = std::env::args_os().collect();
    let variable = C::command()
        .get_arguments()
        .find(|argument| argument.get_long() == Some("config"))
        .and_then(|argument| argument.get_env())
        .and_then(std::env::var_os);
    let Some(file) = config_file(&arguments).or(variable.map(PathBuf::from)) else {
        return Ok(C::parse_from(arguments));
    };
    Ok(C::parse_from(merge::<C>(arguments, file)?))
}

fn merge<C: Parser>(
    arguments: Vec<OsString>,
    file: PathBuf,
) -> Result<Vec<OsString>, SettingsError> {
    let text = std::fs::File::open(&file)
        .and_then(api_yaml::read)
        .map_err(|source| SettingsError::Read {
            file: file.clone(),
            source,
        })?;
    let invalid = |message| SettingsError::Parse {
        file: file.clone(),
        message,
    };
    let settings = file::settings(&text).map_err(invalid)?;
    let command = C::command();
    let mut merged = arguments.clone();
    for (name, value) in settings {
        let Some(argument) = command
            .get_arguments()
            .find(|argument| argument.get_long() == Some(&name))
        else {
            return Err(SettingsError::Unknown { file, name });
        };
        let flag = format!("--{name}");
        let prefix = format!("{flag}=");
        let in_arguments = arguments
            .iter()
            .filter_map(|argument| argument.to_str())
            .any(|argument| argument == flag || argument.starts_with(&prefix));
        let in_environment = argument
            .get_env()
            .is_some_and(|name| std::env::var_os(name).is_some());
        if in_arguments || in_environment {
            continue;
        }
        let flags = file::flags(argument, &flag, value);
        let flags = flags.map_err(|message| invalid(format!("{name}: {message}")))?;
        merged.extend(flags.into_iter().map(OsString::from));
    }
    Ok(merged)
}

fn config_file(arguments: &[OsString]) -> Option<PathBuf> {
    let mut arguments = arguments.iter().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.to_str() {
            Some("--config") => return arguments.next().map(PathBuf::from),
            Some(text) => {
                if let Some(file) = text.strip_prefix("--config=") {
                    return Some(file.into());
                }
            }
            None => {}
        }
    }
    None
}

/// Sends SIGTERM to this process when its parent ends, also when the parent is killed (Linux).
///
/// # Errors
/// Returns the error of `prctl`.
pub fn exit_with_parent() -> std::io::Result<()> {
    rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::TERM))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[derive(Debug, Parser)]
    struct Flags {
        #[arg(long)]
        shards: Option<u32>,
        #[arg(long)]
        operator: Vec<String>,
        #[arg(long)]
        insecure: bool,
        #[arg(long)]
        compress: Option<bool>,
        #[arg(long)]
        config: Option<PathBuf>,
    }

    fn parse_with(file: impl AsRef<[u8]>, line: &[&str]) -> Result<Flags, String> {
        let path = std::env::temp_dir().join(format!(
            "settings-{}-{:?}.yaml",
            std::process::id(),
            std::thread::current().id()
        ));
        std::fs::write(&path, file).unwrap();
        let mut arguments: Vec<OsString> =
            vec!["program".into(), "--config".into(), path.clone().into()];
        arguments.extend(line.iter().map(Into::into));
        let merged = merge::<Flags>(arguments, path.clone());
        std::fs::remove_file(path).unwrap();
        let merged = merged.map_err(|error| error.to_string())?;
        Flags::try_parse_from(merged).map_err(|error| error.to_string())
    }

    #[test]
    fn flags_override_the_config_file_and_an_unknown_key_is_an_error() {
        let flags = parse_with(
            "shards: 3\noperator: [a, b]\ninsecure: true\n",
            &["--shards", "5"],
        )
        .unwrap();
        assert_eq!(flags.shards, Some(5));
        assert_eq!(flags.operator, ["a", "b"]);
        assert!(flags.insecure && flags.config.is_some());
        let error = parse_with("shard: 3\n", &[]).unwrap_err();
        assert!(error.contains("unknown setting \"shard\""), "{error}");
    }

    #[test]
    fn the_config_file_can_have_each_form_of_a_manifest() {
        let text = "\u{feff}shards: 3\r\ninsecure: true\r\n";
        let utf16 = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        let comments = format!("operator:\n{}- a\n{}", "# c\n".repeat(200), &text[3..]);
        for file in [
            &utf16,
            comments.as_bytes(),
            b"---\nshards: 3\ninsecure: true\n---\n",
            b"# K\xf6ln\nshards: '3'\ninsecure: \"true\"\n",
            b"{\"shards\": 3.0, \"insecure\": \"yes\"}",
            b"<<: {shards: 0x3}\ninsecure: on\n",
        ] {
            let flags = parse_with(file, &[]).unwrap();
            assert_eq!((flags.shards, flags.insecure), (Some(3), true));
        }
        for file in [
            "",
            "# only a comment\n",
            "insecure: \"false\"\n",
            "insecure:\n",
        ] {
            assert!(!parse_with(file, &[]).unwrap().insecure, "{file}");
        }
    }

    #[test]
    fn a_value_gets_the_type_of_its_flag() {
        let flags = parse_with("operator: [off, 1.10, 010, 8e71234]\ncompress: no\n", &[]).unwrap();
        assert_eq!(flags.operator, ["off", "1.10", "010", "8e71234"]);
        assert_eq!(flags.compress, Some(false));
    }

    #[test]
    fn a_mistake_in_the_config_file_is_named() {
        for (file, expected) in [
            ("insecure: maybe\n", "insecure: must be true or false"),
            (
                "operator: {a: b}\n",
                "operator: must be a value or a list of values",
            ),
            ("shards: 1\nshards: 2\n", "line 2: shards: duplicate key"),
            (
                "shards: 1\n---\ninsecure: true\n",
                "line 3: a second document begins",
            ),
            (
                "shards: 1\n...\ninsecure: true\n",
                "line 3: the document has ended",
            ),
            (
                "- shards\n",
                "line 1: the file must have lines of the form NAME: VALUE",
            ),
            (
                "shards:\u{a0}1\n",
                "line 1: the line has a no-break space (U+00A0)",
            ),
        ] {
            let error = parse_with(file, &[]).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
