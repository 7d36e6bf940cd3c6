//! The argument of [`Client::key`](crate::Client::key).

/// The parts of a key: any array or iterator of `&str`, or a reference to an array, vector or slice of `String`s.
///
/// The compiler infers `Marker`. `String`s are borrowed so that it can also infer the type of the parts in
/// `client.key([])`, `client.key(Vec::new())` and `client.key([kind.into()])`.
#[diagnostic::on_unimplemented(note = "borrow an array or vector of `String`s; for a `&String`, call `as_str()`")]
pub trait KeyParts<Marker> {
    /// Calls `build` with the parts.
    #[doc(hidden)]
    fn build_key(self, build: impl FnOnce(Vec<&str>) -> String) -> String;
}

impl<'a, I: IntoIterator<Item = &'a str>> KeyParts<&'a str> for I {
    fn build_key(self, build: impl FnOnce(Vec<&str>) -> String) -> String {
        build(self.into_iter().collect())
    }
}

impl KeyParts<String> for &[String] {
    fn build_key(self, build: impl FnOnce(Vec<&str>) -> String) -> String {
        build(self.iter().map(String::as_str).collect())
    }
}

impl KeyParts<String> for &Vec<String> {
    fn build_key(self, build: impl FnOnce(Vec<&str>) -> String) -> String {
        self.as_slice().build_key(build)
    }
}

impl<const N: usize> KeyParts<String> for &[String; N] {
    fn build_key(self, build: impl FnOnce(Vec<&str>) -> String) -> String {
        self.as_slice().build_key(build)
    }
}
