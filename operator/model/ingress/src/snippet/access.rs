//! `allow` and `deny`. In nginx, the first line that matches decides; in a SecurityPolicy, `deny` always wins.

use crate::values::{self, Parsed};

type Ranges = Option<Vec<String>>;

#[derive(Debug, Default, PartialEq)]
pub(crate) struct AccessList {
    allowed: Vec<String>,
    denied: Vec<String>,
    /// After a line with `all`: whether it allows.
    allows_others: Option<bool>,
}

impl AccessList {
    pub(super) fn add(&mut self, allows: bool, range: &str) -> Parsed<()> {
        match (range, allows) {
            _ if self.allows_others.is_some() => {}
            ("all", _) => self.allows_others = Some(allows),
            (_, true) => self.allowed.extend(values::ranges(range)?),
            (_, false) if self.allowed.is_empty() => self.denied.extend(values::ranges(range)?),
            (_, false) => {
                return Err(
                    "only `deny all` can follow `allow`; write the other lines with deny first"
                        .into(),
                );
            }
        }
        Ok(())
    }

    /// The ranges of `allow`. Without `deny all`, they matter only for `satisfy any`.
    pub(crate) fn allowed(&self) -> Ranges {
        Some(self.allowed.clone()).filter(|list| !list.is_empty())
    }

    /// `allow` and `deny` of `clientIPs`.
    pub(crate) fn lists(&self) -> (Ranges, Ranges) {
        let denied = Some(self.denied.clone()).filter(|list| !list.is_empty());
        match self.allows_others {
            Some(false) if self.allowed.is_empty() => {
                (None, Some(vec!["0.0.0.0/0".into(), "::/0".into()]))
            }
            Some(false) => (Some(self.allowed.clone()), denied),
            _ => (None, denied),
        }
    }
}
