//! Writes an image as an archive of an [OCI image layout](https://github.com/opencontainers/image-spec/blob/v1.1.0/image-layout.md).
//!
//! The archive also has the `manifest.json` of `docker save`, because Docker's classic image store reads only that file. Equal input
//! gives an equal archive.

use std::collections::BTreeMap;
use std::process::Command;

use anyhow::Context;
use serde_json::{Value, json};

use crate::run::filter;
use crate::tar::Tar;

/// User id and group id of the programs in an image. Every other id works too, because all users can read all files.
pub const USER: u32 = 65532;

const MEDIA_TYPE: &str = "application/vnd.oci.image";

/// An image for one architecture.
#[derive(Debug, Clone)]
pub struct Image<'a> {
    /// Full names with tags.
    pub names: Vec<String>,
    /// `amd64` or `arm64`.
    pub architecture: &'a str,
    /// Path of the program.
    pub entrypoint: &'a str,
    /// Layers, the lowest first.
    pub layers: Vec<&'a Layer>,
    /// Labels of the configuration. They are also the annotations of the manifest.
    pub labels: BTreeMap<String, String>,
    /// Time of creation in the format of RFC 3339.
    pub created: &'a str,
}

/// The archive of an image.
#[derive(Debug)]
pub struct Archive {
    /// Content of the file.
    pub bytes: Vec<u8>,
    /// Digest of the manifest, which identifies the image in a registry.
    pub digest: String,
    /// The entry of the image in an index.
    descriptor: Value,
    /// The manifest and all blobs that it refers to.
    blobs: Vec<Blob>,
}

/// Writes the archive of an image index, from which each node pulls the image of its architecture.
///
/// # Errors
/// Returns an error if `sha256sum` fails.
pub fn index_archive(name: &str, images: &[&Archive]) -> anyhow::Result<Vec<u8>> {
    let entries = images.iter().map(|image| image.descriptor.clone());
    let index = Blob::new("index.v1+json", index_of(entries).to_string().into())?;
    let mut tar = layout(&index_of([named(index.descriptor(), name)]))?;
    // The architectures can have equal layers.
    let blobs = images.iter().flat_map(|image| &image.blobs).chain([&index]);
    let files: BTreeMap<_, _> = blobs.map(|blob| (blob.path(), &blob.bytes)).collect();
    for (path, bytes) in files {
        tar.file(&path, 0o644, bytes)?;
    }
    Ok(tar.finish())
}

/// Begins an archive with the files that lead to its images.
fn layout(index: &Value) -> anyhow::Result<Tar> {
    let mut tar = Tar::default();
    tar.file("oci-layout", 0o644, br#"{"imageLayoutVersion":"1.0.0"}"#)?;
    tar.file("index.json", 0o644, index.to_string().as_bytes())?;
    Ok(tar)
}

fn index_of(entries: impl IntoIterator<Item = Value>) -> Value {
    json!({
        "schemaVersion": 2,
        "mediaType": format!("{MEDIA_TYPE}.index.v1+json"),
        "manifests": entries.into_iter().collect::<Vec<_>>(),
    })
}

fn named(mut descriptor: Value, name: &str) -> Value {
    descriptor["annotations"] = json!({
        "io.containerd.image.name": name,
        "org.opencontainers.image.ref.name": name,
    });
    descriptor
}

impl Image<'_> {
    /// Writes the archive.
    ///
    /// # Errors
    /// Returns an error if `sha256sum` fails.
    pub fn archive(&self) -> anyhow::Result<Archive> {
        let config = Blob::new("config.v1+json", self.config().to_string().into())?;
        let layers: Vec<&Blob> = self.layers.iter().map(|layer| &layer.blob).collect();
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": format!("{MEDIA_TYPE}.manifest.v1+json"),
            "config": config.descriptor(),
            "layers": layers.iter().map(|blob| blob.descriptor()).collect::<Vec<_>>(),
            "annotations": self.labels,
        });
        let manifest = Blob::new("manifest.v1+json", manifest.to_string().into())?;
        let docker = json!([{
            "Config": config.path(),
            "RepoTags": self.names,
            "Layers": layers.iter().map(|blob| blob.path()).collect::<Vec<_>>(),
        }]);
        let mut descriptor = manifest.descriptor();
        descriptor["platform"] = json!({"architecture": self.architecture, "os": "linux"});
        let entries = self
            .names
            .iter()
            .map(|name| named(descriptor.clone(), name));
        let mut tar = layout(&index_of(entries))?;
        tar.file("manifest.json", 0o644, docker.to_string().as_bytes())?;
        let digest = format!("sha256:{}", manifest.sha256);
        let mut blobs = vec![manifest, config];
        blobs.extend(layers.into_iter().cloned());
        for blob in &blobs {
            tar.file(&blob.path(), 0o644, &blob.bytes)?;
        }
        Ok(Archive {
            bytes: tar.finish(),
            digest,
            descriptor,
            blobs,
        })
    }

    fn config(&self) -> Value {
        let diff_ids: Vec<&str> = self.layers.iter().map(|layer| &*layer.diff_id).collect();
        json!({
            "created": self.created,
            "architecture": self.architecture,
            "os": "linux",
            "config": {
                "Entrypoint": [self.entrypoint],
                // For an id that /etc/passwd does not have, the runtime would set HOME to the read-only root.
                "Env": ["PATH=/usr/local/bin:/", "HOME=/tmp"],
                "User": format!("{USER}:{USER}"),
                "WorkingDir": "/tmp",
                "Labels": self.labels,
            },
            "rootfs": {"type": "layers", "diff_ids": diff_ids},
            "history": vec![json!({"created": self.created, "created_by": "cargo xtask"}); diff_ids.len()],
        })
    }
}

