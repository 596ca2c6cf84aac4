//! The memory that the next request of a tenant will probably read, so that the CPU can load all of it at once.
//!
//! A request follows about 30 pointers in a row, from its connection to its endpoint. If its tenant was quiet for a while, each step misses
//! the CPU's caches, and the next one cannot begin earlier. With all addresses at hand, the CPU loads them side by side.
//!
//! **Invariant:** an address is only a hint, and is never read. So an outdated or incomplete footprint costs time, and changes no result.

use crate::condition::PathCondition;
use crate::host_map::HostMap;
use crate::path::PathTable;
use crate::rule::Rule;
use crate::table::SubTable;

/// The size of a cache line on most CPUs.
const LINE_BYTES: usize = 64;
/// Lines of one value. A request reads little of a longer one.
const LINES_MAX: usize = 12;
const _: () = assert!(LINES_MAX < LINE_BYTES);
/// A request adds fewer values. Further ones are ignored.
const VALUES_MAX: usize = 44;

/// The addresses of some values.
#[derive(Debug, Clone)]
pub struct Footprint {
    /// For each value: the address of its first line, with its number of lines in the lowest six bits.
    values: [usize; VALUES_MAX],
    len: usize,
}

impl Default for Footprint {
    fn default() -> Self {
        Self {
            values: [0; VALUES_MAX],
            len: 0,
        }
    }
}

impl Footprint {
    /// Adds the bytes of a value, without those that it points to.
    #[inline]
    pub fn add<T: ?Sized>(&mut self, value: &T) {
        self.add_range(std::ptr::from_ref(value).addr(), size_of_val(value));
    }

    /// Not inline, because its callers are rarely in the CPU's cache for instructions either.
    #[inline(never)]
    fn add_range(&mut self, address: usize, bytes: usize) {
        if let Some(free) = self.values.get_mut(self.len).filter(|_| bytes > 0) {
            let offset = address % LINE_BYTES;
            *free = address - offset + (offset + bytes).div_ceil(LINE_BYTES).min(LINES_MAX);
            self.len += 1;
        }
    }

    /// Starts to load all values into the CPU's caches, and does not wait for them.
    pub fn prefetch(&self) {
        self.lines().for_each(prefetch_line);
    }

    fn lines(&self) -> impl Iterator<Item = usize> {
        self.values[..self.len].iter().flat_map(|value| {
            let count = value % LINE_BYTES;
            (0..count).map(move |line| value - count + line * LINE_BYTES)
        })
    }
}

impl<B> SubTable<B> {
    /// Adds what [`SubTable::route`] reads for a host, up to the choice of a rule.
    pub fn add_to_footprint(&self, port: u16, host: &str, footprint: &mut Footprint) {
        let inner = &*self.0;
        footprint.add(self);
        footprint.add(inner);
        if let Some(listeners) = inner.ports.get(&port) {
            footprint.add(listeners);
            footprint.add(&**listeners);
            if let Some(listener) = add_host(listeners, host, footprint) {
                footprint.add(&listener.key);
                footprint.add(listener.key.name.as_str());
            }
        }
        if let Some(paths) = add_host(&inner.routes, host, footprint) {
            footprint.add(&**paths);
            footprint.add(paths.0.as_slice());
            match paths.0.first().map(|layer| &layer.http) {
                Some(PathTable::Few(candidates)) => footprint.add(&**candidates),
                Some(PathTable::Many(many)) => footprint.add(&**many),
                None => {}
            }
        }
    }
}

fn add_host<'m, V>(map: &'m HostMap<V>, host: &str, footprint: &mut Footprint) -> Option<&'m V> {
    let Some((name, value)) = map.exact.entry(host) else {
        return map.get(host).inspect(|value| footprint.add(*value));
    };
    footprint.add(value);
    footprint.add(&**name);
    Some(value)
}

impl<B> Rule<B> {
    /// Adds what a request for this rule reads, up to the choice of a backend. The other rules of its table are usually on the same pages
    /// of memory, so they profit too.
    pub fn add_to_footprint(&self, footprint: &mut Footprint) {
        footprint.add(self);
        footprint.add(&*self.matches);
        if let Some(PathCondition::Exact(path) | PathCondition::Prefix(path)) =
            self.matches.first().map(|first| &first.path)
        {
            footprint.add(&**path);
        }
        footprint.add(&*self.attachments);
        if let Some(attachment) = self.attachments.first() {
            footprint.add(attachment.listeners.as_slice());
            for listener in attachment.listeners.iter().take(2) {
                footprint.add(listener.name.as_str());
            }
        }
        footprint.add(&*self.backends);
        footprint.add(&*self.counters);
    }

    /// Starts to load the parts that a request reads one after the other. A footprint covers one rule, and the next request often
    /// matches another. The caller reads the first line of the matches at once.
    #[inline]
    pub(crate) fn prefetch_parts(&self) {
        prefetch_line(self.matches.as_ptr().addr() + LINE_BYTES);
        prefetch_line(self.backends.as_ptr().addr());
        prefetch_line(std::sync::Arc::as_ptr(&self.counters).addr());
    }
}

/// Starts to load the bytes of one value, as a [`Footprint`] does.
#[inline]
pub fn prefetch<T>(value: *const T) {
    let address = value.addr();
    let lines = 0..size_of::<T>().div_ceil(LINE_BYTES).min(LINES_MAX);
    lines.for_each(|line| prefetch_line(address + line * LINE_BYTES));
}

#[inline]
#[allow(unsafe_code)] // the safe function of the standard library is not stable
fn prefetch_line(address: usize) {
    // SAFETY: a prefetch has no effect that a program can observe, and never faults, whatever the address is. Each x86-64 CPU has SSE.
    #[cfg(target_arch = "x86_64")]
    unsafe {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        _mm_prefetch::<_MM_HINT_T0>(std::ptr::without_provenance(address));
    }
    // SAFETY: as above.
    #[cfg(target_arch = "aarch64")]
    unsafe {
        std::arch::asm!("prfm pldl1keep, [{}]", in(reg) address, options(nostack, readonly, preserves_flags));
    }
    let _ = address; // other CPUs get no hint
}

#[cfg(test)]
mod tests {
    use super::*;

    #[repr(align(64))]
    struct Aligned([u8; 2048]);

    #[test]
    fn it_has_each_line_of_a_value_within_its_limits() {
        let memory = Aligned([0; 2048]);
        let start = memory.0.as_ptr().addr();
        let lines = |footprint: &Footprint| {
            Vec::from_iter(footprint.lines().map(|line| (line - start) / LINE_BYTES))
        };
        let mut footprint = Footprint::default();
        footprint.add(&memory.0[63..65]);
        footprint.add(&memory.0[256..256]);
        footprint.add(&memory.0[320..384]);
        assert_eq!(lines(&footprint), [0, 1, 5]);
        for _ in 0..100 {
            footprint.add(&memory);
        }
        assert_eq!(lines(&footprint).len(), 3 + (VALUES_MAX - 2) * LINES_MAX);
        footprint.prefetch();
    }
}
