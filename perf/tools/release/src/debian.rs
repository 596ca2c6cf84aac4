//! The lowest layer of the images: glibc, libgcc and CA certificates from Debian's packages.
//!
//! apt downloads them from the sources of this machine and verifies their signatures, without root and without installing them. The
//! installed files are not used: they can lack security updates, and the CA bundle can contain private authorities.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, bail};
use perf_cluster::oci;
use perf_cluster::run::output;
use perf_cluster::tar::Tar;

use crate::arch::Arch;
use crate::files;

/// Libraries of glibc that Rust programs link or load.
const GLIBC: [&str; 8] = [
    "libc.so.6",
    "libdl.so.2",
    "libm.so.6",
    "libnss_dns.so.2",
    "libnss_files.so.2",
    "libpthread.so.0",
    "libresolv.so.2",
    "librt.so.1",
];

/// The files of the images that come from Debian.
#[derive(Debug)]
pub(crate) struct Base {
    pub(crate) arch: Arch,
    pub(crate) packages: Vec<Package>,
}

/// A Debian package, with the files that the images have from it.
#[derive(Debug)]
pub(crate) struct Package {
    pub(crate) name: &'static str,
    /// SPDX expression for these files.
    pub(crate) licence: &'static str,
    /// The control file.
    control: String,
    /// Hash of the whole package.
    pub(crate) sha256: String,
    /// Content of each file, by its path without the first slash.
    pub(crate) files: BTreeMap<String, Vec<u8>>,
}

impl Base {
    /// Downloads the newest packages.
    pub(crate) fn download(arch: Arch) -> anyhow::Result<Self> {
        let scratch = tempfile::tempdir()?;
        let apt = Apt::new(scratch.path(), arch)?;
        let root = scratch.path().join("root");
        let mut system = apt.unpack("base-files", "GPL-2.0-or-later", &root)?;
        let mut certificates = apt.unpack("ca-certificates", "MPL-2.0", &root)?;
        let mut glibc = apt.unpack("libc6", "LGPL-2.1-or-later", &root)?;
        let mut gcc = apt.unpack(
            "libgcc-s1",
            "GPL-3.0-or-later WITH GCC-exception-3.1",
            &root,
        )?;
        // The copyright file of libgcc is in its first dependency, gcc-N-base.
        let documents = gcc.field("Depends").split([' ', ',']).next();
        apt.extract(documents.unwrap_or_default(), &root)?;

        // Scanners select their advisories by os-release. The copyright files refer to the licences.
        system.copy(&root, "usr/lib/os-release", "etc/os-release")?;
        for name in ["GPL-2", "GPL-3", "LGPL-2.1", "MPL-2.0"] {
            let path = format!("usr/share/common-licenses/{name}");
            system.copy(&root, &path, &path)?;
        }
        certificates.files.insert(
            "etc/ssl/certs/ca-certificates.crt".into(),
            bundle(&root.join("usr/share/ca-certificates"))?,
        );
        let folder = format!("lib/{}", arch.triplet());
        let loader = arch.loader().rsplit('/').next().unwrap_or_default();
        glibc.copy(&root, &format!("{folder}/{loader}"), arch.loader())?;
        for path in GLIBC.map(|name| format!("{folder}/{name}")) {
            glibc.copy(&root, &path, &path)?;
        }
        let path = format!("{folder}/libgcc_s.so.1");
        gcc.copy(&root, &path, &path)?;

        let mut packages = vec![system, certificates, glibc, gcc];
        for package in &mut packages {
            let path = format!("usr/share/doc/{}/copyright", package.name);
            package.copy(&root, &path, &path)?;
        }
        Ok(Self { arch, packages })
    }

    /// The files of the layer.
    pub(crate) fn layer(&self) -> anyhow::Result<Tar> {
        let mut tar = oci::system_files()?;
        for package in &self.packages {
            for (path, content) in &package.files {
                let mode = if path.starts_with("lib") {
                    0o755
                } else {
                    0o644
                };
                tar.file(path, mode, content)?;
            }
            // Scanners find the packages of distroless images in this folder.
            let status = format!("var/lib/dpkg/status.d/{}", package.name);
            tar.file(&status, 0o644, package.control.as_bytes())?;
        }
        Ok(tar)
    }

    pub(crate) fn has_library(&self, name: &str) -> bool {
        let mut paths = self.packages.iter().flat_map(|p| p.files.keys());
        paths.any(|path| path.rsplit('/').next() == Some(name))
    }

