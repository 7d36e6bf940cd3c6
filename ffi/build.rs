//! How the shared library is linked: its ABI version, and that it is never unloaded.

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    let os = std::env::var("CARGO_CFG_TARGET_OS").unwrap_or_default();
    if os == "macos" {
        println!("cargo:rustc-cdylib-link-arg=-Wl,-install_name,@rpath/libgocore_etcd.0.dylib");
    }
    if os == "linux" {
        // The ABI version. Change it to 1 when a symbol is removed or changed, whatever the version of the crate.
        println!("cargo:rustc-cdylib-link-arg=-Wl,-soname,libgocore_etcd.so.0");
        // A library with threads cannot be unloaded: dlclose has no effect.
        println!("cargo:rustc-cdylib-link-arg=-Wl,-z,nodelete");
        // Debuggers, profilers and rpmbuild identify a library by its build id.
        println!("cargo:rustc-cdylib-link-arg=-Wl,--build-id=sha1");
    }
}
