//! Embeds the built page, `web/dist/page`, with each file compressed. Without that folder, the console serves instructions instead.

use std::fmt::Write as _;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::{env, fs};

use flate2::Compression;
use flate2::write::GzEncoder;

fn main() -> io::Result<()> {
    // Its parent is watched, because Cargo runs a script each time if a watched path is missing.
    println!("cargo::rerun-if-changed=web/dist");
    let (page, out) = (
        Path::new("web/dist/page"),
        PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default()),
    );
    let mut files = Vec::new();
    if page.join("index.html").exists() {
        list(page, &mut files)?;
    }
    files.sort();
    let mut table = String::from("&[\n");
    for (number, file) in files.iter().enumerate() {
        let compressed = out.join(format!("{number}.gz"));
        let mut encoder = GzEncoder::new(fs::File::create(&compressed)?, Compression::best());
        encoder.write_all(&fs::read(file)?)?;
        encoder.finish()?;
        let name = file.strip_prefix(page).unwrap_or(file);
        let _ = writeln!(table, "({name:?}, include_bytes!({compressed:?})),");
    }
    fs::write(out.join("page.rs"), table + "]")
}

fn list(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        // Hidden files belong to the build.
        match path
            .file_name()
            .is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
        {
            true => {}
            false if path.is_dir() => list(&path, files)?,
            false => files.push(path),
        }
    }
    Ok(())
}
