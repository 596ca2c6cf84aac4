//! Divides the requests of a shard among the zones, so that all endpoints get the same load. [pure]

use std::collections::BTreeMap;

/// Smaller parts of all requests are errors of rounding.
const NEGLIGIBLE: f64 = 1e-9;

/// Endpoints with the same hints.
#[derive(Debug, Clone, Copy)]
pub(super) struct Group<'a> {
    /// The zones that prefer them, without duplicates.
    pub(super) zones: &'a [String],
    /// Their number, at least 1.
    pub(super) endpoints: usize,
}

/// Returns the part of its requests that a shard in `zone` sends to each group. The parts add up to
/// 1. `None` if `shards` does not count that zone: the other shards then make no room for this one.
///
/// `shards` has the number of shards in each zone, which are taken to get equal traffic. Each group
/// offers its even part of all requests to the zones that prefer it. A zone takes what it needs of
/// these offers, and sends the rest to the groups that have room left, in proportion to that room.
///
/// Cost: O(hints of all groups × log zones).
pub(super) fn zone_shares(
    zone: &str,
    shards: &BTreeMap<String, u32>,
    groups: &[Group<'_>],
) -> Option<Vec<f64>> {
    let all_shards: f64 = shards.values().copied().map(f64::from).sum();
    let demand = |zone: &str| {
        let count = shards.get(zone).filter(|count| **count > 0)?;
        Some(f64::from(*count) / all_shards)
    };
    let own_demand = demand(zone)?;
    let all_endpoints: usize = groups.iter().map(|group| group.endpoints).sum();
    let offers: Vec<Offer<'_>> = groups
        .iter()
        .map(|group| {
            let zones = group.zones.iter().map(String::as_str);
            Offer {
                capacity: group.endpoints as f64 / all_endpoints as f64,
                zones: zones.filter(|zone| demand(zone).is_some()).collect(),
            }
        })
        .collect();
    let mut offered: BTreeMap<&str, f64> = BTreeMap::new();
    for offer in &offers {
        for zone in &offer.zones {
            *offered.entry(zone).or_default() += offer.for_each_zone();
        }
    }
    // What a zone takes of an offer that is made to it.
    let taken = |offer: &Offer<'_>, zone: &str| {
        let part = demand(zone).unwrap_or(0.0) / offered[zone];
        offer.for_each_zone() * part.min(1.0)
    };
    let room: Vec<f64> = offers
        .iter()
        .map(|offer| {
            let used: f64 = offer.zones.iter().map(|zone| taken(offer, zone)).sum();
            Some(offer.capacity - used)
                .filter(|room| *room > NEGLIGIBLE)
                .unwrap_or(0.0)
        })
        .collect();
    let all_room: f64 = room.iter().sum();
    let excess = own_demand - offered.get(zone).copied().unwrap_or(0.0);
    let shares = offers.iter().zip(room).map(|(offer, room)| {
        let mut sent = 0.0;
        if offer.zones.contains(&zone) {
            sent += taken(offer, zone);
        }
        if excess > NEGLIGIBLE && room > 0.0 {
            sent += excess * room / all_room;
        }
        sent / own_demand
    });
    Some(shares.collect())
}

/// What a group can take, as a part of all requests.
struct Offer<'a> {
    capacity: f64,
    /// The zones that prefer the group and have shards.
    zones: Vec<&'a str>,
}

impl Offer<'_> {
    fn for_each_zone(&self) -> f64 {
        self.capacity / self.zones.len() as f64
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    /// Each letter of `shards` is a shard in that zone. Each group has its zones and its size.
    fn shares(zone: char, shards: &str, groups: &[(String, usize)]) -> Option<Vec<f64>> {
        let mut counts = BTreeMap::new();
        for zone in shards.chars() {
            *counts.entry(zone.to_string()).or_default() += 1;
        }
        let hints: Vec<Vec<String>> = groups
            .iter()
            .map(|(zones, _)| zones.chars().map(String::from).collect())
            .collect();
        let groups: Vec<Group<'_>> = hints
            .iter()
            .zip(groups)
            .map(|(zones, (_, endpoints))| Group {
                zones,
                endpoints: *endpoints,
            })
            .collect();
        zone_shares(&zone.to_string(), &counts, &groups)
    }

    #[test]
    fn a_zone_keeps_what_its_endpoints_can_take_and_the_rest_goes_where_there_is_room() {
        for (zone, shards, pods, percent) in [
            ('a', "abc", [1, 1, 1], Some([100, 0, 0])),
            ('a', "ab", [1, 1, 1], Some([67, 0, 33])),
            ('a', "aa", [1, 1, 1], Some([33, 33, 33])),
            ('a', "aab", [1, 1, 1], Some([50, 0, 50])),
            ('a', "abc", [1, 4, 5], Some([30, 20, 50])),
            ('c', "abc", [1, 4, 5], Some([0, 0, 100])),
            ('d', "ad", [1, 1, 2], Some([0, 33, 67])),
            ('c', "ab", [1, 1, 1], None),
            ('a', "", [1, 1, 1], None),
        ] {
            let groups: Vec<_> = "abc".chars().map(String::from).zip(pods).collect();
            let found = shares(zone, shards, &groups).map(|shares| {
                let percent = shares.iter().map(|share| (share * 100.0).round() as u32);
                percent.collect::<Vec<_>>()
            });
            assert_eq!(found, percent.map(Vec::from), "{zone} {shards} {pods:?}");
        }
    }

    #[test]
    fn in_any_layout_all_endpoints_get_the_same_load_and_no_request_leaves_without_need() {
        const ZONES: [char; 5] = ['a', 'b', 'c', 'd', 'e'];
        for seed in 0..2000_u64 {
            let mut state = seed;
            let mut below = |bound: usize| {
                state = state.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1);
                (state >> 33) as usize % bound
            };
            let shards: String = (0..=below(8)).map(|_| ZONES[below(5)]).collect();
            let has_single_hints = seed % 2 == 0;
            let groups: Vec<(String, usize)> = (0..=below(6))
                .map(|_| {
                    let first = ZONES[below(5)];
                    let zones = ZONES
                        .into_iter()
                        .filter(|zone| *zone == first || !has_single_hints && below(3) == 0);
                    (zones.collect(), 1 + below(20))
                })
                .collect();
            let endpoints = groups.iter().map(|(_, size)| size).sum::<usize>() as f64;
            let mut loads = vec![0.0; groups.len()];
            for zone in shards.chars() {
                let shares = shares(zone, &shards, &groups).unwrap();
                assert!(shares.iter().all(|share| *share >= 0.0), "seed {seed}");
                assert!((shares.iter().sum::<f64>() - 1.0).abs() < 1e-6, "{seed}");
                let (mut kept, mut capacity) = (0.0, 0.0);
                for (at, (zones, size)) in groups.iter().enumerate() {
                    loads[at] += shares[at] / shards.len() as f64 / *size as f64;
                    if zones.contains(zone) {
                        kept += shares[at];
                        capacity += *size as f64 / endpoints;
                    }
                }
                if has_single_hints {
                    let demand = shards.matches(zone).count() as f64 / shards.len() as f64;
                    let most = f64::min(capacity / demand, 1.0);
                    assert!((kept - most).abs() < 1e-6, "seed {seed}: {kept} of {most}");
                }
            }
            for load in loads {
                assert!((load * endpoints - 1.0).abs() < 1e-6, "seed {seed}: {load}");
            }
        }
    }
}
