//! How the shared library is linked: its ABI number, and that it stays once it is loaded.

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    let os = std::env::var("CARGO_CFG_TARGET_OS").unwrap_or_default();
    if os == "macos" {
        println!("cargo:rustc-cdylib-link-arg=-Wl,-install_name,@rpath/libgocore_etcd.0.dylib");
    }
    if os == "linux" {
        // The ABI's own number: 1 follows when a symbol is removed or changed, whatever the version of the crate.
        println!("cargo:rustc-cdylib-link-arg=-Wl,-soname,libgocore_etcd.so.0");
        // A library with threads cannot be unloaded: dlclose leaves it where it is.
        println!("cargo:rustc-cdylib-link-arg=-Wl,-z,nodelete");
        // Debuggers, profilers and rpmbuild identify a library by its build id.
        println!("cargo:rustc-cdylib-link-arg=-Wl,--build-id=sha1");
    }
}
