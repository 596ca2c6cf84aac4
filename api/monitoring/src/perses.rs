//! A dashboard as a resource of Perses.

use serde_json::{Map, Value, json};

use crate::panel::{Chart, Dashboard, Panel, Unit};

impl Dashboard {
    /// The dashboard for Perses 0.52.
    pub fn perses(&self) -> Value {
        let variables = self.variables.iter().map(|(label, series)| {
            let plugin = kind("PrometheusLabelValuesVariable", json!({"labelName": label, "matchers": [series]}));
            kind("ListVariable", json!({"name": label, "allowAllValue": true, "allowMultiple": false, "customAllValue": ".*", "defaultValue": "$__all", "plugin": plugin}))
        });
        let (mut panels, mut items) = (Map::new(), Vec::new());
        for (content, position) in self.layout() {
            let id = format!("panel{:02}", panels.len());
            let reference = json!({"$ref": format!("#/spec/panels/{id}")});
            items.push(json!({"x": position.x, "y": position.y, "width": position.width, "height": position.height, "content": reference}));
            panels.insert(id, panel(content));
        }
        json!({
            "kind": "Dashboard",
            "metadata": {"name": format!("shardway-{}", self.name), "project": "shardway"},
            "spec": {
                "display": {"name": format!("Shardway / {}", self.title)},
                "duration": "1h",
                "refreshInterval": "30s",
                "variables": Vec::from_iter(variables),
                "panels": panels,
                "layouts": [kind("Grid", json!({"items": items}))],
            },
        })
    }
}

fn panel(panel: &Panel) -> Value {
    let format = match panel.unit {
        Unit::Number => json!({"unit": "decimal"}),
        Unit::Ratio => json!({"unit": "percent-decimal", "decimalPlaces": 2}),
        Unit::Seconds => json!({"unit": "seconds"}),
        Unit::Bytes => json!({"unit": "bytes"}),
    };
    let plugin = match panel.chart {
        Chart::Stat => kind(
            "StatChart",
            json!({"calculation": "last-number", "format": format, "valueFontSize": 36, "thresholds": {"defaultColor": "#1473e6"}}),
        ),
        Chart::Lines => kind(
            "TimeSeriesChart",
            json!({"legend": {"position": "bottom"}, "yAxis": {"format": format, "min": 0}}),
        ),
        Chart::Table => kind(
            "Table",
            json!({"density": "compact", "columnSettings": [{"name": "timestamp", "hide": true}, {"name": "value", "format": format, "width": 120}]}),
        ),
    };
    let queries = panel.expanded_queries().map(|(legend, query)| {
        let plugin = kind(
            "PrometheusTimeSeriesQuery",
            json!({"query": query, "seriesNameFormat": legend}),
        );
        kind("TimeSeriesQuery", json!({"plugin": plugin}))
    });
    kind(
        "Panel",
        json!({"display": {"name": panel.title}, "plugin": plugin, "queries": Vec::from_iter(queries)}),
    )
}

fn kind(kind: &str, spec: Value) -> Value {
    json!({"kind": kind, "spec": spec})
}
