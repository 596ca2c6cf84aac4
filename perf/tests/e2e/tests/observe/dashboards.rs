//! Each query returns data, and a browser shows each panel.

use std::time::{Duration, Instant};

use api_monitoring::DASHBOARDS;

use super::observed::Observed;

/// Traffic before the failures begin, and with them, so that the screenshots have curves.
const PHASE: Duration = Duration::from_secs(30);

#[test]
#[ignore = "needs Prometheus and a collector: cargo xtask observe --test"]
fn no_panel_is_empty() {
    let up = &Observed::start();
    let traffic = |status: u16| {
        up.request("/[1-40]", "");
        up.request(&format!("/{{delay/200,status/404,status/{status}}}"), "");
        up.request("/%zz", "");
    };
    for status in [200, 503] {
        up.change();
        let began = Instant::now();
        while began.elapsed() < PHASE {
            traffic(status);
        }
    }
    up.fires_during("ShardwayErrorBudgetBurn", || traffic(503));
    std::thread::scope(|scope| {
        let checks = scope.spawn(|| check_dashboards(up));
        while !checks.is_finished() {
            traffic(503);
        }
    });
}

fn check_dashboards(up: &Observed) {
    for dashboard in DASHBOARDS {
        let panels = Vec::from_iter(dashboard.rows.iter().copied().flatten());
        for (_, query) in panels.iter().flat_map(|panel| panel.queries) {
            // The fallback would hide a wrong query.
            let query = query.trim_end_matches(" or on () vector(0)");
            up.wait_for_data(
                &query
                    .replace("$rate", "10s")
                    .replace("$tenant", "namespace/team-b")
                    .replace("$gateway", "team-b/api"),
            );
        }
        let (page, name, count) = (up.printed("dashboards"), dashboard.name, panels.len());
        // With a short interval, a busy browser refreshes the variables before it has drawn the panels.
        up.shell(&format!("cd $SHARDWAY_OBSERVE_TOOLS; node page/check.js '{page}/{name}?start=1m&refresh=1m&var-tenant=namespace/team-b' {count} {name}.png"));
        eprintln!("  dashboard {name}: {count} panels show data");
    }
}
