use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;

/// The empty key, and keys that are prefixes of others.
fn key() -> impl Strategy<Value = Vec<u8>> {
    prop::collection::vec(0..6_u8, 0..4)
}

/// Values that share a chunk, fill one, or exceed one.
fn value() -> impl Strategy<Value = Vec<u8>> {
    let len = prop_oneof![8 => 0..200_usize, 1 => 990..1010_usize, 1 => 2000..3000_usize];
    (any::<u8>(), len).prop_map(|(byte, len)| vec![byte; len])
}

fn pairs(tree: &BTreeMap<Vec<u8>, Vec<u8>>) -> impl Iterator<Item = (&[u8], &[u8])> {
    tree.iter().map(|(key, value)| (&key[..], &value[..]))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn the_set_behaves_as_a_map_and_a_change_leaves_its_clones(
        changes in prop::collection::vec((key(), prop::option::weighted(0.7, value()), key()), 1..150),
    ) {
        let (mut set, mut tree) = (EntrySet::default(), BTreeMap::new());
        for (key, value, asked) in changes {
            let clone = set.clone();
            set.set(&key, value.as_deref());
            prop_assert!(clone.iter().eq(pairs(&tree)));
            match value {
                Some(value) => tree.insert(key, value),
                None => tree.remove(&key),
            };
            prop_assert_eq!(set.len(), tree.len());
            prop_assert_eq!(set.value(&asked), tree.get(&asked).map(Vec::as_slice));
            let later = pairs(&tree).filter(|(key, _)| *key > &asked[..]);
            prop_assert!(set.iter_after(&asked).eq(later));
        }
        prop_assert!(set.iter().eq(pairs(&tree)));
        prop_assert_eq!(&set, &set.to_ops().iter().collect());
    }

    #[test]
    fn many_operations_have_the_effect_of_single_ones(
        mut changes in prop::collection::vec((key(), prop::option::weighted(0.95, value())), 1..60),
        is_sorted in prop::bool::weighted(0.8),
        at_once in 1..10_usize,
    ) {
        if is_sorted {
            changes.sort();
        }
        let ops: Vec<_> = changes.into_iter().map(|(key, value)| Op { key, value }).collect();
        let (mut together, mut single) = (EntrySet::default(), EntrySet::default());
        for ops in ops.chunks(at_once) {
            together.apply_all(ops);
            ops.iter().for_each(|op| single.apply(op));
            prop_assert_eq!((together.len(), together.hash()), (single.len(), single.hash()));
            prop_assert!(together.iter().eq(single.iter()));
        }
        for chunk in &together.chunks {
            let fits = chunk.byte_len() <= together.chunk_bytes_max;
            prop_assert!(fits || chunk.entries().count() == 1);
        }
    }
}

#[test]
fn small_entries_share_their_allocations_in_any_order() {
    let orders: [fn(u32) -> u32; 3] = [|n| n, |n| !n, |n| n.wrapping_mul(2_654_435_761)];
    for order in orders {
        let mut set = EntrySet::default();
        for number in 0..1000 {
            set.set(&order(number).to_be_bytes(), Some(&[0; 100]));
        }
        assert!(set.chunks.len() <= 250, "{}", set.chunks.len());
    }
}

#[test]
fn a_large_value_is_not_copied_for_its_neighbours() {
    let mut set = EntrySet::default();
    set.set(b"m", Some(&vec![1; 100_000]));
    let before = set.clone();
    for key in [b"a", b"z", b"l", b"n"] {
        set.set(key, Some(b"small"));
    }
    let address = |set: &EntrySet| set.value(b"m").map(<[u8]>::as_ptr);
    assert_eq!(address(&set), address(&before));
}
