//! Divides the budget of a tenant among its shards, by their demand.

/// A shard has at least an equal share divided by this number, so that its first clients are served until the next division.
const FLOOR_DIVISOR: f64 = 8.0;
/// Shares change only if a shard needs this part of its share and would gain [`GAIN_MIN`]. Each change is a Raft entry.
const NEARLY_USED: f64 = 0.7;
const GAIN_MIN: f64 = 1.05;

/// The next shares of a tenant's shards. All numbers are thousandths of the budget. `current` is `None` for a new set of shards.
///
/// Each shard gets its demand and an equal part of the rest. If the demand exceeds the budget, the shares are proportional to it. Because of the
/// minimum for each shard, their sum can exceed the budget by up to an eighth.
pub fn budget_shares(current: Option<&[u16]>, demands: &[u32]) -> Vec<u16> {
    let equal = 1000.0 / demands.len() as f64;
    let demands: Vec<f64> = demands.iter().copied().map(f64::from).collect();
    if demands.iter().all(|demand| *demand <= equal / 2.0) {
        return vec![(equal as u16).max(1); demands.len()];
    }
    let total: f64 = demands.iter().sum();
    let shares = demands.iter().map(|demand| match total > 1000.0 {
        true => 1000.0 * demand / total,
        false => demand + (1000.0 - total) / demands.len() as f64,
    });
    let shares: Vec<u16> = shares
        .map(|share| share.max(equal / FLOOR_DIVISOR).max(1.0) as u16)
        .collect();
    let is_sufficient = |current: &&[u16]| {
        let mut all = current
            .iter()
            .copied()
            .map(f64::from)
            .zip(&shares)
            .zip(&demands);
        all.all(|((current, next), demand)| {
            *demand < NEARLY_USED * current || f64::from(*next) < GAIN_MIN * current
        })
    };
    current
        .filter(is_sufficient)
        .map_or_else(|| shares.clone(), <[u16]>::to_vec)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn shares_cover_the_demand_and_stay_near_the_budget(pairs in prop::collection::vec((0..3000_u32, 0..600_u32), 1..9)) {
            let (before, demands): (Vec<u32>, Vec<u32>) = pairs.into_iter().unzip();
            let shares = budget_shares(Some(&budget_shares(None, &before)), &demands);
            prop_assert!(shares.iter().sum::<u16>() <= 1125);
            if demands.iter().sum::<u32>() <= 1000 {
                for (share, demand) in shares.iter().zip(&demands) {
                    prop_assert!(GAIN_MIN * f64::from(*share) >= f64::from(*demand));
                }
            }
            prop_assert_eq!(&budget_shares(Some(&shares), &demands), &shares);
        }
    }
}