/// A layer. Several images can share it.
#[derive(Debug)]
pub struct Layer {
    blob: Blob,
    /// Digest of the uncompressed archive.
    diff_id: String,
}

impl Layer {
    /// A layer without compression, for an image that stays on this machine.
    ///
    /// # Errors
    /// Returns an error if `sha256sum` fails.
    pub fn plain(files: Tar) -> anyhow::Result<Self> {
        let blob = Blob::new("layer.v1.tar", files.finish())?;
        let diff_id = format!("sha256:{}", blob.sha256);
        Ok(Self { blob, diff_id })
    }

    /// A compressed layer. `level` is from 1 (fast) to 9 (small).
    ///
    /// # Errors
    /// Returns an error if `gzip` or `sha256sum` fails.
    pub fn compressed(files: Tar, level: u8) -> anyhow::Result<Self> {
        let plain = files.finish();
        Ok(Self {
            blob: Blob::new("layer.v1.tar+gzip", gzip(&plain, level)?)?,
            diff_id: format!("sha256:{}", sha256(&plain)?),
        })
    }
}

/// The files that each image needs: accounts, the order of name services, and `/tmp`.
///
/// # Errors
/// As for [`Tar::file`].
pub fn system_files() -> anyhow::Result<Tar> {
    let mut tar = Tar::default();
    tar.folder("/tmp", 0o1777)?;
    let accounts = format!(
        "root:x:0:0:root:/:/sbin/nologin\nnonroot:x:{USER}:{USER}:nonroot:/tmp:/sbin/nologin\n"
    );
    tar.file("/etc/passwd", 0o644, accounts.as_bytes())?;
    let groups = format!("root:x:0:\nnonroot:x:{USER}:\n");
    tar.file("/etc/group", 0o644, groups.as_bytes())?;
    // Without this file, glibc would query DNS before it reads /etc/hosts.
    tar.file("/etc/nsswitch.conf", 0o644, b"hosts: files dns\n")?;
    Ok(tar)
}

/// The SHA-256 hash in hexadecimal. A program calculates it, because this crate is built without optimisation.
///
/// # Errors
/// Returns an error if `sha256sum` fails.
pub fn sha256(content: &[u8]) -> anyhow::Result<String> {
    let line = filter(&mut Command::new("sha256sum"), content)?;
    let hash = line.get(..64).context("sha256sum printed no hash")?;
    Ok(String::from_utf8_lossy(hash).into_owned())
}

