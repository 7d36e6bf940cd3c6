//! Reads text into a tree of nodes, and handles the places where YAML 1.2 and the Go package yaml.v2 disagree.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};

use granit_parser::{Event, Marker, Parser, ScalarStyle, Span, StructureStyle, Tag};

use super::hints::{self, from_scan_error};
use super::separators::Separators;
use super::{dialect, resolve, spaces, unread, warnings};
use crate::formats::{MAX_BYTES, TextError, too_long};
use crate::tree::flatten::MAX_DEPTH;
use crate::tree::json;
use crate::tree::value::Value;

/// How many unknown tags and misplaced comments, and how many unusual spaces, are reported.
const MAX_WARNINGS: usize = 10;

/// The nodes of one document. They refer to each other by index.
pub(super) struct Tree<'a> {
    /// The text to which all positions refer. It differs from the file where that has unusual line breaks, and has
    /// spaces for the comments of JSON.
    pub(super) text: Cow<'a, str>,
    /// The file's text, if it is JSON with comments.
    pub(super) commented_json: Option<&'a str>,
    /// Restores the Unicode line and paragraph separators, which are replaced in `text`.
    pub(super) separators: Separators,
    nodes: Vec<Node>,
    /// The positions of the anchors (`&name`), by the node that they belong to.
    pub(super) anchors: HashMap<usize, usize>,
    pub(super) warnings: Vec<TextError>,
    /// A second document.
    pub(super) unread: Vec<TextError>,
    /// The line and column of each unknown tag, by the index of its node.
    pub(super) tags: BTreeMap<usize, (usize, usize)>,
    /// No-break and wide spaces that were probably meant as ordinary ones.
    pub(super) unusual_spaces: Vec<TextError>,
    /// Set if text follows the document without a `---`. yaml.v2 ignores it, although it is not valid YAML.
    pub(super) trailing_text: Option<TextError>,
}

pub(super) struct Node {
    pub(super) line: usize,
    pub(super) column: usize,
    /// The byte position of the value, without its anchor, its tag or the `|` of a block scalar.
    pub(super) start: usize,
    /// The position after its last character that is not blank; for a block scalar that keeps the blank lines after it
    /// (`|+`), the last line break.
    pub(super) end: usize,
    /// Whether it is a collection in brackets.
    pub(super) is_flow: bool,
    /// Whether it is a scalar without quotes, `|`, `>` and tag.
    pub(super) is_bare: bool,
    pub(super) kind: Kind,
}

pub(super) enum Kind {
    Scalar(Value),
    /// `<<`. As a key, it merges its value into the map.
    Merge,
    List(Vec<usize>),
    /// Keys and values alternate.
    Map(Vec<usize>),
    Alias(usize),
}

impl Node {
    /// The length of a scalar. A number keeps its text, which may be as long as a string.
    fn text_length(&self) -> usize {
        match &self.kind {
            Kind::Scalar(Value::Text(text)) => text.len(),
            Kind::Scalar(_) => self.end.saturating_sub(self.start),
            _ => 0,
        }
    }

    /// As how many values a copy by an alias counts, without the nodes inside it. Each copy of a map or list
    /// takes the memory of several values, even for one entry.
    pub(super) fn weight(&self) -> usize {
        if let Kind::Map(_) | Kind::List(_) = self.kind { 8 } else { 1 + self.text_length() / 64 }
    }

    pub(super) fn error(&self, what: impl Into<String>) -> TextError {
        TextError { line: self.line, column: self.column, what: what.into() }
    }
}

impl<'a> Tree<'a> {
    pub(super) fn node(&self, index: usize) -> Option<&Node> {
        self.nodes.get(index)
    }

    pub(super) fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// The text from which an edit copies what it does not change. None if positions in it are not known.
    pub(super) fn text_with_comments(&self) -> Option<&str> {
        Some(self.commented_json.unwrap_or(&self.text)).filter(|text| text.len() == self.text.len())
    }

