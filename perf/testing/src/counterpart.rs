//! The programs of other projects that policies and the console are tested with. `cargo xtask test` installs them.

use std::path::PathBuf;

use crate::skip;

/// A program or folder that a test needs.
#[derive(Debug, Clone, Copy)]
pub enum Counterpart {
    /// The browser.
    Chromium,
    /// Envoy's program.
    Envoy,
    /// nginx's program.
    Nginx,
    /// The folder with the packages of `perf/e2e/counterparts/package.json`.
    NodeModules,
    /// The folder `operator/console/web`, if its packages are installed and the programs embed its page.
    Page,
}

impl Counterpart {
    /// The environment variable with its path.
    pub fn variable(self) -> &'static str {
        match self {
            Self::Chromium => "SHARDWAY_CHROMIUM",
            Self::Envoy => "SHARDWAY_ENVOY",
            Self::Nginx => "SHARDWAY_NGINX",
            Self::NodeModules => "SHARDWAY_NODE_MODULES",
            Self::Page => "SHARDWAY_PAGE_SOURCES",
        }
    }

    /// Its path. Without one, the test is reported as skipped.
    pub fn find(self) -> Option<PathBuf> {
        let variable = self.variable();
        let path = std::env::var_os(variable).map(PathBuf::from);
        if path.is_none() {
            skip(&format!(
                "{variable} is not set; `cargo xtask test` sets it, or prints what to install"
            ));
        }
        path
    }
}
