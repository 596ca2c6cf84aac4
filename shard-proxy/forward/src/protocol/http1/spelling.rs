//! The spelling of header names, for peers that compare them exactly (`headerCase: Preserve`).

use std::collections::HashMap;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use shard_proxy_table::head::{Headers, Name};

/// An extension of a head: how its sender wrote it. A head with this extension is written in the same way.
#[derive(Debug, Clone, Default)]
pub(crate) struct Spelling {
    /// The first spelling of each name, by the name in lower case.
    names: Arc<HashMap<Vec<u8>, Box<str>>>,
    /// The reason phrase of a response.
    pub(super) reason: Option<Bytes>,
}

impl Spelling {
    pub(super) fn new<'a>(names: impl Iterator<Item = &'a str>, reason: Option<&str>) -> Self {
        let mut spelled = HashMap::new();
        for text in names {
            let name = text.as_bytes().to_ascii_lowercase();
            spelled.entry(name).or_insert_with(|| text.into());
        }
        Self {
            names: Arc::new(spelled),
            reason: reason.map(|reason| Bytes::copy_from_slice(reason.as_bytes())),
        }
    }

    /// Writes headers, one line each. A name that the sender did not write gets the usual form, such as `X-Forwarded-For`.
    #[cold]
    pub(super) fn write_lines(&self, headers: &Headers, text: &mut BytesMut) {
        for (name, value) in headers.iter() {
            match self.names.get(name.as_bytes()) {
                Some(spelled) => text.extend_from_slice(spelled.as_bytes()),
                None => write_capitalised(name, text),
            }
            text.extend_from_slice(b": ");
            text.extend_from_slice(value.as_bytes());
            text.extend_from_slice(b"\r\n");
        }
    }
}

fn write_capitalised(name: Name<'_>, text: &mut BytesMut) {
    for word in name.as_str().split_inclusive('-') {
        let start = text.len();
        text.extend_from_slice(word.as_bytes());
        text[start].make_ascii_uppercase();
    }
}
