//! The text of a file with several manifests. A change replaces one document, and leaves each other byte as it is. [pure]

use std::ops::Range;

use api::ObjectKey;
use operator_objects::manifest;
use serde_json::Value;

use super::NewVersion;

/// How the text becomes bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
enum Encoding {
    /// A byte order mark is a part of the text.
    #[default]
    Utf8,
    Utf16 {
        is_big_endian: bool,
    },
}

#[derive(Debug, Default)]
pub(super) struct File {
    text: String,
    encoding: Encoding,
    /// Whether writing the text would change bytes that are not valid.
    pub(super) is_lossy: bool,
}

/// The document that defines an object.
pub(super) struct Found {
    range: Range<usize>,
    is_json: bool,
    /// Whether it is one of the items of a List.
    pub(super) is_item: bool,
    pub(super) object: Value,
}

impl File {
    pub(super) fn decode(bytes: Vec<u8>) -> std::io::Result<Self> {
        let encoding = match bytes[..] {
            [first @ (0xff | 0xfe), second, ..] if first ^ second == 1 => Encoding::Utf16 {
                is_big_endian: first == 0xfe,
            },
            _ => Encoding::Utf8,
        };
        let bytes = match String::from_utf8(bytes) {
            Ok(text) => {
                return Ok(Self {
                    text,
                    ..Self::default()
                });
            }
            Err(error) => error.into_bytes(),
        };
        let mut file = Self {
            text: api_yaml::read(&bytes[..])?,
            encoding,
            is_lossy: false,
        };
        file.is_lossy = file.encode() != bytes;
        Ok(file)
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let Encoding::Utf16 { is_big_endian } = self.encoding else {
            return self.text.clone().into_bytes();
        };
        let units = [0xfeff].into_iter().chain(self.text.encode_utf16());
        units
            .flat_map(if is_big_endian {
                u16::to_be_bytes
            } else {
                u16::to_le_bytes
            })
            .collect()
    }

    /// Whether it has neither a document nor a comment.
    pub(super) fn is_empty(&self) -> bool {
        self.text
            .trim_start_matches('\u{feff}')
            .lines()
            .all(|line| ["", "---"].contains(&line.trim()))
    }

    /// The first definition of an object, which is the one that the operator uses. Only documents that contain its name are parsed.
    pub(super) fn find(&self, key: &ObjectKey) -> Option<Found> {
        api_yaml::split(&self.text).find_map(|part| {
            let range = part.range_in(&self.text);
            let text =
                Some(&self.text[range.clone()]).filter(|text| text.contains(key.name.as_str()))?;
            let documents = manifest::parse(text);
            let is_alone = documents.len() == 1;
            let document = documents
                .into_iter()
                .flatten()
                .find(|document| document.key() == *key)?;
            // A List with one item is recognized by its top-level key `items`, which no editable kind has.
            let is_list = || match part.is_json() {
                true => {
                    serde_json::from_str::<Value>(text).is_ok_and(|of| of.get("items").is_some())
                }
                false => text.lines().any(|line| line.starts_with("items:")),
            };
            Some(Found {
                range,
                is_json: part.is_json(),
                is_item: !is_alone || is_list(),
                object: document.object,
            })
        })
    }

    /// The document as the user edits it.
    pub(super) fn yaml(&self, found: &Found) -> String {
        match found.is_json || found.is_item {
            true => super::to_yaml(&found.object),
            false => self.text[found.range.clone()].replace("\r\n", "\n"),
        }
    }

    pub(super) fn replace(&mut self, found: &Found, new: &NewVersion) {
        let text = match found.is_json {
            true => format!("{:#}", new.object),
            false => {
                // Blank lines before the next separator are the file's style.
                let old = self.yaml(found);
                let breaks = old.len() - old.trim_end_matches('\n').len();
                format!("{}{}", new.yaml, "\n".repeat(breaks.saturating_sub(1)))
            }
        };
        let text = self.with_own_breaks(&text);
        self.text.replace_range(found.range.clone(), &text);
    }

