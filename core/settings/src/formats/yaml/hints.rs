//! Says in everyday words what is probably wrong in a text that is not valid YAML.
//!
//! A hint depends only on the parser's kind of error. It never quotes the text, which may be a secret.

use granit_parser::{ErrorKind, ScanError};

use crate::formats::TextError;

pub(super) const TEXT_AFTER_DOCUMENT: &str = "the settings have ended before this place: the first line may be \
    indented, a closing bracket or '...' may come too early, or this is INI or TOML instead of `name: value`";
pub(super) const UNKNOWN_ANCHOR: &str = "'*' refers to an anchor ('&name') that is not defined above: if it belongs to \
    the value, put the value in quotes";
pub(super) const COLLECTION_AS_KEY: &str = "a list or a map cannot be a key: if this is a template's placeholder such \
    as {{ name }}, fill it in, or else put the value in quotes";

pub(super) fn from_scan_error(error: &ScanError) -> TextError {
    let place = error.marker();
    let what = hint(error.kind()).map_or_else(|| error.kind().to_string(), str::to_owned);
    TextError { line: place.line(), column: place.col() + 1, what }
}

/// None where the parser's own message is clear, or the mistake is no everyday one.
fn hint(kind: &ErrorKind) -> Option<&'static str> {
    use ErrorKind as Kind;
    Some(match kind {
        Kind::ExpectedDocumentStart => TEXT_AFTER_DOCUMENT,
        Kind::UnknownAnchor => UNKNOWN_ANCHOR,
        Kind::SimpleKeyExpected | Kind::InvalidSimpleKey => {
            "this line is not of the form `name: value`: a space may be missing after ':' or '-', the indentation may \
             be wrong, or it may be left from a merge conflict; a comment starts with '#'"
        }
        Kind::MappingValueNotAllowed => {
            "a name cannot end here: check the indentation of this line, and whether the line above lacks a space \
             after ':' or is left from a merge conflict; put a value that contains ': ' in quotes"
        }
        Kind::ExpectedBlockMappingKey | Kind::ExpectedBlockSequenceEntry => {
            "this does not continue the entries above: check the indentation of this line; put a value that starts \
             with a bracket, or with a template's placeholder, in quotes"
        }
        Kind::InvalidIndentation
        | Kind::InvalidBlockScalarIndent
        | Kind::InvalidFlowScalarIndent
        | Kind::InvalidQuotedScalarIndent => {
            "check the indentation of this line, and whether a quote or bracket above it is still open"
        }
        Kind::CommentInterceptedScalar => "check the indentation of the line after this comment",
        // UTF-16 without a byte-order mark has one beside each Latin letter.
        Kind::UnexpectedCharacter { character: '\0' } => {
            "an invisible control character: remove it, or save the file as UTF-8"
        }
        Kind::UnexpectedCharacter { character } if character.is_control() => {
            "an invisible control character: remove it"
        }
        Kind::UnexpectedCharacter { .. }
        | Kind::MissingAnchorOrAliasName
        | Kind::UndeclaredTagHandle
        | Kind::InvalidTagTerminator
        | Kind::InvalidTagEscape
        | Kind::MappingKeyNotAllowed
        | Kind::ExpectedNodeContent
        | Kind::UnexpectedEofBlockMapping
        | Kind::UnexpectedEofBlockSequence => {
            "a value cannot start with this character: put the value in quotes, or fill in the template that this is \
             a part of"
        }
        Kind::InvalidBlockScalarHeader => {
            "'>' and '|' start a text of several lines: put a value that starts with one in quotes, or resolve the \
             merge conflict that this line is left from"
        }
        Kind::BlockSequenceEntryNotAllowed => {
            "a list cannot start here: put each item on a line of its own, or put the value in quotes"
        }
        Kind::BlockEntryInFlowCollection => {
            "'-' cannot start an item inside brackets: separate the items by commas, close the bracket, or fill in \
             the template that this is a part of"
        }
        Kind::UnknownQuotedScalarEscape | Kind::InvalidQuotedScalarHexEscape | Kind::InvalidUnicodeEscape => {
            "in double quotes, a backslash starts an escape: write it twice, or use single quotes"
        }
        Kind::UnclosedQuotedScalar | Kind::DocumentIndicatorInQuotedScalar => "a closing quote is missing",
        Kind::InvalidTrailingSingleQuotedScalar => {
            "text follows a closing quote: inside single quotes, write a quote twice; a quote above may be unclosed, \
             or a comma may be missing or too many"
        }
        Kind::InvalidTrailingDoubleQuotedScalar => {
            "text follows a closing quote: inside double quotes, write a quote as \\\"; a quote above may be \
             unclosed, or a comma may be missing or too many"
        }
        Kind::ExpectedFlowMappingSeparator | Kind::ExpectedFlowSequenceSeparator | Kind::InvalidColonPlacement => {
            "a comma or a closing bracket is missing before this place"
        }
        Kind::UnexpectedEofFlowSequence | Kind::UnexpectedEofFlowMapping | Kind::UnexpectedEofImplicitFlowMapping => {
            "a value or a closing bracket is missing, or there is a comma too many"
        }
        Kind::MisplacedFlowCollectionEnd => "this bracket closes nothing: remove it, or put the value in quotes",
        Kind::CommentNotSeparated => "a space is missing before '#'",
        _ => return None,
    })
}
