//! A dashboard in the JSON model of Grafana.

use serde_json::{Value, json};

use crate::panel::{Chart, Dashboard, Panel, Position, Unit};

impl Dashboard {
    /// The dashboard for Grafana 10 and newer.
    pub fn grafana(&self) -> Value {
        let source = json!({"name": "datasource", "type": "datasource", "query": "prometheus"});
        let variables = self.variables.iter().map(|(label, series)| {
            json!({
                "name": label, "type": "query", "datasource": datasource(), "query": format!("label_values({series}, {label})"),
                "includeAll": true, "allValue": ".*", "refresh": 2, "sort": 1,
            })
        });
        let panels = self
            .layout()
            .into_iter()
            .zip(1..)
            .map(|((content, position), id)| panel(id, content, &position));
        json!({
            "uid": format!("shardway-{}", self.name),
            "title": format!("Shardway / {}", self.title),
            "tags": ["shardway"],
            "schemaVersion": 39,
            "time": {"from": "now-1h", "to": "now"},
            "refresh": "30s",
            "templating": {"list": Vec::from_iter([source].into_iter().chain(variables))},
            "panels": Vec::from_iter(panels),
        })
    }
}

fn panel(id: u32, panel: &Panel, position: &Position) -> Value {
    let (kind, format) = match panel.chart {
        Chart::Stat => ("stat", "time_series"),
        Chart::Lines => ("timeseries", "time_series"),
        Chart::Table => ("table", "table"),
    };
    let unit = match panel.unit {
        Unit::Number => "short",
        Unit::Ratio => "percentunit",
        Unit::Seconds => "s",
        Unit::Bytes => "bytes",
    };
    let targets = panel
        .expanded_queries()
        .zip('A'..)
        .map(|((legend, query), id)| {
            json!({
                "refId": id, "expr": query, "legendFormat": legend, "format": format,
                "instant": panel.chart != Chart::Lines, "exemplar": query.contains("_bucket"),
            })
        });
    let mut json = json!({
        "id": id, "type": kind, "title": panel.title, "datasource": datasource(),
        "gridPos": {"x": position.x, "y": position.y, "w": position.width, "h": position.height},
        "fieldConfig": {"defaults": {"unit": unit}, "overrides": []},
        "targets": Vec::from_iter(targets),
    });
    if let Unit::Ratio = panel.unit {
        json["fieldConfig"]["defaults"]["decimals"] = json!(3);
    }
    match panel.chart {
        Chart::Stat => json["options"] = json!({"colorMode": "none"}),
        Chart::Table => {
            json["transformations"] =
                json!([{"id": "organize", "options": {"excludeByName": {"Time": true}}}]);
        }
        Chart::Lines => {}
    }
    json
}

fn datasource() -> Value {
    json!({"type": "prometheus", "uid": "${datasource}"})
}
