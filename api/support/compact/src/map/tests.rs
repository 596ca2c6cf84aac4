use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;

const KEYS: u16 = 400;

/// A run of keys fills or empties whole chunks.
#[derive(Debug, Clone)]
enum Step {
    Insert(Vec<u16>),
    Count(Vec<u16>),
    Remove(Vec<u16>),
    RemoveMultiplesOf(u16),
}

fn step() -> impl Strategy<Value = Step> {
    let run = (0..KEYS, 0..150_u16).prop_map(|(first, count)| first..first + count);
    let keys = prop_oneof![
        run.clone().prop_map(Iterator::collect),
        run.prop_map(|keys| keys.rev().collect()),
        prop::collection::vec(0..KEYS, 0..80),
    ];
    prop_oneof![
        keys.clone().prop_map(Step::Insert),
        keys.clone().prop_map(Step::Count),
        keys.prop_map(Step::Remove),
        (1..5_u16).prop_map(Step::RemoveMultiplesOf),
    ]
}

fn bound(key: u16, kind: u8) -> Bound<u16> {
    [Bound::Included(key), Bound::Excluded(key), Bound::Unbounded][usize::from(kind)]
}

/// The entries for which the map has memory.
fn room(map: &SortedMap<u32, u32>) -> usize {
    map.chunks.iter().map(Vec::capacity).sum()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn the_map_behaves_as_a_tree(
        steps in prop::collection::vec(step(), 1..12),
        ranges in prop::collection::vec((0..KEYS, 0..3_u8, 0..KEYS, 0..3_u8), 8),
    ) {
        let (mut map, mut tree) = (SortedMap::new(), BTreeMap::new());
        for (number, step) in steps.into_iter().enumerate() {
            match step {
                Step::Insert(keys) => for key in keys {
                    prop_assert_eq!(map.insert(key, number), tree.insert(key, number));
                },
                Step::Count(keys) => for key in keys {
                    *map.entry(key).or_default() += 1;
                    *tree.entry(key).or_default() += 1;
                },
                Step::Remove(keys) => for key in keys {
                    prop_assert_eq!(map.remove(&key), tree.remove(&key));
                },
                Step::RemoveMultiplesOf(factor) => {
                    map.retain(|key, _| key % factor != 0);
                    tree.retain(|key, _| key % factor != 0);
                }
            }
            prop_assert_eq!(map.iter().len(), tree.len());
            prop_assert!(map.iter().eq(&tree) && map.iter().rev().eq(tree.iter().rev()));
            prop_assert!((0..KEYS).all(|key| map.get(&key) == tree.get(&key)));
            prop_assert_eq!(&map, &tree.clone().into_iter().collect());
            for (start, start_kind, end, end_kind) in ranges.iter().copied() {
                let range = (bound(start, start_kind), bound(end, end_kind));
                let expected = tree.iter().filter(|(key, _)| range.contains(*key));
                prop_assert!(map.range(range).eq(expected.clone()), "{:?}", range);
                prop_assert!(map.range(range).rev().eq(expected.rev()), "{:?}", range);
            }
        }
    }
}

#[test]
fn the_memory_follows_the_contents_in_any_order() {
    let orders: [fn(u32) -> u32; 3] = [|n| n, |n| !n, |n| n.wrapping_mul(2_654_435_761)];
    for order in orders {
        for count in [1, 10, 5000] {
            let mut map: SortedMap<_, _> = (0..count).map(|n| (order(n), n)).collect();
            assert!(room(&map) <= map.len() * 9 / 8, "{} {count}", room(&map));
            map.retain(|_, n| *n % 10 != 0);
            for n in 0..count {
                map.remove(&order(n));
                assert!(room(&map) <= 2 * map.len());
            }
            assert_eq!(map.chunks.capacity(), 0);
        }
    }
}
