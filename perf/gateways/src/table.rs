//! The figures of one part: a row for each figure, and a column for each product.

use std::collections::BTreeMap;
use std::fmt;

use crate::product::Product;

/// Lower is better in each row.
#[derive(Debug, Default)]
pub(crate) struct Table {
    rows: Vec<Row>,
}

#[derive(Debug)]
struct Row {
    name: String,
    /// `None` if the product has not reached the figure in time.
    cells: BTreeMap<Product, Option<f64>>,
    /// The highest ratio of Shardway to Envoy Gateway, with the name of that limit.
    limit: Option<(&'static str, f64)>,
    /// Whether Shardway's figure must be 0, whatever the peers have.
    must_be_zero: bool,
}

impl Table {
    /// Also prints the figure, because a whole run takes long.
    pub(crate) fn set(&mut self, name: &str, product: Product, figure: Option<f64>) {
        println!("  {name}: {}", cell(Some(&figure)));
        self.row(name).cells.insert(product, figure);
    }

    /// Of the rows with the same `kind`, only the last one that Envoy Gateway has reached is judged.
    pub(crate) fn limit(&mut self, name: &str, kind: &'static str, ratio_max: f64) {
        self.row(name).limit = Some((kind, ratio_max));
    }

    pub(crate) fn require_zero(&mut self, name: &str) {
        self.row(name).must_be_zero = true;
    }

    fn row(&mut self, name: &str) -> &mut Row {
        let known = self.rows.iter().position(|row| row.name == name);
        let at = known.unwrap_or_else(|| {
            self.rows.push(Row {
                name: name.to_owned(),
                cells: BTreeMap::new(),
                limit: None,
                must_be_zero: false,
            });
            self.rows.len() - 1
        });
        &mut self.rows[at]
    }
}

impl Row {
    /// Infinite if only Envoy Gateway has reached the figure.
    fn ratio(&self) -> Option<f64> {
        let peer = (*self.cells.get(&Product::EnvoyGateway)?)?;
        let ours = self.cells.get(&Product::Shardway)?;
        (peer > 0.0).then(|| ours.map_or(f64::INFINITY, |ours| ours / peer))
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_measured =
            |product: &Product| self.rows.iter().any(|row| row.cells.contains_key(product));
        let products = Vec::from_iter(Product::ALL.into_iter().filter(is_measured));
        let names = Vec::from_iter(products.iter().map(|product| product.name()));
        writeln!(
            f,
            "| figure | {} | Shardway / Envoy Gateway |",
            names.join(" | ")
        )?;
        writeln!(f, "|{}", "---|".repeat(products.len() + 2))?;
        let (mut judged, mut counts) = (BTreeMap::new(), Vec::new());
        for row in &self.rows {
            let cells = Vec::from_iter(products.iter().map(|product| cell(row.cells.get(product))));
            let ratio = row.ratio().map(|ratio| format!("{ratio:.3}"));
            writeln!(
                f,
                "| {} | {} | {} |",
                row.name,
                cells.join(" | "),
                ratio.unwrap_or_default()
            )?;
            if let (Some((kind, max)), Some(ratio)) = (row.limit, row.ratio()) {
                judged.insert(kind, (&row.name, ratio, max));
            }
            if let (true, Some(ours)) = (row.must_be_zero, row.cells.get(&Product::Shardway)) {
                counts.push((&row.name, ours.unwrap_or(f64::INFINITY), 0.0));
            }
        }
        for (name, figure, max) in judged.into_values().chain(counts) {
            let word = if figure <= max { "PASS" } else { "MISS" };
            write!(f, "\n{word}  {name}: {figure:.3} (must be <= {max})")?;
        }
        Ok(())
    }
}

fn cell(figure: Option<&Option<f64>>) -> String {
    match figure {
        None => String::new(),
        Some(None) => "not reached".to_owned(),
        Some(Some(figure)) if figure.fract() == 0.0 || *figure >= 100.0 => format!("{figure:.0}"),
        Some(Some(figure)) => format!("{figure:.1}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_size_of_envoy_gateway_is_judged() {
        let mut table = Table::default();
        for (name, ours, peer) in [
            ("1", 9.0, Some(10.0)),
            ("20", 10.0, Some(200.0)),
            ("200", 11.0, None),
        ] {
            table.set(name, Product::Shardway, Some(ours));
            table.set(name, Product::EnvoyGateway, peer);
            table.limit(name, "memory", 0.1);
        }
        let text = table.to_string();
        assert!(text.contains("| 200 | 11 | not reached |  |"), "{text}");
        assert!(
            text.ends_with("|\n\nPASS  20: 0.050 (must be <= 0.1)"),
            "{text}"
        );
        table.set("20", Product::Shardway, None);
        assert!(table.to_string().contains("MISS  20: inf"));
    }

    #[test]
    fn one_error_misses_the_limit_although_the_peer_has_more() {
        let mut table = Table::default();
        table.require_zero("errors");
        table.set("errors", Product::EnvoyGateway, Some(2.0));
        for (ours, verdict) in [(0.0, "PASS  errors"), (1.0, "MISS  errors")] {
            table.set("errors", Product::Shardway, Some(ours));
            assert!(table.to_string().contains(verdict), "{table}");
        }
    }
}
