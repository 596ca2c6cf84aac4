//! The rule file for Prometheus.
//!
//! A burn rate of 1 uses exactly the budget of 30 days. Source: The Site Reliability Workbook, "Alerting on SLOs". Only burn rates above 1
//! are recorded, to save series.

use crate::alerts::{ALERTS, Alert};

/// An alert needs this many bad events in its long window. One failure in a quiet night then wakes no person.
const BAD_EVENTS_MIN: u32 = 10;
/// The part of the changes that can be late.
const LATE_CHANGES_ALLOWED: f64 = 0.01;
/// Intervals of the two groups. Both are below Prometheus' lookback of 5 minutes.
const FAST: &str = "30s";
const SLOW: &str = "4m";

/// An alert fires if both windows exceed the rate.
struct Burn {
    rate: f64,
    long: &'static str,
    short: &'static str,
    pending: &'static str,
    severity: &'static str,
}

#[rustfmt::skip] // a table
const BURNS: [Burn; 4] = [
    Burn { rate: 14.4, long: "1h", short: "5m",  pending: "30s", severity: "critical" },
    Burn { rate: 6.0,  long: "6h", short: "30m", pending: "15m", severity: "critical" },
    Burn { rate: 3.0,  long: "1d", short: "2h",  pending: "1h",  severity: "warning" },
    Burn { rate: 1.0,  long: "3d", short: "6h",  pending: "3h",  severity: "warning" },
];

/// Without a leader, the last objective stays while a shard has the tenant.
const OBJECTIVE: &str = "max by (tenant, sli) (shardway_slo_objective_ratio) \
    or (last_over_time(shardway:objective:ratio[1h]) and on (tenant) shardway_proxy_tenant_client_errors_total)";

/// The rules as YAML. For tests, `speedup` divides all durations; above 1, alerts with windows of 6 hours and more are omitted.
pub fn file(speedup: u32) -> String {
    let mut file = RuleFile {
        text: "# Generated: REWRITE=1 cargo test --package api-monitoring\ngroups:\n".into(),
        speedup,
    };
    file.group("shardway-fast", FAST);
    file.record("shardway:objective:ratio", OBJECTIVE);
    file.record(
        "shardway:requests:rate2m",
        "sum by (tenant, gateway) (rate(shardway_proxy_requests_total[2m])) > 0",
    );
    file.record(
        "shardway:requests_bad:rate2m",
        "sum by (tenant, gateway, sli) (rate(shardway_proxy_requests_bad_total[2m])) > 0",
    );
    for window in ["5m", "30m", "1h"] {
        file.burn_rate(window);
    }
    for burn in BURNS
        .iter()
        .filter(|burn| speedup == 1 || seconds(burn.long) < seconds("6h"))
    {
        file.error_budget_alert(burn);
        file.propagation_alert(burn);
    }
    file.outage_alert();
    for alert in ALERTS {
        file.alert(*alert, "");
    }
    // Windows above 1 h add up one sample for every 4 minutes.
    file.group("shardway-slow", SLOW);
    for series in ["requests", "requests_bad"] {
        file.record(
            &format!("shardway:{series}:increase4m"),
            &file.events(series, SLOW),
        );
    }
    for window in ["2h", "6h", "1d", "3d"] {
        file.burn_rate(window);
    }
    file.text
}

struct RuleFile {
    text: String,
    speedup: u32,
}

impl RuleFile {
    fn burn_rate(&mut self, window: &str) {
        let (bad, all) = (
            self.events("requests_bad", window),
            self.events("requests", window),
        );
        let query = format!(
            "{bad} / on (tenant, gateway) group_left () {all} / on (tenant, sli) group_left () (1 - shardway:objective:ratio) > 1"
        );
        self.record(&format!("shardway:burn:rate{window}"), &query);
    }

    /// The query for the number of events in a window.
    fn events(&self, series: &str, window: &str) -> String {
        if seconds(window) > seconds("1h") {
            return format!("sum_over_time(shardway:{series}:increase4m[{window}])");
        }
        let interval = f64::from(seconds(FAST)) / f64::from(self.speedup);
        format!("(sum_over_time(shardway:{series}:rate2m[{window}]) * {interval})")
    }

