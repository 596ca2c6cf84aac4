use proptest::prelude::*;

use super::*;

const WINDOW: Duration = Duration::from_secs(300);
/// Seconds until a new shard serves.
const START: usize = 6;

/// The size in each second, and the longest time in which more than 5% of the demand was refused.
fn simulate(demands: impl Iterator<Item = f64>) -> (Vec<u32>, usize) {
    let (mut autoscaler, mut sizes) = (Autoscaler::default(), vec![2; START]);
    let (mut overload, mut longest) = (0, 0);
    for (second, demand) in demands.enumerate() {
        // Noise of up to 10%.
        let demand = demand * (1.0 + 0.1 * (second as f64 * 12.9898).sin());
        let size = sizes[sizes.len() - 1];
        let serving = sizes[second].min(size);
        let sample = Sample {
            demand,
            used: demand.min(serving.into()),
            is_settled: serving == size,
        };
        overload = if sample.used < 0.95 * demand {
            overload + 1
        } else {
            0
        };
        longest = longest.max(overload);
        let now = Duration::from_secs(second as u64);
        sizes.push(autoscaler.next_size(now, size, sample, 0.6, WINDOW).max(2));
    }
    (sizes, longest)
}

#[test]
fn it_follows_load_curves() {
    type Curve = fn(f64) -> f64;
    // Name, demand by second, longest overload, most changes, size after two hours.
    let curves: [(&str, Curve, usize, usize, u32); 6] = [
        ("steady", |_| 1.6, 0, 1, 3),
        ("step", |t| if t < 60.0 { 1.0 } else { 5.0 }, 8, 3, 9),
        ("ramp", |t| 1.0 + 9.0 * (t / 600.0).min(1.0), 0, 8, 17),
        (
            "diurnal",
            |t| 1.0 + 9.0 * (t / 7200.0 * std::f64::consts::PI).sin().powi(2),
            0,
            24,
            2,
        ),
        (
            "spike",
            |t| if (60.0..70.0).contains(&t) { 5.0 } else { 1.0 },
            8,
            8,
            2,
        ),
        (
            "square",
            |t| if t % 120.0 < 60.0 { 1.0 } else { 5.0 },
            8,
            3,
            9,
        ),
    ];
    for (name, curve, overload_max, changes_max, last) in curves {
        let (mut sizes, overload) = simulate((0..7200).map(f64::from).map(curve));
        sizes.dedup();
        assert!(overload <= overload_max, "{name}: {overload} s");
        assert!(sizes.len() <= changes_max + 1, "{name}: {sizes:?}");
        // The size for the target, or a smaller one that stays below the trigger.
        assert!(
            (last * 3 / 4..=last + 1).contains(&sizes[sizes.len() - 1]),
            "{name}: {sizes:?}"
        );
    }
}

/// Replays the output of `cargo xtask bench curves`. The first seconds of a curve are the capacity of one shard.
#[test]
fn it_follows_recorded_curves() {
    for line in include_str!("../../testdata/curves.txt").lines() {
        let cpu: Vec<f64> = line
            .split(' ')
            .filter_map(|word| word.parse().ok())
            .collect();
        let unit = cpu[..10].iter().sum::<f64>() / 10.0;
        let recorded = cpu.iter().map(|cpu| cpu / unit);
        let (mut sizes, overload) = simulate(recorded.chain(std::iter::repeat_n(0.5, 400)));
        sizes.dedup();
        let turns = sizes
            .windows(3)
            .filter(|three| (three[0] < three[1]) != (three[1] < three[2]))
            .count();
        assert!(
            overload <= 15 && turns == 1 && sizes.ends_with(&[2]),
            "{line:.10}: {overload} s, {sizes:?}"
        );
    }
}

#[test]
fn a_jump_of_the_clock_does_not_end_the_window() {
    let mut autoscaler = Autoscaler::default();
    let idle = Sample {
        demand: 0.0,
        used: 0.0,
        is_settled: true,
    };
    let mut at = |second| autoscaler.next_size(Duration::from_secs(second), 8, idle, 0.6, WINDOW);
    assert!(
        (1000..1010)
            .chain(9000..9010)
            .chain(0..300)
            .all(|second| at(second) == 8)
    );
    assert_eq!(at(300), 4);
}

proptest! {
    #[test]
    fn it_never_shrinks_within_the_window_after_it_has_grown(levels in prop::collection::vec((0.0..40.0, 1..400_usize), 1..20)) {
        let (sizes, _) = simulate(levels.into_iter().flat_map(|(demand, seconds)| std::iter::repeat_n(demand, seconds)));
        let mut grown_at = 0;
        for (second, pair) in sizes.windows(2).enumerate() {
            if pair[1] > pair[0] {
                grown_at = second;
            }
            prop_assert!(pair[1] >= pair[0] || second >= grown_at + 300);
        }
    }

    #[test]
    fn noise_never_makes_it_grow_again(before in 0.0..40.0, after in 0.0..40.0) {
        let (sizes, _) = simulate((0..2000).map(|second| if second < 100 { before } else { after }));
        let mut later = sizes.windows(2).skip_while(|pair| pair[1] >= pair[0]);
        prop_assert!(later.all(|pair| pair[1] <= pair[0]));
    }
}