    /// Reads the first document. Its root is the first node; a text without a document has no nodes.
    pub(super) fn read(text: &'a str, max_nodes: usize) -> Result<Self, TextError> {
        let text_start =
            Node { line: 1, column: 1, start: 0, end: 0, is_flow: false, is_bare: false, kind: Kind::Merge };
        if text.len() > MAX_BYTES {
            return Err(too_long());
        }
        let blanked = json::without_comments(text);
        let commented_json = blanked.is_some().then_some(text);
        let text = blanked.map_or(Cow::Borrowed(text), Cow::Owned);
        let (text, separators) = Separators::mask(text).map_err(|what| text_start.error(what))?;
        check_byte_order_marks(&text)?;
        let options = granit_parser::options! {
            emit_anchor_events: true,
            emit_comments: false,
            block_scalar_eof_without_line_feed: true,
            bom_inside_document_as_content: true,
        };
        let mut reader = Reader {
            text: &text,
            separators,
            nodes: Vec::new(),
            open: Vec::new(),
            anchors: HashMap::new(),
            anchor_positions: HashMap::new(),
            warnings: Vec::new(),
            tags: BTreeMap::new(),
            unusual_spaces: Vec::new(),
            max_nodes,
        };
        let mut events = Parser::new_from_str_with_options(&text, options).peekable();
        for event in events.by_ref() {
            let (event, span) = event.map_err(|error| from_scan_error(&error))?;
            if !reader.handle_event(event, span)? {
                break;
            }
        }
        reader.separators.finish().map_err(|what| text_start.error(what))?;
        let trailing_text = match events.peek() {
            Some(Ok((Event::DocumentStart(/* has_marker */ false, _), span))) => {
                let what = hints::TEXT_AFTER_DOCUMENT.to_owned();
                Some(TextError { line: span.start.line(), column: span.start.col() + 1, what })
            }
            Some(Err(error)) => Some(from_scan_error(error)),
            _ => None,
        };
        let unread = unread::second_document(events).into_iter().collect();
        let Reader { separators, nodes, anchor_positions: anchors, warnings, tags, unusual_spaces, .. } = reader;
        Ok(Self {
            text,
            commented_json,
            separators,
            nodes,
            anchors,
            warnings,
            unread,
            tags,
            unusual_spaces,
            trailing_text,
        })
    }
}

/// Refuses a byte-order mark at the start of a line other than the first.
fn check_byte_order_marks(text: &str) -> Result<(), TextError> {
    let Some((at, _)) = text.match_indices('\u{feff}').find(|(at, _)| text[..*at].ends_with(['\n', '\r'])) else {
        return Ok(());
    };
    let line = 1 + text[..at].matches(['\n', '\r']).count() - text[..at].matches("\r\n").count();
    let what = "an invisible byte-order mark, which joining two files leaves: remove it".to_owned();
    Err(TextError { line, column: 1, what })
}

fn offset(place: Marker) -> usize {
    place.byte_offset().unwrap_or_default()
}

/// The position of the next character that is neither blank nor in a comment.
pub(super) fn skip_whitespace(text: &str, from: usize) -> usize {
    let bytes = text.as_bytes();
    let mut at = from;
    loop {
        match bytes.get(at) {
            Some(b' ' | b'\t' | b'\r' | b'\n') => at += 1,
            Some(b'#') if at == 0 || bytes[at - 1].is_ascii_whitespace() => {
                at += text[at..].find('\n').unwrap_or(text.len() - at);
            }
            _ => return at,
        }
    }
}

struct Reader<'a> {
    text: &'a str,
    separators: Separators,
    nodes: Vec<Node>,
    /// The indices and styles of the collections that are not closed yet.
    open: Vec<(usize, StructureStyle)>,
    /// The nodes by the parser's numbers of their anchors.
    anchors: HashMap<usize, usize>,
    /// The position of each anchor in the text, by the index of its node.
    anchor_positions: HashMap<usize, usize>,
    warnings: Vec<TextError>,
    tags: BTreeMap<usize, (usize, usize)>,
    unusual_spaces: Vec<TextError>,
    max_nodes: usize,
}

