//! Choice by weight.

/// Position of the item that a uniformly distributed number selects. `cumulative` is the sum of the weights up to and
/// including each item, `total` the last of these sums. `None` if all weights are 0.
#[inline]
pub fn pick(random: u64, total: u64, mut cumulative: impl Iterator<Item = u64>) -> Option<usize> {
    if total == 0 {
        return None;
    }
    // Multiply-shift instead of a remainder: cheap, and the bias is at most 2^-44 for the largest sum.
    let point = ((u128::from(random) * u128::from(total)) >> 64) as u64;
    cumulative.position(|sum| point < sum)
}
