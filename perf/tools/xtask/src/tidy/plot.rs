//! The plots of the page on performance. Each is drawn from a table of the page, so that each figure stands once.

use std::fmt::Write;
use std::fs;
use std::path::Path;

const PAGE: &str = "docs/performance.md";

/// A bar for each row of a table.
struct Plot {
    file: &'static str,
    title: &'static str,
    table_start: &'static str,
    column: usize,
    /// Ratios have a line at 1. Other figures are scaled to the longest.
    is_ratio: bool,
}

#[rustfmt::skip] // a table
const PLOTS: [Plot; 3] = [
    Plot { file: "docs/images/memory.svg", title: "MiB of memory for 20 Gateways; shorter is better", table_start: "| MiB of memory |", column: 2, is_ratio: false },
    Plot { file: "docs/images/pool.svg", title: "Many quiet tenants: CPU relative to the best peer; shorter is better", table_start: "| tenants and requests |", column: 4, is_ratio: true },
    Plot { file: "docs/images/cpu.svg", title: "One busy route: CPU relative to the best peer; shorter is better", table_start: "| request | Shardway | HAProxy | nginx |", column: 5, is_ratio: true },
];

/// The left end of the bars, and the length of the longest, in pixels.
const LEFT: f64 = 410.0;
const LONGEST: f64 = 280.0;
const TOP: usize = 44;
const ROW: usize = 24;

struct Bar<'a> {
    name: String,
    text: &'a str,
    value: f64,
}

impl Plot {
    fn bars<'p>(&self, page: &'p str) -> Vec<Bar<'p>> {
        let table = page
            .lines()
            .skip_while(|line| !line.starts_with(self.table_start));
        let rows = table.skip(2).take_while(|line| line.starts_with('|'));
        rows.map(|row| {
            let cells = Vec::from_iter(row.split('|').skip(1).map(str::trim));
            let text = cells[self.column].trim_matches('*');
            Bar {
                name: cells[0].replace(['*', '`'], ""),
                text,
                value: text.replace(',', "").parse().unwrap(),
            }
        })
        .collect()
    }

    fn draw(&self, bars: &[Bar<'_>]) -> Result<String, std::fmt::Error> {
        let unit = LONGEST / bars.iter().fold(1.0, |longest, bar| bar.value.max(longest));
        let (width, bottom) = (LEFT + LONGEST + 70.0, TOP + ROW * bars.len());
        let (title, height) = (self.title, bottom + 12);
        let mut svg = String::new();
        writeln!(
            svg,
            r##"<svg xmlns="http://www.w3.org/2000/svg" width="{width:.0}" height="{height}" font-family="sans-serif" font-size="12" fill="#1f2328">
<rect width="100%" height="100%" fill="#fff"/>
<text x="12" y="22" font-size="14" font-weight="bold">{title}</text>"##
        )?;
        if self.is_ratio {
            let (peer, top, text_y) = (LEFT + unit, TOP - 6, TOP - 10);
            writeln!(
                svg,
                r##"<line x1="{peer:.0}" x2="{peer:.0}" y1="{top}" y2="{bottom}" stroke="#57606a" stroke-dasharray="4 3"/>
<text x="{peer:.0}" y="{text_y}" text-anchor="middle">best peer</text>"##
            )?;
        }
        for (number, Bar { name, text, value }) in bars.iter().enumerate() {
            let (y, length) = (TOP + ROW * number, (unit * value).max(1.0));
            let (name_end, text_y) = (LEFT - 8.0, y + 13);
            let colour = match self.is_ratio {
                true if *value > 1.0 => "#bc4c00",
                false if !name.starts_with("Shardway") => "#8c959f",
                _ => "#0969da",
            };
            // Inside a ratio's bar, because the line would cross the text behind it.
            let (text_x, text_colour) = match self.is_ratio {
                true => (LEFT + 6.0, "white"),
                false => (LEFT + length + 6.0, "#1f2328"),
            };
            writeln!(
                svg,
                r#"<text x="{name_end}" y="{text_y}" text-anchor="end">{name}</text>
<rect x="{LEFT}" y="{y}" width="{length:.0}" height="17" fill="{colour}"/>
<text x="{text_x:.0}" y="{text_y}" fill="{text_colour}">{text}</text>"#
            )?;
        }
        Ok(svg + "</svg>\n")
    }
}

#[test]
fn each_plot_shows_its_table() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let page = fs::read_to_string(root.join(PAGE)).unwrap();
    for plot in PLOTS {
        let bars = plot.bars(&page);
        assert!(!bars.is_empty(), "{PAGE} has no table {}", plot.table_start);
        let (file, svg) = (plot.file, plot.draw(&bars).unwrap());
        if std::env::var_os("REWRITE").is_some() {
            fs::write(root.join(file), &svg).unwrap();
        }
        assert!(
            fs::read_to_string(root.join(file)).is_ok_and(|stored| stored == svg),
            "{file}: run REWRITE=1 cargo test --package xtask plot"
        );
    }
}
