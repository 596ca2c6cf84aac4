//! `doctor`: checks a cluster before and after the installation, and names each fix. It changes nothing.
//!
//! ```text
//!   API server -> Facts -> checks (pure) ------------------------> findings
//!                   `----> dry runs, connections to Gateways --'
//! ```

mod addresses;
mod dry_runs;
mod facts;
mod installation;
mod load_balancer;
mod platform;
mod pools;
mod rights;
mod target_ports;
#[cfg(test)]
mod tests;
mod upgrade;

use serde::Serialize;
use serde_json::json;

use self::facts::Facts;
use crate::cluster::Cluster;
use crate::output::Output;
use crate::terminal::{one_line, print};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Level {
    Ok,
    /// The check could not run, or does not apply.
    Skipped,
    /// Only the user can tell whether something must change.
    Note,
    /// Shardway works, but can lose requests or needs a setting in some cases.
    Warning,
    Error,
}

#[derive(Debug, Serialize)]
struct Finding {
    level: Level,
    check: &'static str,
    message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    fix: Option<String>,
}

/// Makes the findings of one check.
#[derive(Clone, Copy)]
struct Check(&'static str);

impl Check {
    fn finding(self, level: Level, message: String, fix: Option<String>) -> Finding {
        Finding {
            level,
            check: self.0,
            message,
            fix,
        }
    }

    fn ok(self, message: impl Into<String>) -> Finding {
        self.finding(Level::Ok, message.into(), None)
    }

    fn skipped(self, reason: &str) -> Finding {
        self.finding(Level::Skipped, reason.into(), None)
    }

    fn not_tried(self, reason: &str) -> Finding {
        self.skipped(&format!("not tried: {reason}"))
    }

    fn warning(self, message: impl Into<String>, fix: impl Into<String>) -> Finding {
        self.finding(Level::Warning, message.into(), Some(fix.into()))
    }

    fn error(self, message: impl Into<String>, fix: impl Into<String>) -> Finding {
        self.finding(Level::Error, message.into(), Some(fix.into()))
    }
}

/// Prints the findings. Fails if one is an error.
pub(crate) async fn doctor(cluster: &Cluster, output: Output) -> anyhow::Result<()> {
    let facts = Box::pin(Facts::read(cluster)).await?;
    let mut findings = examine(&facts);
    findings.push(Box::pin(rights::check(cluster, &facts)).await);
    let (dry_runs, target_ports, addresses) = tokio::join!(
        Box::pin(dry_runs::check(cluster, &facts)),
        Box::pin(target_ports::check(cluster, &facts)),
        addresses::check(&facts),
    );
    findings.extend([dry_runs, target_ports, addresses].into_iter().flatten());
    let errors = findings
        .iter()
        .filter(|of| of.level == Level::Error)
        .count();
    let is_installed = facts
        .unknown_installation
        .is_none()
        .then_some(facts.installation.is_some());
    let value = json!({"healthy": errors == 0, "installed": is_installed, "findings": findings});
    print(&output.render(&value, || findings.iter().map(text).collect())?);
    anyhow::ensure!(errors == 0, "findings with an error: {errors}");
    Ok(())
}

fn examine(facts: &Facts) -> Vec<Finding> {
    let checks = [
        platform::kubernetes,
        platform::crds,
        platform::storage,
        platform::nodes,
        platform::architectures,
        load_balancer::check,
        installation::pods,
        installation::failed_writes,
        installation::spread,
        upgrade::workers,
        upgrade::connections,
        upgrade::columns,
        upgrade::backend_names,
        upgrade::trusted_proxies,
        upgrade::settings,
    ];
    checks.iter().flat_map(|check| check(facts)).collect()
}

fn text(finding: &Finding) -> String {
    let level = format!("{:?}", finding.level).to_lowercase();
    let fix = finding
        .fix
        .iter()
        .map(|fix| format!("{:8}fix: {}\n", "", one_line(fix)));
    format!(
        "{level:8}{}: {}\n{}",
        finding.check,
        one_line(&finding.message),
        String::from_iter(fix)
    )
}
