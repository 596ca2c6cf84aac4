//! Durations, sizes and rates in the summaries of settings. Nothing stored or hashed uses them.

use std::fmt;

const DURATIONS: [(u64, &str); 3] = [(3_600_000, "h"), (60_000, "min"), (1000, "s")];
const SIZES: [(u64, &str); 6] = [
    (1 << 30, "GiB"),
    (1_000_000_000, "GB"),
    (1 << 20, "MiB"),
    (1_000_000, "MB"),
    (1 << 10, "KiB"),
    (1000, "kB"),
];

/// The units of a summary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Units {
    /// Milliseconds and bytes, which scripts read in the JSON.
    Base,
    /// As users write them: the largest unit that needs no rounding.
    Written,
}

impl Units {
    /// Returns [`Units::Written`] for the format `{:#}`.
    pub fn of(formatter: &fmt::Formatter<'_>) -> Self {
        if formatter.alternate() {
            Self::Written
        } else {
            Self::Base
        }
    }

    /// Formats a value whose `Display` uses [`Units::of`].
    pub fn display(self, value: impl fmt::Display) -> String {
        match self {
            Self::Base => value.to_string(),
            Self::Written => format!("{value:#}"),
        }
    }

    /// Returns a summary in base units, and the one in written units if it differs.
    pub fn both(summary: impl Fn(Self) -> String) -> (String, Option<String>) {
        let (base, written) = (summary(Self::Base), summary(Self::Written));
        let written = (written != base).then_some(written);
        (base, written)
    }

    /// `30 s`, or `30000 ms`.
    pub fn duration(self, ms: impl Into<u64>) -> String {
        self.quantity(ms.into(), &DURATIONS, "ms")
    }

    /// `1 MiB`, or `1048576 bytes`.
    pub fn size(self, bytes: impl Into<u64>) -> String {
        self.quantity(bytes.into(), &SIZES, "bytes")
    }

    /// `100/s` and `5 per 10 min`, or `100 in 1 s` and `5 in 600 s`.
    pub fn rate(self, count: impl fmt::Display, interval_ms: impl Into<u64>) -> String {
        let interval_ms = interval_ms.into();
        let unit = DURATIONS.iter().find(|(ms, _)| *ms == interval_ms);
        match (self, unit) {
            (Self::Base, _) => format!("{count} in {} s", interval_ms as f64 / 1000.0),
            (Self::Written, Some((_, unit))) => format!("{count}/{unit}"),
            (Self::Written, None) => format!("{count} per {}", self.duration(interval_ms)),
        }
    }

    fn quantity(self, amount: u64, larger: &[(u64, &str)], base: &str) -> String {
        let exact = larger
            .iter()
            .find(|(factor, _)| amount > 0 && amount.is_multiple_of(*factor));
        match (self, exact) {
            (Self::Written, Some((factor, unit))) => format!("{} {unit}", amount / factor),
            (Self::Written, None) | (Self::Base, _) => format!("{amount} {base}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn written_units_never_round_and_base_units_stay() {
        let durations = [0_u32, 500, 1500, 30_000, 90_000, 120_000, 3_600_000];
        assert_eq!(
            durations.map(|ms| Units::Written.duration(ms)).join(", "),
            "0 ms, 500 ms, 1500 ms, 30 s, 90 s, 2 min, 1 h"
        );
        let sizes = [0_u64, 1025, 4096, 1 << 20, 1536 << 10, 8_000_000, 1 << 30];
        assert_eq!(
            sizes.map(|bytes| Units::Written.size(bytes)).join(", "),
            "0 bytes, 1025 bytes, 4 KiB, 1 MiB, 1536 KiB, 8 MB, 1 GiB"
        );
        let all = |units: Units| {
            let rates = [1000_u32, 600_000].map(|ms| units.rate(5, ms)).join(", ");
            let (duration, size) = (units.duration(30_000_u32), units.size(1024_u32));
            format!("{duration}, {size}, {rates}")
        };
        let (base, written) = Units::both(all);
        assert_eq!(base, "30000 ms, 1024 bytes, 5 in 1 s, 5 in 600 s");
        assert_eq!(written.as_deref(), Some("30 s, 1 KiB, 5/s, 5 per 10 min"));
        assert_eq!(Units::both(|units| units.duration(5_u32)).1, None);
    }
}
