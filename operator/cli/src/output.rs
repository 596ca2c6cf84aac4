//! The flag `-o` of commands that print text by default.

use serde::Serialize;

#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub(crate) struct Output {
    /// Output format, instead of text
    #[arg(short, long, value_enum, value_name = "FORMAT")]
    output: Option<Format>,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Format {
    Json,
    Yaml,
}

impl Output {
    /// `value` in the selected format, or `text`.
    pub(crate) fn render(
        self,
        value: &impl Serialize,
        text: impl FnOnce() -> String,
    ) -> anyhow::Result<String> {
        Ok(match self.output {
            None => text(),
            Some(Format::Json) => serde_json::to_string_pretty(value)? + "\n",
            Some(Format::Yaml) => serde_saphyr::to_string(value)?,
        })
    }
}
