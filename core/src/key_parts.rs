//! The argument of [`Client::key`](crate::Client::key).

/// The parts of a key: any array or iterator of `&str`; or an array of 1 to 12 `String`s, or a vector or slice of them.
///
/// The compiler infers `Marker`. With the bound `AsRef<str>` instead of this trait, it could not infer the type of the
/// parts in `client.key([])` and `client.key([name.as_ref()])`.
#[diagnostic::on_unimplemented(note = "the parts must be all `&str` or all `String`: for a `&String`, call `as_str()`")]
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

macro_rules! impl_for_strings {
    ($($parts:ty),*; $($length:literal)*) => {
        $(impl KeyParts<String> for $parts {
            fn build_key(self, build: impl FnOnce(Vec<&str>) -> String) -> String {
                build(self.iter().map(String::as_str).collect())
            }
        })*
        $(impl_for_strings!([String; $length], &[String; $length];);)*
    };
}

impl_for_strings!(Vec<String>, &Vec<String>, &[String]; 1 2 3 4 5 6 7 8 9 10 11 12);
