//! The plot of the page on performance. It is drawn from the page's table, so that each figure stands once.

use std::fmt::Write;
use std::fs;
use std::path::Path;

const PAGE: &str = "docs/performance.md";
const PLOT: &str = "docs/images/cpu.svg";
const TABLE_START: &str = "| request | Shardway | HAProxy | nginx |";
const RATIO_COLUMN: usize = 5;

/// The left end of the bars, and the length of the ratio 1, in pixels.
const LEFT: f64 = 410.0;
const UNIT: f64 = 260.0;
const TOP: usize = 44;
const ROW: usize = 24;

/// The request and the ratio of each row.
fn ratios(page: &str) -> Vec<(&str, f64)> {
    let table = page
        .lines()
        .skip_while(|line| !line.starts_with(TABLE_START));
    let rows = table.skip(2).take_while(|line| line.starts_with('|'));
    rows.map(|row| {
        let cells = Vec::from_iter(row.split('|').skip(1).map(str::trim));
        (
            cells[0],
            cells[RATIO_COLUMN].trim_matches('*').parse().unwrap(),
        )
    })
    .collect()
}

fn draw(ratios: &[(&str, f64)]) -> Result<String, std::fmt::Error> {
    let longest = ratios
        .iter()
        .fold(1.0, |longest, (_, ratio)| ratio.max(longest));
    let (width, bottom) = (LEFT + UNIT * longest + 70.0, TOP + ROW * ratios.len());
    let (peer, height) = (LEFT + UNIT, bottom + 12);
    let mut svg = String::new();
    writeln!(
        svg,
        r##"<svg xmlns="http://www.w3.org/2000/svg" width="{width:.0}" height="{height}" font-family="sans-serif" font-size="12" fill="#1f2328">
<rect width="100%" height="100%" fill="#fff"/>
<text x="12" y="22" font-size="14" font-weight="bold">Cost of Shardway relative to the best peer; shorter is better</text>
<line x1="{peer}" x2="{peer}" y1="{}" y2="{bottom}" stroke="#57606a" stroke-dasharray="4 3"/>
<text x="{peer}" y="{}" text-anchor="middle">best peer</text>"##,
        TOP - 6,
        TOP - 10
    )?;
    for (number, (request, ratio)) in ratios.iter().enumerate() {
        let (y, length) = (TOP + ROW * number, UNIT * ratio);
        let colour = if *ratio <= 1.0 { "#0969da" } else { "#bc4c00" };
        let (name_end, text_y) = (LEFT - 8.0, y + 13);
        writeln!(
            svg,
            r#"<text x="{name_end}" y="{text_y}" text-anchor="end">{request}</text>
<rect x="{LEFT}" y="{y}" width="{length:.0}" height="17" fill="{colour}"/>
<text x="{}" y="{text_y}" fill="white">{ratio:.2}</text>"#,
            LEFT + 6.0
        )?;
    }
    Ok(svg + "</svg>\n")
}

#[test]
fn the_plot_shows_the_table_of_its_page() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let page = fs::read_to_string(root.join(PAGE)).unwrap();
    let ratios = ratios(&page);
    assert!(!ratios.is_empty(), "{PAGE} has no table {TABLE_START}");
    let svg = draw(&ratios).unwrap();
    if std::env::var_os("REWRITE").is_some() {
        fs::write(root.join(PLOT), &svg).unwrap();
    }
    assert!(
        fs::read_to_string(root.join(PLOT)).is_ok_and(|stored| stored == svg),
        "{PLOT}: run REWRITE=1 cargo test --package xtask plot"
    );
}
