//! Folders that scripts write: slowly, from scratch, or through links.

use std::io::Write;

use super::*;

/// The port of the Service in the next batch with an event. No batch may delete it.
async fn next_port(source: &mut DirSource) -> u16 {
    loop {
        match &next(source).await.events[..] {
            [] => {}
            [Event::Apply(operator_objects::spec::Object::Service(service))] => {
                return service.ports[0].port;
            }
            events => panic!("{events:?}"),
        }
    }
}

/// Runs the source with a paused clock, and fails if an object changes.
async fn assert_unchanged_for(source: &mut DirSource, time: Duration) {
    tokio::time::pause();
    let until = Instant::now() + time;
    while let Ok(batch) = tokio::time::timeout_at(until, source.next()).await {
        assert!(batch.events.is_empty(), "{batch:?}");
    }
    tokio::time::resume();
}

#[tokio::test]
async fn a_folder_that_is_removed_and_created_again_is_watched() {
    let above = tempfile::tempdir().unwrap();
    let root = above.path().join("m");
    fs::create_dir(&root).unwrap();
    fs::write(root.join("a.yaml"), SERVICE).unwrap();
    let (mut source, _data) = opened(&root);
    fs::remove_dir_all(&root).unwrap();
    assert_unchanged_for(&mut source, Duration::from_secs(5)).await;
    fs::create_dir(&root).unwrap();
    // As on a file system that uses the inode again.
    source.root_id = id(&root);
    for port in [81, 82] {
        fs::write(
            root.join("a.yaml"),
            SERVICE.replace("80", &port.to_string()),
        )
        .unwrap();
        assert_eq!(next_port(&mut source).await, port);
        drain(&mut source).await;
    }
}

#[tokio::test]
async fn the_objects_of_a_file_stay_while_a_slow_command_writes_it() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("a.yaml");
    fs::write(&path, SERVICE).unwrap();
    let (mut source, _data) = opened(root.path());
    let mut file = fs::File::create(&path).unwrap();
    wait_for_writing(&source, true);
    assert_unchanged_for(&mut source, Duration::from_secs(40)).await;
    file.write_all(b"apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: a}\n---\n")
        .unwrap();
    assert_unchanged_for(&mut source, Duration::from_secs(5)).await;
    file.write_all(SERVICE.replace("80", "81").as_bytes())
        .unwrap();
    drop(file);
    assert_eq!(next_port(&mut source).await, 81);
}

#[tokio::test]
async fn a_file_that_stays_open_is_read_after_a_pause() {
    let root = tempfile::tempdir().unwrap();
    let (mut source, _data) = opened(root.path());
    let mut file = fs::File::create(root.path().join("a.yaml")).unwrap();
    file.write_all(SERVICE.as_bytes()).unwrap();
    wait_for_writing(&source, true);
    assert_unchanged_for(&mut source, Duration::from_secs(2)).await;
    skip_an_hour().await;
    assert_eq!(next_port(&mut source).await, 80);
}

#[tokio::test]
async fn a_file_is_followed_through_links_that_lead_out_of_the_folder() {
    let (root, outside) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let target = outside.path().join("real.txt");
    fs::write(&target, SERVICE).unwrap();
    symlink(&target, root.path().join("a.yaml")).unwrap();
    // A folder of this size is scanned often only because of the link.
    for number in 0..300 {
        fs::write(root.path().join(format!("{number}.txt")), "").unwrap();
    }
    let (mut source, _data) = opened(root.path());
    source.scan_pause_min = RESCAN_WITHOUT_EVENTS;
    let mut file = fs::File::create(&target).unwrap();
    file.write_all(b"kind: Serv").unwrap();
    assert_unchanged_for(&mut source, Duration::from_secs(5)).await;
    assert_eq!(source.problems(), []);
    drop(file);
    fs::write(&target, SERVICE.replace("80", "81")).unwrap();
    assert_eq!(next_port(&mut source).await, 81);
}

#[tokio::test]
async fn a_change_that_keeps_the_size_and_the_modification_time_is_found() {
    let root = tempfile::tempdir().unwrap();
    let write = |text: &str| {
        let mut file = fs::File::create(root.path().join("a.yaml")).unwrap();
        file.write_all(text.as_bytes()).unwrap();
        file.set_modified(std::time::UNIX_EPOCH).unwrap();
    };
    write(SERVICE);
    let (mut source, _data) = opened(root.path());
    write(&SERVICE.replace("80", "81"));
    assert_eq!(next_port(&mut source).await, 81);
}
