//! Kernel settings of the machine that kubelet changes. `down` restores them.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::Context;

/// The settings that kubelet changes, in `/proc/sys`.
const SETTINGS: &[&str] = &[
    "vm/overcommit_memory",
    "vm/panic_on_oom",
    "kernel/panic",
    "kernel/panic_on_oops",
    "kernel/keys/root_maxkeys",
    "kernel/keys/root_maxbytes",
];

/// The current values.
pub(crate) fn settings() -> BTreeMap<String, String> {
    SETTINGS
        .iter()
        .filter_map(|name| {
            let value = fs::read_to_string(Path::new("/proc/sys").join(name)).ok()?;
            Some(((*name).to_owned(), value.trim().to_owned()))
        })
        .collect()
}

/// Restores the settings that have changed.
pub(crate) fn restore(baseline: &BTreeMap<String, String>) -> anyhow::Result<()> {
    let current = settings();
    for (name, value) in baseline {
        if current.get(name) != Some(value) {
            fs::write(Path::new("/proc/sys").join(name), value)
                .with_context(|| format!("restore {name} to {value}"))?;
        }
    }
    Ok(())
}
