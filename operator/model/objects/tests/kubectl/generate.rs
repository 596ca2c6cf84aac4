//! Random files. Most are valid, but no test depends on that: kubectl decides.

use rand::Rng;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};

use super::NAME;

#[rustfmt::skip] // a table
const WORDS: &[&str] = &[
    "app", "a b", "/api", "Köln", "日本", "yes", "No", "oN", "~", "null", "80", "080", "0644", "0x50", "80.0", "1e3", "8e71234", "1.10", "1_0", "10s",
    "a:b", "a#b", "-a", "it's", "2026-01-31", "127.0.0.1:80", "a---b",
];
const KEYS: &[&str] = &["a", "b", "c", "name", "a.test/b", "'d'", "\"e\"", "1", "on"];

fn one<'a>(random: &mut StdRng, of: &[&'a str]) -> &'a str {
    of.choose(random).unwrap()
}

/// An object with scalars that are almost numbers, as values and as keys.
pub(super) fn scalars(random: &mut StdRng) -> String {
    let starts = ["0", "0", "1", "7", "9", "+", "-0", "-1", "."];
    let pieces = [
        "0", "1", "1", "7", "8", "25", "_", ".", "e", "E", "e-", "+", "-", "x", "X", "o", "b", "f",
        ":1",
    ];
    let mut text = format!("apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: {NAME}}}\ndata:\n");
    for _ in 0..25 {
        let mut scalar = one(random, &starts).to_owned();
        for _ in 0..random.random_range(0..5) {
            scalar += one(random, &pieces);
        }
        text += &format!("- {scalar}: {scalar}\n");
    }
    text
}

/// One to three objects: as documents, in a List, or as JSON.
pub(super) fn file(random: &mut StdRng) -> String {
    let (count, layout) = (random.random_range(1..=3), random.random_range(0..5));
    let mut writer = Writer {
        random,
        anchors: Vec::new(),
    };
    let mut text = if layout == 0 {
        "apiVersion: v1\nkind: List\nitems:\n"
    } else {
        ""
    }
    .to_owned();
    for number in 0..count {
        text += &match layout {
            0 => format!("-{}", &writer.object(number, 2)[1..]),
            1 => writer.json_object(number),
            _ => {
                writer.anchors.clear();
                writer.object(number, 0)
                    + writer.one(&[
                        "---\n",
                        "--- # c\n",
                        "...\n---\n",
                        "---\n# c\n---\n",
                        "\n---  \n",
                    ])
            }
        };
    }
    if random.random_bool(0.3) {
        text.truncate(text.trim_end().len());
    }
    text.replace('\n', one(random, &["\n", "\n", "\r\n"]))
}

struct Writer<'r> {
    random: &'r mut StdRng,
    /// For each anchor so far, whether it has a mapping.
    anchors: Vec<bool>,
}

