//! Both promises of a release: its stored data opens whole, and its public names work. `perf/tests/e2e/released/README.md` describes the files.

mod installation;
mod names;
mod observed;
mod pins;
mod record;

use std::fs;

use api_snapshot::Level;
use perf_e2e::{bin, wait_for};

use self::installation::{Installation, Release, Shape, curl};
use self::observed::{assert_served, assert_whole};

/// Opens the data, and changes a route afterwards. In a group, the first leader is killed.
fn the_data_opens_whole(release: Release, shape: Shape) {
    if let Some(checkout) = release.checkout_to_record() {
        record::data(release, shape, &checkout);
    }
    let recorded = release.recorded(shape);
    let mut installation = Installation::unpack(release, shape, bin());
    installation.start_shards();
    if release.has_usable_copies {
        assert_served(&installation, &recorded);
    }
    installation.start_operators();
    assert_whole(&installation, &recorded);

    let leader = installation.leader();
    installation.restart_operator(leader);
    assert_whole(&installation, &recorded);
    installation.write("late.yaml", &record::late_gateway("changed.test"));
    installation.wait_for_late_gateway("changed.test");
    if release.has_level_3() {
        pins::assert_in_effect(&installation);
    }
}

/// Only the stored entries can serve these objects, so this shows that they were read and not translated again.
fn objects_that_cannot_be_read_stay_served(release: Release) {
    let mut installation = Installation::unpack(release, Shape::Single, bin());
    add_typos(&installation);
    fs::remove_dir_all(installation.path("shards")).unwrap();
    installation.start_operators();
    wait_for_rejections(&installation);
    installation.start_shards();
    assert_whole(&installation, &release.recorded(Shape::Single));
}

fn add_typos(installation: &Installation) {
    let mut files = vec!["team-a.yaml", "team-b.yaml"];
    if installation.release.has_level_3() {
        files.extend(["policies.yaml", "ingresses.yaml"]);
    }
    if installation.release.has_level_4() {
        files.push("level-4.yaml");
    }
    for file in files {
        let text = fs::read_to_string(installation.path("manifests").join(file)).unwrap();
        let text = text.replace("\nspec:\n", "\nspec:\n  typo: 1\n");
        installation.write(file, &text);
    }
}

fn wait_for_rejections(installation: &Installation) {
    let expected = match installation.release.level {
        Level(..3) => 4,
        Level(3) => 40,
        Level(4..) => 80,
    };
    wait_for("rejected objects", || {
        let info = installation.leader_json("/api/v1/info")?;
        (info["reconciled"] == true && info["rejected"].as_u64()? >= expected).then_some(())
    });
}

/// Only the backup has the addresses, the history, the pins, and valid versions of the policies and Ingresses.
#[test]
fn each_backup_replaces_a_lost_state() {
    for release in RELEASES.iter().filter(|release| release.has_level_3()) {
        let recorded = release.recorded(Shape::Single);
        let mut installation = Installation::unpack(*release, Shape::Single, bin());
        for folder in ["operator-0/raft", "shards"] {
            fs::remove_dir_all(installation.path(folder)).unwrap();
        }
        add_typos(&installation);
        installation.awaits_restore = true;
        installation.start_operators();
        installation.shardway("restore state.backup").unwrap();
        wait_for_rejections(&installation);
        installation.start_shards();
        assert_whole(&installation, &recorded);
        pins::assert_held_after_edit(&installation);
    }
}

/// Users learn from the version which data a program reads.
#[test]
fn a_new_format_level_has_a_new_version() {
    let version = env!("CARGO_PKG_VERSION");
    for release in RELEASES.iter().filter(|of| of.version == Some(version)) {
        assert_eq!(
            Level::MAX,
            release.level,
            "{version} is released with another format level; raise the version of the workspace and the chart"
        );
    }
}

#[test]
fn deprecated_metrics_count_each_request_once_by_its_class() {
    let release = commit_13d6f88::RELEASE;
    let mut installation = Installation::unpack(release, Shape::Group, bin());
    installation.start_operators();
    installation.start_shards();
    // Each request goes to the public address, which either shard can have, and once to each shard.
    assert_served(&installation, &release.recorded(Shape::Group));
    let sum = |shard, texts: &[&str]| -> u64 {
        let page = curl(&[&format!(
            "http://{}/metrics",
            installation.shard_admin(shard)
        )])
        .unwrap();
        let lines = page
            .lines()
            .filter(|line| texts.iter().all(|text| line.contains(text)));
        lines
            .map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap())
            .sum()
    };
    let (requests, web) = ("shardway_proxy_requests_total{", "team-a/web");
    wait_for("the counts of both shards", || {
        let of_class = |class| sum(1, &[requests, web, class]);
        let classes = ["2xx", "3xx", "4xx"].map(of_class);
        let timed = sum(1, &["shardway_proxy_request_duration_seconds_count{", web]);
        let total = sum(0, &[requests, web]) + sum(1, &[requests, web]);
        (!classes.contains(&0) && classes.iter().sum::<u64>() == timed && total == 4 * 3)
            .then_some(())
    });
    assert_eq!(
        sum(0, &[requests, "class="]) + sum(1, &[requests, "route="]),
        0
    );
    assert!(sum(0, &["shardway_proxy_table_apply_duration_seconds_count"]) >= 3);
}

macro_rules! releases {
    ($($module:ident: $release:expr;)*) => {
        const RELEASES: &[Release] = &[$($module::RELEASE),*];
    $(
        mod $module {
            use super::*;

            pub(super) const RELEASE: Release = $release;

            #[test]
            fn the_data_of_one_operator_opens_whole() {
                the_data_opens_whole(RELEASE, Shape::Single);
            }

            #[test]
            fn the_data_of_a_group_opens_whole() {
                the_data_opens_whole(RELEASE, Shape::Group);
            }

            #[test]
            fn stored_entries_serve_objects_that_cannot_be_read() {
                objects_that_cannot_be_read_stay_served(RELEASE);
            }

            #[test]
            fn the_names_work() {
                names::assert_none_is_gone(RELEASE);
            }
        }
    )*};
}

releases! {
    // Its copies have private keys in clear text, so later shards delete them.
    commit_13d6f88: Release { commit: "13d6f88", version: None, level: Level(0), range: 200, has_usable_copies: false };
    commit_fc0b116: Release { commit: "fc0b116", version: Some("0.1.0"), level: Level(1), range: 201, has_usable_copies: true };
    commit_15776225: Release { commit: "15776225", version: Some("0.2.0"), level: Level(3), range: 202, has_usable_copies: true };
    commit_e8f7a786: Release { commit: "e8f7a786", version: Some("0.2.1"), level: Level(4), range: 203, has_usable_copies: true };
}
