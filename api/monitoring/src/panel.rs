//! What Grafana and Perses have in common.

/// Columns of the grid, in both programs.
const COLUMNS: u32 = 24;

/// A dashboard.
#[derive(Debug)]
pub struct Dashboard {
    /// Its name in files and URLs.
    pub name: &'static str,
    pub(crate) title: &'static str,
    /// Labels that the user can select, each with the series that have its values.
    pub(crate) variables: &'static [(&'static str, &'static str)],
    /// The panels of a row have the same width.
    pub rows: &'static [&'static [Panel]],
}

/// A panel.
#[derive(Debug)]
pub struct Panel {
    /// Its title.
    pub title: &'static str,
    pub(crate) chart: Chart,
    pub(crate) unit: Unit,
    /// Each legend with its query. `[$rate]` is the program's window for rates.
    pub queries: &'static [(&'static str, &'static str)],
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Chart {
    /// The current value.
    Stat,
    Lines,
    /// The current values, with a column for each label.
    Table,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Unit {
    Number,
    Ratio,
    Seconds,
    Bytes,
}

pub(crate) struct Position {
    pub(crate) x: u32,
    pub(crate) y: u32,
    pub(crate) width: u32,
    pub(crate) height: u32,
}

impl Dashboard {
    pub(crate) fn layout(&self) -> Vec<(&Panel, Position)> {
        let (mut layout, mut y) = (Vec::new(), 0);
        for row in self.rows {
            let (width, height) = (
                COLUMNS / row.len() as u32,
                match row[0].chart {
                    Chart::Stat => 4,
                    Chart::Table => 6,
                    Chart::Lines => 8,
                },
            );
            layout.extend(row.iter().zip(0..).map(|(panel, column)| {
                (
                    panel,
                    Position {
                        x: column * width,
                        y,
                        width,
                        height,
                    },
                )
            }));
            y += height;
        }
        layout
    }
}

impl Panel {
    /// Each legend with its query in the syntax of both programs.
    pub(crate) fn expanded_queries(&self) -> impl Iterator<Item = (&str, String)> {
        self.queries
            .iter()
            .map(|(legend, query)| (*legend, query.replace("$rate", "$__rate_interval")))
    }
}
