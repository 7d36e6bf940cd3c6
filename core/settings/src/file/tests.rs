use std::cell::Cell;
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::PathBuf;

use tempfile::TempDir;

use super::*;
use crate::Value;
use crate::document::DocumentExt;
use crate::formats::yaml;

struct Fixture {
    directory: TempDir,
    source: FileSource,
}

fn without_file() -> Fixture {
    let directory = tempfile::tempdir().unwrap();
    let source = FileSource::new(directory.path().join("etc/app"), "billing").unwrap();
    Fixture { directory, source }
}

fn with_file(content: impl AsRef<[u8]>) -> Fixture {
    let fixture = without_file();
    fs::create_dir_all(fixture.file().parent().unwrap()).unwrap();
    fs::write(fixture.file(), content).unwrap();
    fixture
}

impl Fixture {
    fn file(&self) -> PathBuf {
        self.directory.path().join("etc/app/billing.yaml")
    }

    fn mode(&self, path: impl AsRef<Path>) -> u32 {
        fs::metadata(path).unwrap().mode() & 0o7777
    }

    async fn load_error(&self) -> Error {
        self.source.load().await.unwrap_err()
    }
}

fn document(yaml: &str) -> Document {
    match yaml::parse(yaml).unwrap() {
        Value::Map(root) => Document::new(root),
        _ => panic!("{yaml} is no document"),
    }
}

#[tokio::test]
async fn what_is_saved_is_loaded_and_only_its_owner_may_read_a_new_file() {
    let fixture = without_file();
    assert_eq!(fixture.load_error().await.kind(), ErrorKind::NotFound);
    let saved = document("server: {port: 8080, hosts: [a, b]}\nMaxConnections: 5");
    fixture.source.save(&saved).await.unwrap();
    assert_eq!(fixture.source.load().await.unwrap(), saved);
    assert_eq!(
        fs::read_to_string(fixture.file()).unwrap(),
        "MaxConnections: 5\nserver:\n  hosts: [a, b]\n  port: 8080\n"
    );
    assert_eq!(fixture.mode(fixture.file()), 0o600);
    // A new directory shows which permissions the umask leaves.
    let unmasked = fixture.directory.path().join("unmasked");
    fs::create_dir(&unmasked).unwrap();
    assert_eq!(fixture.mode(fixture.file().parent().unwrap()), 0o750 & fixture.mode(unmasked));
    let left = fs::read_dir(fixture.file().parent().unwrap()).unwrap().count();
    assert_eq!(left, 1, "no temporary file stays");
}

#[tokio::test]
async fn an_existing_file_keeps_its_mode_and_a_link_stays_a_link() {
    let fixture = with_file("port: 1");
    let real = fixture.directory.path().join("real.yaml");
    fs::rename(fixture.file(), &real).unwrap();
    fs::set_permissions(&real, Permissions::from_mode(0o644)).unwrap();
    symlink("../../real.yaml", fixture.file()).unwrap();
    fixture.source.save(&document("port: 2")).await.unwrap();
    assert_eq!(fs::read_to_string(&real).unwrap(), "port: 2");
    assert_eq!(fixture.mode(&real), 0o644);
    assert!(fs::symlink_metadata(fixture.file()).unwrap().is_symlink());
}

#[tokio::test]
async fn a_file_with_the_same_values_is_not_touched() {
    let fixture = with_file("# how many\nport: 1\n");
    fixture.source.save(&document("port: 1")).await.unwrap();
    assert_eq!(fs::read_to_string(fixture.file()).unwrap(), "# how many\nport: 1\n");
}

#[tokio::test]
async fn a_saved_file_keeps_its_comments_and_its_byte_order_mark() {
    let fixture = with_file("\u{feff}# how many\r\nport: 1 # one\r\n");
    fixture.source.save(&document("port: 2")).await.unwrap();
    assert_eq!(fs::read_to_string(fixture.file()).unwrap(), "\u{feff}# how many\r\nport: 2 # one\r\n");
}

#[test]
fn a_file_in_a_code_page_is_not_edited() {
    let content = b"# \xcc\xee\xf1\xea\xe2\xe0\nport: 1\n";
    let fixture = with_file(content);
    assert_eq!(save_during(&fixture, drop).unwrap_err().kind(), ErrorKind::Malformed);
    assert_eq!(fs::read(fixture.file()).unwrap(), content);
}

/// Saves `level: debug` while somebody else does something to the file.
fn save_during(fixture: &Fixture, concurrent_edit: impl Fn(PathBuf)) -> Result<Document> {
    let tries = Cell::new(0);
    fixture.source.state.update(yaml::Heirs::Keep, &LockWait::of(&Arc::default()), |stored| {
        tries.set(tries.get() + 1);
        if tries.get() == 1 {
            concurrent_edit(fixture.file());
        }
        let mut root = stored.cloned().unwrap_or_default();
        root.entries.extend(document("level: debug").raw().entries.clone());
        Ok(root)
    })
}

