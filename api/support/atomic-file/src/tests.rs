#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::os::unix::fs::{PermissionsExt, symlink};

use super::*;

/// A folder with one file, which contains `old` and has mode 0640.
struct Folder {
    root: tempfile::TempDir,
    file: PathBuf,
    temporary: PathBuf,
}

impl Folder {
    fn new() -> Self {
        let root = tempfile::tempdir().unwrap();
        let [file, temporary] = ["a.key", "a.key.new"].map(|name| root.path().join(name));
        fs::write(&file, "old").unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
        Self {
            root,
            file,
            temporary,
        }
    }

    fn options(&self, access: Access) -> Options {
        Options {
            temporary: Temporary::RemoveIfPresent(self.temporary.clone()),
            access,
            durability: Durability::FileAndFolderSynced,
        }
    }

    fn entries(&self) -> usize {
        fs::read_dir(self.root.path()).unwrap().count()
    }
}

fn text(path: &Path) -> String {
    fs::read_to_string(path).unwrap()
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().mode() & 0o777
}

#[test]
fn a_private_file_is_replaced_atomically() {
    let folder = Folder::new();
    let reader = File::open(&folder.file).unwrap();
    write_private(&folder.file, "a longer text").unwrap();
    write_private(&folder.file, "short").unwrap();
    assert_eq!(text(&folder.file), "short");
    assert_eq!(mode(&folder.file), 0o600);
    assert_eq!(folder.entries(), 1);
    assert_eq!(io::read_to_string(reader).unwrap(), "old");
}

#[test]
fn the_permissions_hold_from_the_first_byte_despite_a_leftover() {
    let folder = Folder::new();
    let usual = folder.root.path().join("usual");
    fs::write(&usual, "").unwrap();
    let like = Access::Like(fs::metadata(&folder.file).unwrap().into());
    for (access, at_first, at_last) in [
        (Access::Owner, 0o600, 0o600),
        (Access::Umask, mode(&usual), mode(&usual)),
        (like, 0o600, 0o640),
    ] {
        fs::write(&folder.temporary, "left by a crash").unwrap();
        fs::set_permissions(&folder.temporary, fs::Permissions::from_mode(0o666)).unwrap();
        let write = |file: &mut File| {
            assert_eq!(mode(&folder.temporary), at_first);
            file.write_all(b"new")
        };
        replace_with(&folder.file, folder.options(access), write).unwrap();
        assert_eq!(text(&folder.file), "new");
        assert_eq!(mode(&folder.file), at_last);
    }
}

#[test]
fn a_failed_write_leaves_only_the_old_file() {
    let folder = Folder::new();
    let write = |file: &mut File| {
        file.write_all(b"ne")?;
        Err(io::ErrorKind::StorageFull.into())
    };
    let error = replace_with(&folder.file, folder.options(Access::Owner), write).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::StorageFull);
    assert_eq!(text(&folder.file), "old");
    assert_eq!(folder.entries(), 1);
}

#[test]
fn a_failed_rename_leaves_no_temporary_file() {
    let folder = Folder::new();
    let obstacle = folder.root.path().join("folder");
    fs::create_dir(&obstacle).unwrap();
    let error = replace(&obstacle, b"new", folder.options(Access::Owner)).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::IsADirectory);
    assert!(!folder.temporary.exists());
}

#[test]
fn a_folder_at_the_temporary_path_is_an_error() {
    let folder = Folder::new();
    fs::create_dir(&folder.temporary).unwrap();
    let error = write_private(&folder.file, "new").unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::IsADirectory);
    assert_eq!(text(&folder.file), "old");
}

#[test]
fn the_temporary_file_of_another_writer_stays() {
    let folder = Folder::new();
    fs::write(&folder.temporary, "theirs").unwrap();
    let options = Options {
        temporary: Temporary::FailIfPresent(folder.temporary.clone()),
        ..folder.options(Access::Owner)
    };
    let error = replace(&folder.file, b"new", options).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::AlreadyExists);
    assert_eq!(text(&folder.temporary), "theirs");
    assert_eq!(text(&folder.file), "old");
}

#[test]
fn no_link_is_followed() {
    let folder = Folder::new();
    let link = folder.root.path().join("link");
    symlink(&folder.file, &link).unwrap();
    symlink(&folder.file, &folder.temporary).unwrap();
    replace(&link, b"new", folder.options(Access::Owner)).unwrap();
    assert_eq!(text(&link), "new");
    assert_eq!(text(&folder.file), "old");
}

#[test]
fn a_bare_name_is_in_the_current_folder() {
    assert_eq!(folder_of(Path::new("a.key")), Path::new("."));
    assert_eq!(folder_of(Path::new("keys/a.key")), Path::new("keys"));
}