impl Writer<'_> {
    fn one<'a>(&mut self, of: &[&'a str]) -> &'a str {
        one(self.random, of)
    }

    fn object(&mut self, number: usize, indent: usize) -> String {
        let (margin, data) = (" ".repeat(indent), self.block(indent, 3));
        format!(
            "{margin}apiVersion: v1\n{margin}kind: ConfigMap\n{margin}metadata: {{name: {NAME}-{number}}}\n{margin}data:{data}"
        )
    }

    /// The text after a colon or a dash in column `indent`, with its last line break.
    fn block(&mut self, indent: usize, depth: usize) -> String {
        let inner = indent + self.random.random_range(1..=4);
        let margin = " ".repeat(inner);
        let choice = self.random.random_range(0..if depth == 0 { 3 } else { 7 });
        let mut body = self.line_end();
        match choice {
            0 | 1 => return format!(" {}{body}", self.flow(depth)),
            2 => {
                let header = self.one(&["|", "|-", "|+", ">", ">-", ">+"]);
                let (first, between) = (self.one(WORDS), self.one(&["", "\n", "  \n"]));
                let last = self.one(&["a", "---", "# a", " a", "a: b  ", "a\n"]);
                return format!(" {header}\n{margin}{first}\n{between}{margin}{last}\n");
            }
            _ => {}
        }
        let is_mapping = choice > 3;
        for _ in 0..self.random.random_range(1..=4) {
            body += &match self.merge().filter(|_| is_mapping) {
                Some(merge) => format!("{margin}{merge}\n"),
                None if is_mapping => format!(
                    "{margin}{}:{}",
                    self.one(KEYS),
                    self.block(inner, depth - 1)
                ),
                None => format!("{margin}-{}", self.block(inner, depth - 1)),
            };
        }
        format!(" {}{body}", self.anchor(is_mapping))
    }

    fn line_end(&mut self) -> String {
        match self.random.random_range(0..30) {
            0 => format!(
                "\n{}",
                "# - name: größe\n".repeat(self.random.random_range(1..150))
            ),
            _ => self
                .one(&["\n", "\n", "\n", "  \n", "\n\n", " # c: [\n"])
                .into(),
        }
    }

    fn flow(&mut self, depth: usize) -> String {
        let word = self.one(WORDS);
        let choice = self.random.random_range(0..if depth == 0 { 7 } else { 9 });
        let text = match choice {
            0 if !self.anchors.is_empty() => {
                return format!("*a{}", self.random.random_range(0..self.anchors.len()));
            }
            1 => format!("'{}'", word.replace('\'', "''")),
            2 => format!("\"{word}{}\"", self.one(&["", "\\n", "\\u00e4", "\n  a"])),
            3 => format!("!!str {word}"),
            0..7 => word.into(),
            _ => {
                let separator = self.one(&[", ", " , ", ",\n", ", # c\n      "]);
                let items = (0..self.random.random_range(0..4)).map(|_| match self.merge() {
                    _ if choice == 7 => self.flow(depth - 1),
                    Some(merge) => merge,
                    None => format!("{}: {}", self.one(KEYS), self.flow(depth - 1)),
                });
                let items = Vec::from_iter(items).join(separator);
                if choice == 7 {
                    format!("[{items}]")
                } else {
                    format!("{{{items}}}")
                }
            }
        };
        self.anchor(choice == 8) + &text
    }

    /// Sometimes an anchor, for a node that is complete.
    fn anchor(&mut self, is_mapping: bool) -> String {
        if self.random.random_bool(0.6) {
            return String::new();
        }
        self.anchors.push(is_mapping);
        format!("&a{} ", self.anchors.len() - 1)
    }

    /// Sometimes a merge key with its value.
    fn merge(&mut self) -> Option<String> {
        let mappings = Vec::from_iter((0..self.anchors.len()).filter(|at| self.anchors[*at]));
        let (first, second) = (mappings.choose(self.random)?, mappings.choose(self.random)?);
        match self.random.random_range(0..6) {
            0 => Some(format!("<<: *a{first}")),
            1 => Some(format!("<<: [*a{first}, *a{second}]")),
            _ => None,
        }
    }

    fn json_object(&mut self, number: usize) -> String {
        let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": format!("{NAME}-{number}")}, "data": self.json(3)});
        let text = match self.random.random_range(0..3) {
            0 => object.to_string(),
            1 => format!("{object:#}"),
            _ => format!("{object:#}")
                .replace("  ", "\t")
                .replace('/', "\\/"),
        };
        text + self.one(&["", " ", "\n"])
    }

    fn json(&mut self, depth: usize) -> Value {
        match self.random.random_range(0..if depth == 0 { 4 } else { 7 }) {
            0 => json!(f64::from(self.random.random_range(-20..20)) / 4.0),
            1 => [json!(null), json!(true), json!(80)]
                .choose(self.random)
                .unwrap()
                .clone(),
            2 | 3 => self.one(WORDS).into(),
            4 => (0..3).map(|_| self.json(depth - 1)).collect(),
            _ => (0..3)
                .map(|_| (self.one(WORDS), self.json(depth - 1)))
                .collect(),
        }
    }
}
