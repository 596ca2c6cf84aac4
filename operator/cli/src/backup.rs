//! `backup` and `restore`.

use std::fs::{self, File};
use std::io::{IsTerminal, Read, Write};
use std::path::Path;

use anyhow::{Context, ensure};
use api_atomic_file::{Access, Durability, Options, Temporary};
use api_snapshot::backup::{BACKUP_BYTES_MAX, Backup};
use serde_json::{Value, json};

use crate::client::Client;
use crate::consent::{Consent, Reach};
use crate::output::Output;
use crate::terminal::{one_line, print, report};

/// The name for standard input and output.
const STANDARD: &str = "-";

/// Writes a backup. An older file with this name stays until the new one is complete.
pub(crate) async fn backup(client: &Client, file: &Path, output: Output) -> anyhow::Result<()> {
    let is_standard = file == Path::new(STANDARD);
    ensure!(
        !is_standard || output.is_text(),
        "the backup and its summary cannot share standard output; name a file, or omit -o"
    );
    ensure!(
        !is_standard || !std::io::stdout().is_terminal(),
        "a backup is binary; name a file, or redirect the output"
    );
    let bytes = client
        .chosen()
        .await?
        .act("/api/v1/backup", Vec::new())
        .await?;
    let backup = Backup::from_bytes(&bytes)?;
    let written = if is_standard {
        std::io::stdout().write_all(&bytes)
    } else {
        replace(file, &bytes)
    };
    written.with_context(|| format!("write {}", file.display()))?;
    report(&format!("saved {}\n", summary(&backup)));
    print(&output.render(&fields(&backup), String::new)?);
    Ok(())
}

fn replace(file: &Path, bytes: &[u8]) -> std::io::Result<()> {
    // A rename would replace a device or a pipe.
    if fs::metadata(file).is_ok_and(|found| !found.is_file()) {
        return fs::write(file, bytes);
    }
    let temporary = file.with_added_extension(format!("{}.new", std::process::id()));
    let options = Options {
        temporary: Temporary::FailIfPresent(temporary),
        access: Access::Owner,
        durability: Durability::FileSynced,
    };
    api_atomic_file::replace(file, bytes, options)
}

/// Reads and checks a backup, and sends it to the leader.
pub(crate) async fn restore(
    client: &Client,
    consent: &Consent,
    file: &Path,
    output: Output,
) -> anyhow::Result<String> {
    let (bytes, backup) = read(file)?;
    let subject = format!("restoring {}", summary(&backup));
    consent.confirm(Reach::AllTenants(&subject)).await?;
    client.chosen().await?.act("/api/v1/restore", bytes).await?;
    output.render(&fields(&backup), || {
        format!("restored {}\n", summary(&backup))
    })
}

/// Checks a backup without an operator.
pub(crate) fn verify(file: &Path, output: Output) -> anyhow::Result<String> {
    let (_, backup) = read(file)?;
    output.render(&fields(&backup), || {
        format!("the backup is intact: {}\n", summary(&backup))
    })
}

fn read(file: &Path) -> anyhow::Result<(Vec<u8>, Backup)> {
    let context = || format!("read {}", file.display());
    let source: Box<dyn Read> = match file == Path::new(STANDARD) {
        true => Box::new(std::io::stdin()),
        false => Box::new(File::open(file).with_context(context)?),
    };
    let mut bytes = Vec::new();
    source
        .take(BACKUP_BYTES_MAX as u64 + 1)
        .read_to_end(&mut bytes)
        .with_context(context)?;
    ensure!(
        bytes.len() <= BACKUP_BYTES_MAX,
        "{} has more than {BACKUP_BYTES_MAX} bytes, the limit of a backup",
        file.display()
    );
    let backup = Backup::from_bytes(&bytes).with_context(context)?;
    Ok((bytes, backup))
}

fn fields(backup: &Backup) -> Value {
    json!({
        "revision": backup.revision,
        "objects": backup.specs.len(),
        "formatLevel": backup.level,
        "installation": backup.installation,
    })
}

fn summary(backup: &Backup) -> String {
    let Backup {
        revision,
        level,
        specs,
        installation,
        ..
    } = backup;
    format!(
        "revision {revision} with {} objects, format level {level} ({})",
        specs.len(),
        one_line(installation)
    )
}
