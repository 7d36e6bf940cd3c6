//! The functions that the library exports.

/// The functions that a header declares, sorted, one per line.
pub(crate) fn declared_functions(header: &str) -> String {
    let mut functions: Vec<_> = header
        .lines()
        .filter(|line| !line.starts_with([' ', '/', '#']) && !line.starts_with("typedef"))
        .filter_map(|line| line.split_once('(')?.0.rsplit([' ', '*']).next())
        .filter(|name| name.starts_with("gocore_etcd_"))
        .collect();
    functions.sort_unstable();
    functions.dedup();
    functions.join("\n") + "\n"
}
