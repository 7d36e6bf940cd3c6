//! Reads whether a certificate may sign for others.

use der::asn1::AnyRef;
use der::{Decode, Tag, TagNumber, Tagged};

/// Whether the certificate says `CA:FALSE`. One that says nothing, such as a root of version 1, may be an authority.
pub(super) fn is_marked_as_leaf(certificate: &[u8]) -> bool {
    // The first field is `cA`. It is usually left out if it is false.
    basic_constraints(certificate)
        .is_some_and(|fields| fields.first().is_none_or(|ca| ca.tag() != Tag::Boolean || ca.value() == [0]))
}

/// The fields of this extension (RFC 5280, 4.1 and 4.2.1.9), which webpki does not show.
fn basic_constraints(certificate: &[u8]) -> Option<Vec<AnyRef<'_>>> {
    const EXTENSIONS: Tag = Tag::ContextSpecific { constructed: true, number: TagNumber(3) };
    /// 2.5.29.19
    const ID: &[u8] = &[0x55, 29, 19];
    let signed: Vec<AnyRef<'_>> = Vec::<AnyRef<'_>>::from_der(certificate).ok()?.first()?.decode_as().ok()?;
    let extensions = signed.iter().find(|field| field.tag() == EXTENSIONS)?;
    let extensions = Vec::<Vec<AnyRef<'_>>>::from_der(extensions.value()).ok()?;
    let extension = extensions.iter().find(|fields| fields.first().is_some_and(|id| id.value() == ID))?;
    Vec::from_der(extension.last()?.value()).ok()
}