impl Reader<'_> {
    /// Returns false at the end of the document.
    fn handle_event(&mut self, event: Event<'_>, span: Span) -> Result<bool, TextError> {
        let (line, column) = (span.start.line(), span.start.col() + 1);
        let (start, end) = self.extent(&event, span);
        let node = |kind| Node { line, column, start, end, is_flow: false, is_bare: false, kind };
        let error_position = node(Kind::Merge);
        if let Event::Scalar(_, _, _, Some(tag))
        | Event::SequenceStart(_, _, Some(tag))
        | Event::MappingStart(_, _, Some(tag)) = &event
        {
            self.tags.extend(unread::unknown_tag(tag, span).map(|place| (self.nodes.len(), place)));
        }
        match event {
            Event::DocumentStart(_, Some(version)) if !matches!((version.major, version.minor), (1, 1 | 2)) => {
                return Err(error_position.error("only %YAML 1.1 and 1.2 are read"));
            }
            Event::DocumentEnd => return Ok(false),
            Event::Scalar(text, style, anchor, tag) => {
                let is_in_brackets = matches!(self.open.last(), Some((_, StructureStyle::Flow)));
                if is_in_brackets && style == ScalarStyle::Plain && self.warnings.len() < MAX_WARNINGS {
                    self.warnings.extend(warnings::comment_in_string(&text, span));
                }
                if style == ScalarStyle::Plain && self.unusual_spaces.len() < MAX_WARNINGS {
                    let written = span.slice(self.text).unwrap_or_default();
                    self.unusual_spaces.extend(spaces::in_string(written, line, column, self.follows_key_in(line)));
                }
                let as_key = anchor == 0 && self.is_key_next();
                let kind = self.scalar((&text, style), tag.as_deref(), span, as_key);
                let is_bare = style == ScalarStyle::Plain && tag.is_none();
                self.add(Node { is_bare, ..node(kind.map_err(|what| error_position.error(what))?) }, anchor)?;
            }
            // The anchor belongs to the node that was added last.
            Event::Anchor(_, name) => {
                dialect::check_anchor(&name).map_err(|what| error_position.error(what))?;
                if let Some(node) = self.nodes.last_mut() {
                    let has_text = node.start < node.end;
                    node.end = node.end.max(end);
                    node.start = if has_text { node.start } else { node.end };
                    self.anchor_positions.insert(self.nodes.len() - 1, start);
                }
            }
            Event::SequenceStart(style, anchor, _) => self.begin(node(Kind::List(Vec::new())), style, anchor)?,
            Event::MappingStart(style, anchor, _) => self.begin(node(Kind::Map(Vec::new())), style, anchor)?,
            Event::SequenceEnd | Event::MappingEnd => self.end(span),
            Event::Alias(anchor) => match self.anchors.get(&anchor) {
                Some(target) if self.open.iter().any(|(open, _)| open == target) => {
                    return Err(error_position.error("an anchor contains itself"));
                }
                Some(target) => {
                    let kind = Kind::Alias(*target);
                    self.add(node(kind), 0)?;
                }
                None => return Err(error_position.error(hints::UNKNOWN_ANCHOR)),
            },
            _ => {}
        }
        Ok(true)
    }

    /// The start and the end of a value in the text, as [`Node`] has them.
    fn extent(&self, event: &Event<'_>, span: Span) -> (usize, usize) {
        const BLANK: [char; 4] = [' ', '\t', '\r', '\n'];
        let (start, end) = (offset(span.start), offset(span.end));
        let trimmed = |end| self.text.get(..end).unwrap_or_default().trim_end_matches(BLANK).len();
        match event {
            Event::Scalar(text, ScalarStyle::Literal | ScalarStyle::Folded, ..) if text.is_empty() => {
                (trimmed(start), trimmed(start))
            }
            // Only a block scalar that keeps the blank lines after it ends in several line breaks.
            Event::Scalar(text, ScalarStyle::Literal | ScalarStyle::Folded, ..)
                if text.ends_with("\n\n") || text.as_ref() == "\n" =>
            {
                let last = end.saturating_sub(1);
                (start.min(last), last)
            }
            // The parser reports an omitted value at a position before its `:`.
            Event::Scalar(_, ScalarStyle::Plain, _, tag) if start == end => {
                let colon = Some(skip_whitespace(self.text, start)).filter(|at| self.text[*at..].starts_with(':'));
                let start = colon.filter(|_| !self.is_key_next()).map_or(trimmed(start), |colon| colon + 1);
                let tag = tag.as_ref().and(span.tag_span()).map_or(start, |tag| offset(tag.end));
                (start.max(tag), start.max(tag))
            }
            _ => (start, trimmed(end).max(start)),
        }
    }

    fn scalar(
        &mut self,
        (text, style): (&str, ScalarStyle),
        tag: Option<&Tag>,
        span: Span,
        as_key: bool,
    ) -> Result<Kind, &'static str> {
        let collection = self.open.last().map(|(_, style)| *style);
        dialect::check_scalar(self.text, span, (text, style), collection)?;
        let text = self.separators.restore(text, style)?;
        let plain = style == ScalarStyle::Plain;
        let value = match tag.map(|tag| tag.suffix_in_namespace("tag:yaml.org,2002:")) {
            None if plain && text == "<<" => return Ok(Kind::Merge),
            Some(Some(tag)) if tag == "merge" && text == "<<" => return Ok(Kind::Merge),
            None if plain => resolve::plain(&text),
            Some(Some(tag)) => resolve::tagged(&tag, &text)?,
            None | Some(None) => text.as_ref().into(),
        };
        Ok(Kind::Scalar(match value {
            // In `{x: 1, y: 2}`, `y` is a boolean. As a key it stays the text that was written, as yaml.v2 does it in
            // maps with string keys.
            Value::Bool(_) | Value::Int(_) | Value::Uint(_) | Value::Float(_) if as_key => text.as_ref().into(),
            Value::Null if as_key && plain && !span.is_empty() => text.as_ref().into(),
            value => value,
        }))
    }

    fn is_key_next(&self) -> bool {
        let parent = self.open.last().and_then(|(parent, _)| self.nodes.get(*parent));
        matches!(parent, Some(Node { kind: Kind::Map(children), .. }) if children.len() % 2 == 0)
    }

    /// Whether the next node is the value of a key in this line.
    fn follows_key_in(&self, line: usize) -> bool {
        let parent = self.open.last().and_then(|(parent, _)| self.nodes.get(*parent));
        matches!(parent, Some(Node { kind: Kind::Map(children), .. }) if children.len() % 2 == 1)
            && self.nodes.last().is_some_and(|key| key.line == line)
    }

    fn begin(&mut self, node: Node, style: StructureStyle, anchor: usize) -> Result<(), TextError> {
        if self.open.len() == MAX_DEPTH {
            return Err(node.error("nested too deeply"));
        }
        let index = self.add(Node { is_flow: style == StructureStyle::Flow, ..node }, anchor)?;
        self.open.push((index, style));
        Ok(())
    }

    /// Closes the innermost collection. The parser finds the end of one without brackets only at the next value.
    fn end(&mut self, end_span: Span) {
        let Some((index, _)) = self.open.pop() else { return };
        let last = match self.nodes.get(index).map(|node| &node.kind) {
            Some(Kind::List(children) | Kind::Map(children)) if end_span.is_empty() => children.last(),
            _ => None,
        };
        let end = last.and_then(|last| self.nodes.get(*last)).map_or(offset(end_span.end), |last| last.end);
        if let Some(node) = self.nodes.get_mut(index) {
            node.end = end;
        }
    }

    fn add(&mut self, node: Node, anchor: usize) -> Result<usize, TextError> {
        let index = self.nodes.len();
        if index == self.max_nodes {
            return Err(node.error("too many values"));
        }
        let parent = self.open.last().and_then(|(parent, _)| self.nodes.get_mut(*parent));
        if let Some(Node { kind: Kind::List(children) | Kind::Map(children), .. }) = parent {
            children.push(index);
        }
        self.nodes.push(node);
        if anchor != 0 {
            self.anchors.insert(anchor, index);
        }
        Ok(index)
    }
}
