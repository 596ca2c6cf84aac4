//! Builds the page in `web` with npm, and embeds it with each file compressed. Without the page, the console serves instructions.
//!
//! The page is built in `OUT_DIR`, because the sources of `cargo install` are shared, and can be read-only.

#[path = "build/node.rs"]
mod node;

use std::fmt::Write as _;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use flate2::Compression;
use flate2::write::GzEncoder;

/// The variable with the folder of a page that is built already, for builds without Node.js or a network.
const BUILT_PAGE: &str = "SHARDWAY_BUILT_PAGE";

/// The files and folders in `web` that a build reads.
const SOURCES: &[&str] = &[
    ".npmrc",
    "index.html",
    "package-lock.json",
    "package.json",
    "src",
    "svelte.config.js",
    "tsconfig.json",
    "vite.config.ts",
];

fn main() -> io::Result<()> {
    let out = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default());
    println!("cargo::rerun-if-env-changed={BUILT_PAGE}");
    let page = match env::var_os(BUILT_PAGE).filter(|folder| !folder.is_empty()) {
        Some(folder) => Some(check_built(folder.into())?),
        None => build_or_warn(&out),
    };
    let rows = page.map(|page| compress(&page, &out)).transpose()?;
    fs::write(
        out.join("page.rs"),
        format!("&[{}]", rows.unwrap_or_default()),
    )
}

fn check_built(page: PathBuf) -> io::Result<PathBuf> {
    println!("cargo::rerun-if-changed={}", page.display());
    if !page.join("index.html").is_file() {
        return Err(io::Error::other(format!(
            "{BUILT_PAGE}: {} has no index.html; give the absolute path of web/dist/page after `npm run build`",
            page.display()
        )));
    }
    Ok(page)
}

/// Returns the folder of the page. A failure is only a warning, because Gateways work without the page.
fn build_or_warn(out: &Path) -> Option<PathBuf> {
    let requirement = node::require();
    let reason = match requirement.map(|()| build(&out.join("web"))) {
        Ok(Ok(page)) => return Some(page),
        Ok(Err(error)) => error.to_string(),
        Err(fix) => format!("{fix}, and build again"),
    };
    if requirement.is_err() && env::var_os(node::HAS_NODE).is_some() {
        println!("cargo::rerun-if-env-changed={}", node::HAS_NODE);
    } else {
        // Node.js or the network can appear at any time. Cargo runs a script in each build if a watched path is missing.
        println!("cargo::rerun-if-changed={}", out.join("missing").display());
    }
    for line in format!("the console will have no page: {reason}").lines() {
        println!("cargo::warning={line}");
    }
    None
}

fn build(folder: &Path) -> io::Result<PathBuf> {
    if folder.exists() {
        fs::remove_dir_all(folder)?;
    }
    for source in SOURCES {
        println!("cargo::rerun-if-changed=web/{source}");
        for file in files_in(&Path::new("web").join(source))? {
            let copy = folder.join(file.strip_prefix("web").unwrap_or(&file));
            fs::create_dir_all(copy.parent().unwrap_or(folder))?;
            fs::write(copy, fs::read(file)?)?;
        }
    }
    npm(
        folder,
        &["ci", "--omit=dev", "--ignore-scripts", "--prefer-offline"],
    )?;
    npm(folder, &["run", "--silent", "build"])?;
    fs::remove_dir_all(folder.join("node_modules"))?;
    Ok(folder.join("dist/page"))
}

fn npm(folder: &Path, arguments: &[&str]) -> io::Result<()> {
    let output = Command::new("npm")
        .args(arguments)
        .current_dir(folder)
        // With another value, Svelte's checks for developers would be in the page.
        .env("NODE_ENV", "production")
        .stdin(Stdio::null())
        .output()?;
    if output.status.success() {
        return Ok(());
    }
    Err(io::Error::other(format!(
        "npm {} ended with {}\n{}",
        arguments.join(" "),
        output.status,
        String::from_utf8_lossy(&output.stderr)
    )))
}

/// Compresses the files of `page` into `out`, and returns their rows in the table of `page.rs`.
fn compress(page: &Path, out: &Path) -> io::Result<String> {
    let mut rows = String::new();
    for (number, file) in files_in(page)?.iter().enumerate() {
        let compressed = fs::File::create(out.join(format!("{number}.gz")))?;
        let mut encoder = GzEncoder::new(compressed, Compression::best());
        encoder.write_all(&fs::read(file)?)?;
        encoder.finish()?;
        let name = file.strip_prefix(page).unwrap_or(file);
        let _ = writeln!(rows, "({name:?}, include_bytes!(\"{number}.gz\")),");
    }
    Ok(rows)
}

/// The sorted files below `path`, or `path` if it is a file. Hidden files in a folder belong to editors or to the bundler.
fn files_in(path: &Path) -> io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut files = Vec::new();
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        if !entry.file_name().as_encoded_bytes().starts_with(b".") {
            files.extend(files_in(&entry.path())?);
        }
    }
    files.sort();
    Ok(files)
}
