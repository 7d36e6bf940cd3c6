//! Finds a file that the user probably meant, but that is not read: `app.yml` beside `app.yaml`, for example.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::format::FileFormat;

const GIVE_PATH: &str = "give its whole path";
const EXTENSIONS: [&str; 6] = ["yaml", "yml", "YAML", "YML", "json", "JSON"];

fn has_file_extension(path: &Path) -> bool {
    path.extension().is_some_and(|extension| EXTENSIONS.iter().any(|known| extension == *known))
}

/// Says what to write instead, if a directory begins with a `~` that does not exist.
pub(super) fn advice_for_tilde(directory: &Path) -> Option<String> {
    let first = Path::new(directory.iter().next()?);
    (first.to_string_lossy().starts_with('~') && !first.exists()).then(|| {
        format!(
            "the path {} is taken as a directory below the current one, because `~` is not expanded: give the full \
             path of the home directory",
            directory.display()
        )
    })
}

/// The advice about the file that was probably meant in place of `ours`.
pub(super) fn advice(ours: &Path) -> Option<String> {
    // Renaming a file would not change its format.
    FileFormat::of_path(ours).filter(|format| *format == FileFormat::Yaml)?;
    let named = ours.with_extension("");
    if has_file_extension(&named) {
        return Some(format!("{} is not read, because .yaml is added to a name: {GIVE_PATH}", named.display()));
    }
    // A link, or a file system that ignores case, gives one file several names.
    let identity = |path: &Path| fs::metadata(path).ok().filter(fs::Metadata::is_file).map(|it| (it.dev(), it.ino()));
    let mut others = EXTENSIONS.iter().map(|extension| ours.with_extension(extension));
    let other = others.find(|other| other != ours && identity(other).is_some_and(|it| Some(it) != identity(ours)))?;
    Some(format!(
        "{} is not read: rename it to {}, or {GIVE_PATH}",
        other.display(),
        ours.file_name()?.to_string_lossy()
    ))
}
