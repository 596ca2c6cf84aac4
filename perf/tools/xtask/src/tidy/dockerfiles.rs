//! The Dockerfiles agree with the rest of the checkout. Only the workflow `images` builds them, because that needs Docker.

use std::collections::BTreeSet;
use std::fs;

use crate::workspace::{member_paths, package_name, root};

/// Each file, with the program that its image starts.
const FILES: [(&str, &str); 3] = [
    ("operator/Dockerfile", "operator"),
    ("operator/cli/Dockerfile", "shardway"),
    ("shard-proxy/Dockerfile", "shard-proxy"),
];

#[test]
fn base_images_have_digests_and_the_pinned_toolchain() {
    let toolchain = read("rust-toolchain.toml");
    let channel = values(&toolchain, "=").next().unwrap().trim_matches('"');
    let release = read(".github/workflows/release.yml");
    let builder = values(&release, "image:").next().unwrap();
    assert!(
        builder.starts_with(&format!("rust:{channel}-")),
        "release.yml must use Rust {channel}"
    );
    let mut bases = BTreeSet::new();
    for (file, _) in FILES {
        let text = read(file).replace("--platform=$BUILDPLATFORM", "");
        let images = Vec::from_iter(values(&text, "FROM"));
        assert!(images.contains(&builder), "{file} must use {builder}");
        for image in &images {
            let (_, digest) = image.split_once("@sha256:").unwrap_or_default();
            assert_eq!(digest.len(), 64, "{file}: {image} needs a digest");
        }
        bases.insert(images.last().unwrap().to_string());
    }
    assert_eq!(bases.len(), 1, "the images must share a base: {bases:?}");
}

#[test]
fn they_install_the_debian_packages_of_the_readme() {
    let packages = |file: &str, command: &str| {
        let text = read(file);
        let (_, rest) = text
            .split_once(command)
            .unwrap_or_else(|| panic!("{file} lacks `{command}`"));
        let words = rest
            .split(['\n', '\\', '#', '`'])
            .next()
            .unwrap()
            .split_whitespace();
        BTreeSet::from_iter(
            words
                .filter(|word| !word.starts_with('-'))
                .map(str::to_owned),
        )
    };
    // The base image has the compiler.
    let needed = packages("README.md", "apt-get install build-essential");
    for (file, _) in FILES {
        assert_eq!(packages(file, "apt-get install"), needed, "{file}");
    }
}

#[test]
fn they_copy_what_they_build_with_the_profiles_of_a_release() {
    let members = member_paths().unwrap();
    for (file, entry) in FILES {
        let text = read(file);
        let mut built = BTreeSet::new();
        for line in text
            .lines()
            .filter(|line| line.contains("cargo build --locked"))
        {
            let profile = values(line, "--profile").next().unwrap();
            assert!(
                read("Cargo.toml").contains(&format!("[profile.{profile}]")),
                "{file}: {profile} is not a profile"
            );
            for package in values(line, "--package") {
                assert!(
                    members.iter().any(|path| package_name(path) == package),
                    "{file}: {package} is not a package"
                );
                let (released, program) = match package {
                    "shard-proxy" => ("dist", package),
                    "operator-cli" => ("dist-control", "shardway"),
                    _ => ("dist-control", package),
                };
                assert_eq!(profile, released, "{file}: {package}");
                built.insert(format!("target/{profile}/{program}"));
            }
        }
        let copied = text
            .split_whitespace()
            .filter(|word| word.starts_with("target/"));
        assert_eq!(
            BTreeSet::from_iter(copied.map(str::to_owned)),
            built,
            "{file}"
        );
        assert!(
            built.iter().any(|path| path.ends_with(entry)),
            "{file} must build {entry}"
        );
        assert_contains(file, &format!("ENTRYPOINT [\"/usr/local/bin/{entry}\"]"));
    }
}

#[test]
fn the_build_script_gets_the_page() {
    let file = "operator/cli/Dockerfile";
    let text = read(file);
    let folder = values(&text, "/web/dist/page").next().unwrap();
    assert_contains(file, &format!("ENV SHARDWAY_BUILT_PAGE={folder}\n"));
    assert_contains("operator/user/console/build.rs", "SHARDWAY_BUILT_PAGE");
    assert_contains("operator/user/console/web/vite.config.ts", "'dist/page'");
}

#[test]
fn each_has_a_current_command_and_a_job() {
    let version = env!("CARGO_PKG_VERSION");
    for (file, name) in FILES {
        assert_contains(file, &format!("-f {file} -t shardway/{name}:{version} ."));
        assert_contains(".github/workflows/images.yml", file);
    }
}

#[track_caller]
fn assert_contains(file: &str, text: &str) {
    assert!(read(file).contains(text), "{file} lacks `{text}`");
}

fn read(file: &str) -> String {
    fs::read_to_string(root().join(file)).unwrap()
}

/// The word after each occurrence of the word `key`.
fn values<'a>(text: &'a str, key: &str) -> impl Iterator<Item = &'a str> {
    let pairs = text.split_whitespace().zip(text.split_whitespace().skip(1));
    pairs.filter_map(move |(word, next)| (word == key).then_some(next))
}
