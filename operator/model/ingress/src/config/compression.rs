//! The keys of the ConfigMap for gzip and brotli.

use std::collections::BTreeSet;

use api_snapshot::Level;
use serde_json::{Value, json};

use super::Keys;
use crate::finding::Verdict;
use crate::values::{self, Parsed, boolean, number};

/// The limit of a TrafficPolicy.
const TYPES_MAX: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct Compression {
    has_gzip: bool,
    has_brotli: bool,
    bytes_min: u32,
    /// Empty for the default of shards.
    types: BTreeSet<String>,
}

impl Compression {
    pub(super) fn read(keys: &mut Keys<'_>) -> Self {
        let [gzip, brotli] = [("use-gzip", "gzip"), ("enable-brotli", "brotli")].map(|(switch, name)| {
            keys.setting(switch, boolean).filter(|is_on| *is_on)?;
            let message = "errors are compressed too. Both codings have one minimum length and one list of types; by default text, JSON, JavaScript and XML";
            keys.report(switch, Verdict::Changed, message);
            Some((keys.setting(&format!("{name}-min-length"), number), keys.setting(&format!("{name}-types"), media_types)))
        });
        let all = || gzip.iter().chain(&brotli);
        let types =
            BTreeSet::from_iter(all().flat_map(|(_, types)| types.iter().flatten().cloned()));
        Self {
            has_gzip: gzip.is_some(),
            has_brotli: brotli.is_some(),
            bytes_min: all().filter_map(|(bytes, _)| *bytes).min().unwrap_or(256),
            types: Some(types)
                .filter(|types| types.len() <= TYPES_MAX)
                .unwrap_or_default(),
        }
    }

    /// `compression` of each TrafficPolicy. A policy above the level would lose its limits too.
    pub(crate) fn spec(&self, level: Level) -> Value {
        let has_brotli = self.has_brotli && level >= Level::POLICY_OPTIONS;
        let codings = [
            has_brotli.then_some("Brotli"),
            self.has_gzip.then_some("Gzip"),
        ];
        json!((has_brotli || self.has_gzip).then(
            || json!({"types": codings, "minSize": self.bytes_min, "contentTypes": self.types})
        ))
    }
}

/// nginx always compresses HTML.
fn media_types(text: &str) -> Parsed<Vec<String>> {
    let is_name = |name: &str, bytes_max: usize| {
        (1..=bytes_max).contains(&name.len())
            && name
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"-.+_".contains(&byte))
    };
    let types = text.split_whitespace().chain(["text/html"]).map(|name| {
        let is_valid = name
            .split_once('/')
            .is_some_and(|(main, sub)| is_name(main, 32) && is_name(sub, 64));
        values::checked(name, is_valid, "media types such as text/css")
    });
    let types = types.collect::<Parsed<Vec<_>>>()?;
    values::checked(text, types.len() <= TYPES_MAX, "at most 31 types")?;
    Ok(types)
}