/// Compresses `content`. The header has no name and no time.
///
/// # Errors
/// Returns an error if `gzip` fails.
pub fn gzip(content: &[u8], level: u8) -> anyhow::Result<Vec<u8>> {
    let mut gzip = Command::new("gzip");
    gzip.env_remove("GZIP").args(["-n", &format!("-{level}")]);
    filter(&mut gzip, content)
}

/// Content that is stored under its hash.
#[derive(Debug, Clone)]
struct Blob {
    /// End of the media type.
    kind: &'static str,
    bytes: Vec<u8>,
    sha256: String,
}

impl Blob {
    fn new(kind: &'static str, bytes: Vec<u8>) -> anyhow::Result<Self> {
        let sha256 = sha256(&bytes)?;
        Ok(Self {
            kind,
            bytes,
            sha256,
        })
    }

    fn path(&self) -> String {
        format!("blobs/sha256/{}", self.sha256)
    }

    fn descriptor(&self) -> Value {
        json!({
            "mediaType": format!("{MEDIA_TYPE}.{}", self.kind),
            "digest": format!("sha256:{}", self.sha256),
            "size": self.bytes.len(),
        })
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn the_index_leads_to_the_files_of_the_image() {
        let layer = Layer::compressed(system_files().unwrap(), 1).unwrap();
        let image = Image {
            names: vec!["docker.io/a/b:1".into()],
            architecture: "arm64",
            entrypoint: "/b",
            layers: vec![&layer],
            labels: BTreeMap::new(),
            created: "1970-01-01T00:00:00Z",
        };
        let archive = image.archive().unwrap();
        let file = |path: &str| filter(Command::new("tar").args(["-xO", path]), &archive.bytes);
        let blob = |descriptor: &Value| {
            let hash = &descriptor["digest"].as_str().unwrap()["sha256:".len()..];
            let content = file(&format!("blobs/sha256/{hash}")).unwrap();
            assert_eq!(sha256(&content).unwrap(), hash);
            assert_eq!(descriptor["size"], content.len());
            content
        };
        let parse = |content: Vec<u8>| serde_json::from_slice::<Value>(&content).unwrap();
        let index = parse(file("index.json").unwrap());
        assert_eq!(index["manifests"][0]["digest"], archive.digest);
        let manifest = parse(blob(&index["manifests"][0]));
        let config = parse(blob(&manifest["config"]));
        assert_eq!(config["architecture"], "arm64");
        let plain = filter(&mut Command::new("gunzip"), &blob(&manifest["layers"][0])).unwrap();
        let diff_id = format!("sha256:{}", sha256(&plain).unwrap());
        assert_eq!(config["rootfs"]["diff_ids"], json!([diff_id]));
        assert_eq!(plain, system_files().unwrap().finish());
    }

    #[test]
    fn one_name_leads_to_the_image_of_each_architecture() {
        let layer = Layer::plain(system_files().unwrap()).unwrap();
        let architectures = ["amd64", "arm64"];
        let images = architectures.map(|architecture| {
            let image = Image {
                names: Vec::new(),
                architecture,
                entrypoint: "/b",
                layers: vec![&layer],
                labels: BTreeMap::new(),
                created: "1970-01-01T00:00:00Z",
            };
            image.archive().unwrap()
        });
        let archive = index_archive("docker.io/a/b:1", &images.each_ref()).unwrap();
        let file = |path: &str| filter(Command::new("tar").args(["-xO", path]), &archive).unwrap();
        let parse = |content: Vec<u8>| serde_json::from_slice::<Value>(&content).unwrap();
        let blob = |descriptor: &Value| {
            let digest = descriptor["digest"].as_str().unwrap();
            file(&format!("blobs/{}", digest.replace(':', "/")))
        };
        let index = parse(blob(&parse(file("index.json"))["manifests"][0]));
        for (number, architecture) in architectures.into_iter().enumerate() {
            let entry = &index["manifests"][number];
            assert_eq!(entry["platform"]["architecture"], architecture);
            assert_eq!(entry["digest"], images[number].digest);
            let manifest = parse(blob(entry));
            assert_eq!(
                parse(blob(&manifest["config"]))["architecture"],
                architecture
            );
            assert_eq!(blob(&manifest["layers"][0]), layer.blob.bytes);
        }
    }
}
