//! A real nginx, which gives the right values.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use perf_e2e::wait_for;
use perf_testing::Counterpart;

pub(super) struct Nginx {
    process: Child,
    folder: PathBuf,
}

impl Nginx {
    /// `servers` listen at `unix:socket`. `None` if nginx is not installed.
    pub(super) fn start(folder: &Path, servers: &str) -> Option<Self> {
        let program = Counterpart::Nginx.find()?;
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|name| format!("{name}_temp_path {name};"))
            .concat();
        let config = format!(
            "daemon off; master_process off; user root; pid nginx.pid; error_log stderr crit; events {{}}
            http {{ access_log off; server_names_hash_bucket_size 128; root none; {temporary} {servers} }}"
        );
        fs::write(folder.join("nginx.conf"), config).unwrap();
        let mut command = Command::new(program);
        command
            .args(["-p", ".", "-c", "nginx.conf", "-e", "stderr"])
            .current_dir(folder);
        let nginx = Self {
            process: command.spawn().unwrap(),
            folder: folder.into(),
        };
        wait_for("nginx", || folder.join("nginx.pid").exists().then_some(()));
        Some(nginx)
    }

    pub(super) fn curl(&self) -> Command {
        let mut command = super::curl();
        command
            .args(["--unix-socket", "socket"])
            .current_dir(&self.folder);
        command
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
