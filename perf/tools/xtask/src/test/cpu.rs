//! The CPU time of the whole machine. That of this process would lack the clusters, whose processes are not its children.

use std::fs;

/// The unit of `/proc/stat` on all supported architectures.
const TICKS_PER_SECOND: u64 = 100;

/// Seconds of all processors together.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Cpu {
    pub(super) busy: u64,
    /// The part of `busy` in which processes with a low priority ran in user space.
    pub(super) background: u64,
}

impl Cpu {
    pub(super) fn since_boot() -> Self {
        Self::parse(&fs::read_to_string("/proc/stat").unwrap_or_default())
    }

    /// The time that was used after `self` was read.
    pub(super) fn elapsed(self) -> Self {
        let now = Self::since_boot();
        Self {
            busy: now.busy.saturating_sub(self.busy),
            background: now.background.saturating_sub(self.background),
        }
    }

    fn parse(stat: &str) -> Self {
        let words = stat.split_whitespace().skip(1);
        match Vec::from_iter(words.map_while(|word| word.parse::<u64>().ok()))[..] {
            [user, nice, system, _idle, _iowait, irq, softirq, ..] => Self {
                busy: (user + nice + system + irq + softirq) / TICKS_PER_SECOND,
                background: nice / TICKS_PER_SECOND,
            },
            _ => Self::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_waiting_and_stolen_time_do_not_count() {
        let cpu = Cpu::parse("cpu  100 200 400 9000 9000 800 1600 9000 0 0\ncpu0 1 2 3\n");
        assert_eq!((cpu.busy, cpu.background), (31, 2));
    }
}