    /// Removes a document with the separator before it, or else with the one after it.
    pub(super) fn remove(&mut self, found: &Found) {
        let Range { mut start, mut end } = found.range;
        let before = self.text[..start]
            .split_inclusive('\n')
            .next_back()
            .filter(|line| line.starts_with("---"));
        let after = self.text[end..]
            .split_inclusive('\n')
            .next()
            .filter(|line| line.trim_end() == "---");
        match (before, after) {
            (Some(line), _) => start -= line.len(),
            (None, Some(line)) => end += line.len(),
            (None, None) => {}
        }
        self.text.replace_range(start..end, "");
    }

    pub(super) fn append(&mut self, new: &NewVersion) {
        let line_break = if self.text.is_empty() || self.text.ends_with('\n') {
            ""
        } else {
            "\n"
        };
        let separator = if self.text.is_empty() { "" } else { "---\n" };
        self.text += &self.with_own_breaks(&format!("{line_break}{separator}{}", new.yaml));
    }

    fn with_own_breaks(&self, text: &str) -> String {
        match self
            .text
            .split_inclusive('\n')
            .next()
            .is_some_and(|line| line.ends_with("\r\n"))
        {
            true => text.replace('\n', "\r\n"),
            false => text.to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use api::Kind;

    use super::*;

    fn document(name: &str, comment: &str) -> String {
        format!("# {comment}\napiVersion: v1\nkind: Namespace\nmetadata: {{name: {name}}}\n")
    }

    fn version(name: &str, comment: &str) -> NewVersion {
        let yaml = document(name, comment);
        NewVersion {
            object: manifest::parse(&yaml).remove(0).unwrap().object,
            yaml,
            version: "v1".into(),
            admitted: None,
        }
    }

    fn find(file: &File, name: &str) -> Found {
        file.find(&Kind::Namespace.object("", name)).unwrap()
    }

    #[test]
    fn a_file_keeps_its_encoding_its_line_breaks_and_its_other_documents() {
        let text = |[a, b, c]: [&str; 3]| {
            format!(
                "---\n{}\n--- # second\n{}\n\n---\n{}",
                document("a", a),
                document("ab", b),
                document("c", c)
            )
        };
        let forms: [fn(String) -> Vec<u8>; 4] = [
            String::into_bytes,
            |text| format!("\u{feff}{}", text.replace('\n', "\r\n")).into_bytes(),
            |text| {
                format!("\u{feff}{}", text.replace('\n', "\r\n"))
                    .encode_utf16()
                    .flat_map(u16::to_le_bytes)
                    .collect()
            },
            |text| {
                format!("\u{feff}{text}")
                    .encode_utf16()
                    .flat_map(u16::to_be_bytes)
                    .collect()
            },
        ];
        for form in forms {
            let mut file = File::decode(form(text(["ü", "old", "x"]))).unwrap();
            let found = find(&file, "ab");
            assert_eq!(
                (file.yaml(&found), file.is_lossy),
                (document("ab", "old") + "\n\n", false)
            );
            file.replace(&found, &version("ab", "新"));
            assert_eq!(file.encode(), form(text(["ü", "新", "x"])));
            file.append(&version("d", "new"));
            file.remove(&find(&file, "d"));
            assert_eq!(file.encode(), form(text(["ü", "新", "x"])));
            for name in ["a", "c", "ab"] {
                assert!(!file.is_empty());
                file.remove(&find(&file, name));
            }
            assert!(file.is_empty(), "{file:?}");
        }
    }

    #[test]
    fn json_stays_json_and_items_and_damaged_files_are_recognised() {
        let object = version("a", "").object;
        let mut file = File::decode(format!("{object}\n").into_bytes()).unwrap();
        file.replace(&find(&file, "a"), &version("a", "lost"));
        assert_eq!(file.text, format!("{object:#}\n"));
        for list in [
            format!("apiVersion: v1\nkind: List\nitems:\n- {object}\n"),
            format!(r#"{{"apiVersion": "v1", "kind": "List", "items": [{object}]}}"#),
        ] {
            assert!(find(&File::decode(list.into_bytes()).unwrap(), "a").is_item);
        }
        assert!(File::decode(b"# \xe4\n".to_vec()).unwrap().is_lossy);
    }
}
