//! The three facts that a status has only in a message, because a condition has no field for them.
//!
//! Programs of other releases read them, so these forms are a part of the API. No other code may read a message.

use std::fmt;

use super::Reason;

/// The figures in `shardway.dev/Propagated`: `2/3 shards, revision 8, 14 ms`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Propagation {
    /// The shards that serve the revision.
    pub serving: usize,
    /// All shards of the Gateway.
    pub total: usize,
    /// The revision.
    pub revision: u64,
    /// The time until all served it.
    pub took_ms: Option<u64>,
}

impl Propagation {
    /// Reads the start of a message.
    pub fn read(message: &str) -> Option<Self> {
        let (shards, rest) = message.split_once(" shards, revision ")?;
        let (serving, total) = shards.split_once('/')?;
        let mut parts = rest.split([',', ';']);
        Some(Self {
            serving: serving.parse().ok()?,
            total: total.parse().ok()?,
            revision: parts.next()?.parse().ok()?,
            took_ms: parts.find_map(|part| part.trim().strip_suffix(" ms")?.parse().ok()),
        })
    }
}

impl fmt::Display for Propagation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}/{} shards, revision {}",
            self.serving, self.total, self.revision
        )?;
        self.took_ms.map_or(Ok(()), |ms| write!(f, ", {ms} ms"))
    }
}

const SHARED_NAME: &str = "; its name on the shared address is ";

/// Adds the name of a Gateway on a shared address to `Programmed`. In `addresses`, external-dns would misread it.
pub fn with_shared_name(message: &str, name: &str) -> String {
    format!("{message}{SHARED_NAME}{name}")
}

/// Reads what [`with_shared_name`] has added.
pub fn shared_name(message: &str) -> Option<&str> {
    Some(message.split_once(SHARED_NAME)?.1)
}

const WAITING: &str = " yet";

/// A message for `AddressNotAssigned` that is normal for a new Gateway. The API has the same reason for mistakes, such as a Service whose
/// name is taken.
pub fn waiting_for_address(state: &str, advice: Option<&str>) -> String {
    advice.map_or_else(
        || format!("{state}{WAITING}"),
        |advice| format!("{state}{WAITING}; {advice}"),
    )
}

/// Whether a condition has a message of [`waiting_for_address`].
pub fn is_waiting_for_address(reason: Reason, message: &str) -> bool {
    reason == Reason::AddressNotAssigned
        && message
            .split(';')
            .next()
            .is_some_and(|state| state.ends_with(WAITING))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forms_of_0_2_stay() {
        let figures = Propagation {
            serving: 2,
            total: 3,
            revision: 8,
            took_ms: Some(14),
        };
        assert_eq!(figures.to_string(), "2/3 shards, revision 8, 14 ms");
        assert_eq!(
            Propagation::read("2/3 shards, revision 8, 14 ms; a note"),
            Some(figures)
        );
        assert_eq!(
            with_shared_name("ok", "a.test"),
            "ok; its name on the shared address is a.test"
        );
        assert_eq!(
            shared_name(&with_shared_name("ok", "a.test")),
            Some("a.test")
        );
        assert_eq!(
            waiting_for_address("no address", Some("wait")),
            "no address yet; wait"
        );
        assert!(is_waiting_for_address(
            Reason::AddressNotAssigned,
            "no address yet; wait"
        ));
        assert!(!is_waiting_for_address(
            Reason::AddressNotAssigned,
            "the name is taken; not deleted yet"
        ));
    }
}
