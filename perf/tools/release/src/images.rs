//! Writes the images. Each program has its own layer, so the three images share all their layers.

use std::collections::BTreeMap;

use anyhow::ensure;
use perf_cluster::oci::{self, Archive, Layer};
use perf_cluster::tar::Tar;

use crate::debian::Base;
use crate::programs::Program;
use crate::release::{Release, VERSION};
use crate::{files, notices};

/// An image. Its entrypoint is the program of the same name.
#[derive(Debug)]
pub(crate) struct Image {
    pub(crate) name: &'static str,
    pub(crate) programs: &'static [&'static str],
    description: &'static str,
}

pub(crate) const IMAGES: [Image; 3] = [
    Image {
        name: "operator",
        programs: &["operator"],
        description: "The operator of Shardway",
    },
    Image {
        name: "shard-proxy",
        programs: &["shard-proxy"],
        description: "The proxy of Shardway",
    },
    Image {
        name: "shardway",
        programs: &["shard-proxy", "shardway"],
        description: "The command line of Shardway, with the programs that `shardway up` starts",
    },
];

/// Writes the archives of one architecture. Returns each image with its archive.
pub(crate) fn write(
    release: &Release,
    base: &Base,
    programs: &[Program],
    notices: &str,
) -> anyhow::Result<Vec<(&'static Image, Archive)>> {
    let compress = |tar| Layer::compressed(tar, release.gzip_level);
    let mut licences = Tar::default();
    let ours = files::read(&release.root.join("LICENSE"))?;
    for (name, text) in [("LICENSE", &*ours), (notices::FILE, notices.as_bytes())] {
        licences.file(&format!("usr/share/doc/shardway/{name}"), 0o644, text)?;
    }
    let common = [compress(base.layer()?)?, compress(licences)?];
    let mut layers = BTreeMap::new();
    for program in programs {
        for library in &program.libraries {
            ensure!(
                base.has_library(library),
                "{} needs {library}, which the images do not have; add it in perf/tools/release/src/debian.rs",
                program.name
            );
        }
        let mut tar = Tar::default();
        tar.file(&path(program.name), 0o755, &program.bytes)?;
        if program.name == "shardway" {
            // Under this name, it is the operator.
            tar.symlink(&path("operator"), program.name)?;
        }
        layers.insert(program.name, compress(tar)?);
    }
    let mut archives = Vec::new();
    for image in &IMAGES {
        let own = image.programs.iter().map(|name| &layers[name]);
        let archive = oci::Image {
            names: vec![release.image_name(image.name)],
            architecture: base.arch.name(),
            entrypoint: &path(image.name),
            layers: common.iter().chain(own).collect(),
            labels: labels(release, image),
            created: &release.time()?,
        }
        .archive()?;
        files::write(
            &release.image_archive(image.name, base.arch),
            &archive.bytes,
        )?;
        archives.push((image, archive));
    }
    Ok(archives)
}

/// Writes for each image one archive with all its architectures.
pub(crate) fn write_indexes(
    release: &Release,
    archives: &[(&Image, Archive)],
) -> anyhow::Result<()> {
    for image in &IMAGES {
        let own = archives
            .iter()
            .filter(|(owner, _)| owner.name == image.name);
        let own: Vec<_> = own.map(|(_, archive)| archive).collect();
        let index = oci::index_archive(&release.image_name(image.name), &own)?;
        files::write(&release.index_archive(image.name), index)?;
    }
    Ok(())
}

fn path(program: &str) -> String {
    format!("/usr/local/bin/{program}")
}

fn labels(release: &Release, image: &Image) -> BTreeMap<String, String> {
    let labels = [
        ("title", Some(image.name)),
        ("description", Some(image.description)),
        ("version", Some(VERSION)),
        ("licenses", Some(env!("CARGO_PKG_LICENSE"))),
        ("revision", release.commit.as_deref()),
        ("source", release.source.as_deref()),
    ];
    let present = labels.into_iter().filter_map(|(key, value)| {
        Some((format!("org.opencontainers.image.{key}"), value?.to_owned()))
    });
    present.collect()
}
