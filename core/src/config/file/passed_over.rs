//! Finds a file that the user probably meant, but that is not read: `app.yml` beside `app.yaml`, for example.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

const EXTENSIONS: [&str; 6] = ["yaml", "yml", "json", "YAML", "YML", "JSON"];

/// Says which file is not read in place of `ours`, and what to do about it.
pub(super) fn advice(ours: &Path) -> Option<String> {
    let named = ours.with_extension("");
    if named.extension().is_some_and(|extension| EXTENSIONS.iter().any(|known| extension == *known)) {
        let (named, name) = (named.display(), named.file_stem()?.to_string_lossy());
        return Some(format!(
            "{named} is not read, because .yaml is added to the name: the name `{name}` reads {name}.yaml"
        ));
    }
    // A link, or a file system that ignores case, gives one file several names.
    let identity = |path: &Path| fs::metadata(path).ok().filter(fs::Metadata::is_file).map(|it| (it.dev(), it.ino()));
    let mut others = EXTENSIONS.iter().map(|extension| ours.with_extension(extension));
    let other = others.find(|other| other != ours && identity(other).is_some_and(|it| Some(it) != identity(ours)))?;
    Some(format!("{} is not read: rename it to {}", other.display(), ours.file_name()?.to_string_lossy()))
}