    /// A field of os-release, such as `ID`.
    pub(crate) fn os(&self, key: &str) -> String {
        let mut packages = self.packages.iter();
        let text = packages.find_map(|package| package.files.get("etc/os-release"));
        let text = String::from_utf8_lossy(text.map_or(&[], Vec::as_slice));
        let mut lines = text.lines();
        let value = lines.find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
        value.unwrap_or_default().trim_matches('"').to_owned()
    }
}

impl Package {
    /// A field of the control file; empty if it is missing.
    pub(crate) fn field(&self, name: &str) -> &str {
        let mut lines = self.control.lines();
        let value = lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
        value.unwrap_or_default()
    }

    fn copy(&mut self, root: &Path, from: &str, to: &str) -> anyhow::Result<()> {
        // Debian 13 has moved /lib to /usr/lib.
        let places = [root.join(from), root.join("usr").join(from)];
        let Some(file) = places.iter().find(|file| file.exists()) else {
            bail!("the package {} has no file /{from}", self.name);
        };
        self.files.insert(to.to_owned(), files::read(file)?);
        Ok(())
    }
}

/// All certificates below a folder, as `update-ca-certificates` joins them.
fn bundle(folder: &Path) -> anyhow::Result<Vec<u8>> {
    let mut bundle = Vec::new();
    for path in files::below(folder)? {
        bundle.extend_from_slice(files::read(&folder.join(path))?.trim_ascii_end());
        bundle.push(b'\n');
    }
    Ok(bundle)
}

/// apt with its own lists of packages, for any architecture.
struct Apt<'a> {
    folder: &'a Path,
    arch: Arch,
}

impl<'a> Apt<'a> {
    fn new(folder: &'a Path, arch: Arch) -> anyhow::Result<Self> {
        fs::create_dir_all(folder.join("lists/partial"))?;
        files::write(&folder.join("status"), "")?;
        let apt = Self { folder, arch };
        // A source of a third party can fail. If one of Debian fails, so that security updates are missing, the warning says so.
        let updated = apt.command().arg("update").output();
        let updated = updated.context("start apt-get; a release needs Debian or Ubuntu")?;
        for line in String::from_utf8_lossy(&updated.stderr).lines() {
            if line.contains("Failed to fetch") || line.starts_with("E:") {
                println!("release: {arch}: apt-get update: {line}");
            }
        }
        Ok(apt)
    }

    fn unpack(
        &self,
        name: &'static str,
        licence: &'static str,
        root: &Path,
    ) -> anyhow::Result<Package> {
        let (control, sha256) = self.extract(name, root)?;
        Ok(Package {
            name,
            licence,
            control,
            sha256,
            files: BTreeMap::new(),
        })
    }

    /// Downloads a package and extracts it to `root`. Returns its control file and its hash.
    fn extract(&self, name: &str, root: &Path) -> anyhow::Result<(String, String)> {
        let (folder, arch) = (self.folder.join(name), self.arch);
        fs::create_dir_all(&folder)?;
        output(self.command().current_dir(&folder).args(["download", name])).with_context(|| {
            format!("download {name} for {arch}; if the sources of apt lack {arch}, as on Ubuntu, leave it out of --arch")
        })?;
        let downloaded = files::below(&folder)?;
        let file = folder.join(downloaded.first().context("apt downloaded no file")?);
        output(Command::new("dpkg-deb").arg("-x").arg(&file).arg(root))?;
        let control = output(Command::new("dpkg-deb").arg("--field").arg(&file))?;
        Ok((control, oci::sha256(&files::read(&file)?)?))
    }

    fn command(&self) -> Command {
        let (folder, arch) = (self.folder.display(), self.arch);
        let mut apt = Command::new("apt-get");
        apt.env("LC_ALL", "C").arg("--quiet");
        for option in [
            format!("APT::Architecture={arch}"),
            format!("APT::Architectures={arch}"),
            format!("Dir::State::Lists={folder}/lists"),
            format!("Dir::State::status={folder}/status"),
            format!("Dir::Cache={folder}"),
            // Containers turn the cache off. Each download would then read all lists again.
            "Dir::Cache::pkgcache=pkgcache.bin".into(),
            "Acquire::Languages=none".into(),
        ] {
            apt.arg("-o").arg(option);
        }
        apt
    }
}