#[test]
fn what_somebody_else_saves_during_a_save_stays() {
    let fixture = with_file("# ours\nport: 80\nlevel: info\n");
    let saved = save_during(&fixture, |file| fs::write(file, "# theirs\nport: 8443\nlevel: info\n").unwrap());
    assert_eq!(fs::read_to_string(fixture.file()).unwrap(), "# theirs\nport: 8443\nlevel: debug\n");
    assert_eq!(saved.unwrap(), document("port: 8443\nlevel: debug"));

    let fixture = with_file("port: 80\n");
    fs::remove_file(fixture.file()).unwrap();
    save_during(&fixture, |file| fs::write(file, "port: 8443\n").unwrap()).unwrap();
    assert_eq!(fs::read_to_string(fixture.file()).unwrap(), "port: 8443\nlevel: debug\n");

    let fixture = with_file("port: 80\n");
    save_during(&fixture, |file| fs::remove_file(file).unwrap()).unwrap();
    assert_eq!(fs::read_to_string(fixture.file()).unwrap(), "level: debug\n");

    let fixture = with_file("port: 80\n");
    let error = save_during(&fixture, |file| fs::write(file, "port: [\n").unwrap()).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Malformed);
    assert_eq!(fs::read_to_string(fixture.file()).unwrap(), "port: [\n");
}

#[tokio::test]
async fn doubtful_parts_of_a_file_cause_warnings_with_their_lines() {
    let fixture = with_file("port: 1\nsize: [a // b]\nkey: [c // d]\n");
    assert_eq!(fixture.source.load().await.unwrap(), document("port: 1\nsize: ['a // b']\nkey: ['c // d']"));
    let line = |warning: &String| warning.split([' ', ',']).nth(1).unwrap().parse::<usize>().unwrap();
    let lines = || fixture.source.state.warnings.lock().unwrap().iter().map(line).collect::<Vec<_>>();
    assert_eq!(lines(), [2, 3]);
    fs::write(fixture.file(), "port: 1\n").unwrap();
    fixture.source.load().await.unwrap();
    assert!(lines().is_empty());
}

#[tokio::test]
async fn save_if_supports_only_the_condition_that_nothing_is_stored() {
    let fixture = without_file();
    let (one, two) = (document("port: 1"), document("port: 2"));
    assert_eq!(fixture.source.save_if(&one, 5).await.unwrap_err().kind(), ErrorKind::Unsupported);
    fixture.source.save_if(&one, 0).await.unwrap();
    assert_eq!(fixture.source.save_if(&two, 0).await.unwrap_err().kind(), ErrorKind::Conflict);
    assert_eq!(fixture.source.load().await.unwrap(), one);
}

#[tokio::test]
async fn files_are_read_as_people_save_them() {
    let expected = document("server: {port: 8080}\nname: web");
    for text in [
        "server:\r\n  port: 8080\r\nname: web",
        "\u{feff}server:\n  port: 8080\nname: web\n",
        "server:\n  port: 8080\t# the port\n\t# a tab before a comment\n#\ttabs\tin it\nname: web\n",
        "server:\n  port: 8080   \n\t\n\nname: web\n\t",
        "---\nserver:\n  port: 8080\nname: web\n...\n",
        "server.port: 8080\nname: web\n",
    ] {
        let read = with_file(text).source.load().await;
        assert_eq!(read.map(|document| document.flat()).ok(), Some(expected.flat()), "{text:?}");
    }
    for empty in ["", "\n", "# nothing yet\n", "\u{feff}", "---\n"] {
        assert_eq!(with_file(empty).source.load().await.ok(), Some(Document::default()), "{empty:?}");
    }
}

#[tokio::test]
async fn an_error_names_file_line_and_column_and_no_value() {
    // `hush` is a secret value.
    for (text, position) in [
        ("a: 1\npassword: \"hush\n", "line "),
        ("a: 1\npassword: [hush\nb: 2", "line "),
        ("a: 1\n\tpassword: hush\n", "line 2, column 1"),
        ("server:\n\tpassword: hush\n", "line 2, column 1"),
        ("a: 1\npassword:\u{a0}hush\nb: 2", "line 2, column 10"),
        ("password: &hush hush\nb: *hush2", "line 2, column 4"),
        ("hush", "line 1"),
        ("- hush", "line 1"),
    ] {
        let fixture = with_file(text);
        let error = fixture.load_error().await;
        assert_eq!(error.kind(), ErrorKind::Malformed);
        let message = error.to_string();
        println!("{message}");
        assert!(
            message.contains(position) && message.contains("billing.yaml") && !message.contains("hush"),
            "{text:?}: {message}"
        );
    }
}

#[tokio::test]
async fn a_path_that_is_not_a_file_or_an_invalid_name_is_refused() {
    let fixture = without_file();
    fs::create_dir_all(fixture.file()).unwrap();
    assert_eq!(fixture.load_error().await.kind(), ErrorKind::InvalidArgument);
    assert!(FileSource::new("", "a/b").unwrap_err().to_string().contains("name"));
    assert_eq!(FileSource::new("", "/").unwrap().name(), "config.yaml");
    let same_path = document("Port: 1\nport: 2");
    assert_eq!(fixture.source.save(&same_path).await.unwrap_err().kind(), ErrorKind::InvalidArgument);
}

#[tokio::test]
async fn a_save_keeps_the_comments_of_json() {
    let text =
        "// app\n{\n  // where we listen\n  \"port\": 80, /* é */\n  \"old\": 1, // gone\n  \"v\": 1.10 // last\n}\n";
    let fixture = with_file(text);
    fixture.source.save(&document("{port: 81, v: 1.1, w: x}")).await.unwrap();
    let saved = "// app\n{\n  // where we listen\n  \"port\": 81, /* é */\n  \"v\": 1.10, // last\n  \"w\": \"x\"\n}\n";
    assert_eq!(fs::read_to_string(fixture.file()).unwrap(), saved);
    // JSON has no infinity.
    assert_eq!(fixture.source.save(&document("port: .inf")).await.unwrap_err().kind(), ErrorKind::Malformed);
    assert_eq!(fs::read_to_string(fixture.file()).unwrap(), saved);
}