    fn error_budget_alert(&mut self, burn: &Burn) {
        let Burn {
            rate,
            long,
            short,
            pending,
            severity,
        } = *burn;
        let bad = self.events("requests_bad", long);
        let query = &format!(
            "shardway:burn:rate{long} > {rate} and shardway:burn:rate{short} > {rate} and {bad} >= {BAD_EVENTS_MIN}"
        );
        let summary = "Gateway {{ $labels.gateway }} uses its budget for {{ $labels.sli }} {{ $value | humanize }} times too fast";
        self.alert(
            Alert {
                name: "ShardwayErrorBudgetBurn",
                severity,
                pending,
                query,
                summary,
            },
            &format!(", window: {long}"),
        );
    }

    /// With a low objective, the burn rate over an hour would need up to 45 minutes to show an outage.
    fn outage_alert(&mut self) {
        let ratio = "shardway:requests_bad:rate2m / on (tenant, gateway) group_left () shardway:requests:rate2m";
        let query = &format!(
            "{ratio} > 0.5 and {} >= {BAD_EVENTS_MIN}",
            self.events("requests_bad", "5m")
        );
        let summary = "{{ $value | humanizePercentage }} of the requests of Gateway {{ $labels.gateway }} miss the objective for {{ $labels.sli }}";
        self.alert(
            Alert {
                name: "ShardwayErrorBudgetBurn",
                severity: "critical",
                pending: "1m",
                query,
                summary,
            },
            ", window: 2m",
        );
    }

    fn propagation_alert(&mut self, burn: &Burn) {
        let Burn {
            rate,
            long,
            short,
            pending,
            severity,
        } = *burn;
        let late = |window| {
            format!(
                r#"sum(increase(shardway_propagation_changes_total{{result="late"}}[{window}]))"#
            )
        };
        let burns = |window| {
            format!(
                "{} / sum(increase(shardway_propagation_changes_total[{window}])) > {rate} * {LATE_CHANGES_ALLOWED}",
                late(window)
            )
        };
        let query = &format!(
            "{} and {} and {} >= {BAD_EVENTS_MIN}",
            burns(long),
            burns(short),
            late(long)
        );
        let summary = "{{ $value | humanizePercentage }} of the changes take more than 1 s";
        self.alert(
            Alert {
                name: "ShardwayPropagationBudgetBurn",
                severity,
                pending,
                query,
                summary,
            },
            &format!(", window: {long}"),
        );
    }

    fn group(&mut self, name: &str, interval: &str) {
        self.text += &format!(
            "- name: {name}\n  interval: {}\n  rules:\n",
            self.scaled_duration(interval)
        );
    }

    fn record(&mut self, name: &str, query: &str) {
        self.text += &format!(
            "  - record: {name}\n    expr: '{}'\n",
            self.scaled_query(query)
        );
    }

    fn alert(&mut self, alert: Alert<'_>, more_labels: &str) {
        let Alert {
            name,
            severity,
            summary,
            ..
        } = alert;
        let (query, pending) = (
            self.scaled_query(alert.query),
            self.scaled_duration(alert.pending),
        );
        self.text += &format!(
            "  - alert: {name}
    expr: '{query}'
    for: {pending}
    labels: {{severity: {severity}{more_labels}}}
    annotations:
      summary: '{summary}'
      runbook_url: runbooks/{name}.md
"
        );
    }

    /// Divides the durations in brackets.
    fn scaled_query(&self, query: &str) -> String {
        let parts = query.split(['[', ']']).enumerate();
        parts
            .map(|(at, part)| {
                if at % 2 == 1 {
                    format!("[{}]", self.scaled_duration(part))
                } else {
                    part.to_owned()
                }
            })
            .collect()
    }

    fn scaled_duration(&self, text: &str) -> String {
        match self.speedup {
            1 => text.to_owned(),
            speedup => format!("{}ms", seconds(text) * 1000 / speedup),
        }
    }
}

fn seconds(duration: &str) -> u32 {
    let (number, unit) = duration.split_at(duration.len() - 1);
    let unit = match unit {
        "d" => 86_400,
        "h" => 3600,
        "m" => 60,
        "s" => 1,
        _ => panic!("unknown unit in {duration}"),
    };
    unit * number.parse::<u32>().expect("durations are constants")
}
