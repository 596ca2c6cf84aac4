//! Writes the software bill of materials of one architecture, in [CycloneDX 1.5](https://cyclonedx.org/docs/1.5/json/).
//!
//! ```text
//!   release ─┬─ programs ── crates, the standard library, the npm packages of the console
//!            └─ images ──── programs, Debian packages ── their files in the images
//! ```

use anyhow::Context;
use perf_cluster::oci::Archive;
use perf_cluster::oci::sha256;
use serde_json::{Value, json};

use crate::crates::{Crate, Id, Linked};
use crate::debian::{Base, Package};
use crate::files;
use crate::images::Image;
use crate::page::Bundled;
use crate::programs::Program;
use crate::release::{Release, VERSION, top_folder};

const LICENCE: &str = env!("CARGO_PKG_LICENSE");

/// Components, and the references of their dependencies.
#[derive(Debug, Default)]
struct Graph {
    components: Vec<Value>,
    dependencies: Vec<Value>,
}

impl Graph {
    /// Adds a component and returns its reference.
    fn add(&mut self, reference: String, mut component: Value, below: &[String]) -> String {
        component["bom-ref"] = json!(reference);
        self.components.push(component);
        let dependencies = json!({"ref": reference, "dependsOn": below});
        self.dependencies.push(dependencies);
        reference
    }
}

pub(crate) fn write(
    release: &Release,
    base: &Base,
    programs: &[Program],
    linked: &Linked,
    bundled: &[Bundled],
    images: &[(&Image, Archive)],
) -> anyhow::Result<()> {
    let mut graph = Graph::default();
    let of_page = Vec::from_iter(bundled.iter().map(|package| {
        let reference = format!("npm:{}@{}", package.name, package.version);
        graph.add(reference, of_bundled(package), &[])
    }));
    for (id, found) in &linked.crates {
        let mut below: Vec<String> = found.dependencies.iter().map(crate_reference).collect();
        if id.0 == "operator-console" {
            below.extend_from_slice(&of_page);
        }
        graph.add(crate_reference(id), of_crate(id, found), &below);
    }
    let std = component(
        "library",
        "rust-std",
        &linked.rust_version,
        "MIT OR Apache-2.0",
    );
    let std = graph.add("rust-std".into(), std, &[]);
    // Scanners select their advisories for the packages by this component.
    let os = json!({"type": "operating-system", "name": base.os("ID"), "version": base.os("VERSION_ID")});
    let mut system = vec![graph.add("os".into(), os, &[])];
    for package in &base.packages {
        let reference = format!("deb:{}", package.name);
        system.push(graph.add(reference, of_package(base, package)?, &[]));
    }
    let mut parts = Vec::new();
    for program in programs {
        let mut entry = component("application", program.name, VERSION, LICENCE);
        entry["hashes"] = hashes(&sha256(&program.bytes)?);
        entry["properties"] =
            json!([{"name": "shardway:glibc-min", "value": program.glibc.to_string()}]);
        let package = crate_reference(&(program.package.into(), VERSION.into()));
        let reference = format!("program:{}", program.name);
        parts.push(graph.add(reference, entry, &[package, std.clone()]));
    }
    for (image, Archive { digest, .. }) in images {
        let name = release.image_name(image.name);
        let (repository, _) = name.rsplit_once(':').context("an image has no tag")?;
        let mut entry = component("container", repository, VERSION, LICENCE);
        entry["hashes"] = hashes(digest.trim_start_matches("sha256:"));
        let own = image.programs.iter().map(|name| format!("program:{name}"));
        let below: Vec<String> = own.chain(system.iter().cloned()).collect();
        parts.push(graph.add(format!("image:{}", image.name), entry, &below));
    }
    let mut top = component("application", &top_folder(base.arch), VERSION, LICENCE);
    top["bom-ref"] = json!("release");
    graph
        .dependencies
        .push(json!({"ref": "release", "dependsOn": parts}));
    let mut sbom = json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"timestamp": release.time()?, "component": top},
        "components": graph.components,
        "dependencies": graph.dependencies,
    });
    sbom["serialNumber"] = json!(serial_number(&sha256(sbom.to_string().as_bytes())?));
    files::write(&release.sbom(base.arch), format!("{sbom:#}\n"))
}

fn crate_reference((name, version): &Id) -> String {
    format!("crate:{name}@{version}")
}

fn of_crate((name, version): &Id, found: &Crate) -> Value {
    let mut entry = component("library", name, version, &found.licence);
    // Our crates have no package URL: it would name unrelated crates on crates.io.
    if let Some(hash) = &found.sha256 {
        entry["purl"] = json!(format!("pkg:cargo/{name}@{}", escape(version)));
        entry["hashes"] = hashes(hash);
    }
    if let Some(url) = &found.repository {
        entry["externalReferences"] = json!([{"type": "vcs", "url": url}]);
    }
    entry
}

fn of_bundled(package: &Bundled) -> Value {
    let Bundled { name, version, .. } = package;
    let mut entry = component("library", name, version, &package.licence);
    let name = name.replace('@', "%40");
    entry["purl"] = json!(format!("pkg:npm/{name}@{}", escape(version)));
    entry["hashes"] = json!([{"alg": "SHA-512", "content": package.sha512}]);
    entry
}

fn of_package(base: &Base, package: &Package) -> anyhow::Result<Value> {
    let (name, version, os) = (package.name, package.field("Version"), base.os("ID"));
    let mut entry = component("library", name, version, package.licence);
    let mut purl = format!(
        "pkg:deb/{os}/{name}@{}?arch={}&distro={os}-{}",
        escape(version),
        package.field("Architecture"),
        base.os("VERSION_ID")
    );
    // Advisories name the source package.
    if let Some(source) = package.field("Source").split_whitespace().next() {
        purl += &format!("&upstream={source}");
    }
    entry["purl"] = json!(purl);
    entry["hashes"] = hashes(&package.sha256);
    let files = package.files.iter().map(|(path, content)| {
        Ok(json!({"type": "file", "name": format!("/{path}"), "hashes": hashes(&sha256(content)?)}))
    });
    entry["components"] = files.collect::<anyhow::Result<_>>()?;
    Ok(entry)
}

fn component(kind: &str, name: &str, version: &str, licence: &str) -> Value {
    json!({"type": kind, "name": name, "version": version, "licenses": [{"expression": licence}]})
}

fn hashes(sha256: &str) -> Value {
    json!([{"alg": "SHA-256", "content": sha256}])
}

/// A version as a package URL writes it.
fn escape(version: &str) -> String {
    version.replace('+', "%2B")
}

/// A UUID of version 8 (RFC 9562) from the hash of the content. A random one would make each build different.
fn serial_number(hash: &str) -> String {
    let [a, b, c, d, e] = [0..8, 8..12, 12..15, 15..18, 18..30].map(|range| &hash[range]);
    format!("urn:uuid:{a}-{b}-8{c}-8{d}-{e}")
}
