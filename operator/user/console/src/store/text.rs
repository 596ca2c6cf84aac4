//! Objects as YAML, and the versions of documents. [pure]

use std::fmt::Write;

use serde_json::Value;
use sha2::{Digest, Sha256};

/// The YAML that kubectl reads as this object.
pub(crate) fn to_yaml(object: &Value) -> String {
    // The library writes YAML 1.2, and kubectl reads a few scalars differently. JSON is YAML too.
    let is_exact = |yaml: &String| matches!(&operator_objects::manifest::parse(yaml)[..], [Ok(read)] if read.object == *object);
    let yaml = serde_saphyr::to_string(object).ok();
    yaml.filter(is_exact)
        .unwrap_or_else(|| format!("{object:#}\n"))
}

/// 128 bits of a hash, in hexadecimal digits.
pub(super) fn digest(text: &str) -> String {
    Sha256::digest(text)[..16]
        .iter()
        .fold(String::new(), |mut digits, byte| {
            let _ = write!(digits, "{byte:02x}");
            digits
        })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn ambiguous_scalars_stay_text_in_block_style() {
        let values = json!([
            "yes",
            "on",
            "n",
            "0123",
            "1e3",
            "~",
            "*.a.test",
            "a: b",
            "x\ny\n",
            "",
            "true",
            "2026-01-01"
        ]);
        let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "values": values});
        let yaml = to_yaml(&object);
        assert!(yaml.starts_with("apiVersion: v1\n"), "{yaml}");
    }
}
