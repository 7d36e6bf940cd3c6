//! Converts the tree of nodes to a value: resolves aliases, merges maps and converts keys.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use super::read::{Kind, Node, Tree};
use super::unread::{MAX_UNREAD, tag_error};
use super::write::write_inline;
use super::{expansion, hints, resolve, tagged};
use crate::formats::{MAX_NODES, ParsedText, TextError};
use crate::tree::flatten::MAX_DEPTH;
use crate::tree::raw_value::{Entries, RawValue};
use crate::tree::value::Value;

/// How many values aliases may add. Go's yaml.v2 has a similar limit. Maps and long strings count as several.
const MAX_VALUES_FROM_ALIASES: usize = 400_000;

/// Returns the value of the first document in a text, as yaml.v2 reads it. A text without a document is null.
///
/// Keys that are not strings are converted to the string that was written: `true`, `1`, `1.5`, `null`.
/// The error for an entry with the key `replaced`. `later_key` is the same key again, or a `<<`.
fn replaced_entry(replaced: &Node, later_key: &Node) -> TextError {
    let line = replaced.line;
    later_key.error(match later_key.kind {
        Kind::Merge => format!("this '<<' replaces the value in line {line}: move '<<' above it, or remove that value"),
        _ => format!("this key occurs twice in its map, and replaces the value in line {line}: write it once"),
    })
}

#[cfg(test)]
pub(crate) fn parse(text: &str) -> Result<Value, TextError> {
    read(text).map(|parsed| parsed.value.value())
}

/// Parses a text, and keeps the text of each scalar.
pub fn read(text: &str) -> Result<ParsedText, TextError> {
    UnexpandedYaml::read(text)?.expand()
}

/// What [`read`] returns for a single word or number, also in double quotes; None for any other text. Most values in
/// etcd are like that, and starting the parser takes longer than reading them.
pub fn read_word(text: &str) -> Option<RawValue> {
    if let Some(inner) = text.strip_prefix('"').and_then(|text| text.strip_suffix('"')) {
        let is_literal = inner.bytes().all(|byte| matches!(byte, b' '..=b'~') && !matches!(byte, b'"' | b'\\'));
        return is_literal.then(|| RawValue::Scalar { value: inner.into(), text: None });
    }
    let is_word = text.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '/')
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.' | b'/' | b'-'));
    let value = is_word.then(|| resolve::plain(text))?;
    let keeps_text = value.as_str().is_none() || resolve::is_long_integer(text);
    Some(RawValue::Scalar { value, text: keeps_text.then(|| text.to_owned()) })
}

/// As [`read`], for a text that a person has written: all of it must be valid, and be read.
pub(crate) fn read_whole(text: &str) -> Result<ParsedText, TextError> {
    expand_whole(Tree::read(text, MAX_NODES)?)
}

/// As [`read_whole`], for a text that may have been pasted: it also warns of unusual spaces. An unknown tag below a
/// key is no error, because the value may belong to another program: the map has it in `partly_read`.
pub(crate) fn read_file(text: &str) -> Result<ParsedText, TextError> {
    let mut tree = Tree::read(text, MAX_NODES)?;
    tree.warnings.append(&mut tree.unusual_spaces);
    let is_map_with_tags = !tree.tags.is_empty() && matches!(root(&tree), Ok(RawValue::Map(_)));
    let Some(tagged) = is_map_with_tags.then(|| tagged::values(&tree)).flatten().filter(|it| !it.is_empty()) else {
        return expand_whole(tree);
    };
    tree.warnings.extend(std::mem::take(&mut tree.tags).values().take(MAX_UNREAD).map(tag_error));
    let mut parsed = expand_whole(tree)?;
    if let RawValue::Map(map) = &mut parsed.value {
        map.partly_read = Some(Arc::new(tagged));
    }
    Ok(parsed)
}

fn expand_whole(mut tree: Tree<'_>) -> Result<ParsedText, TextError> {
    if let Some(error) = tree.trailing_text.take() {
        return Err(error);
    }
    let parsed = UnexpandedYaml(tree).expand()?;
    parsed.first_unread.clone().map_or(Ok(parsed), Err)
}

/// A text whose aliases are not resolved yet.
pub struct UnexpandedYaml<'a>(Tree<'a>);

impl<'a> UnexpandedYaml<'a> {
    /// Parses a text. Its aliases are not expanded yet.
    pub fn read(text: &'a str) -> Result<Self, TextError> {
        Tree::read(text, MAX_NODES).map(Self)
    }

    /// How many keys and values its aliases add.
    pub fn alias_values(&self) -> usize {
        expansion::alias_values(&self.0)
    }

    /// Replaces each alias by the value of its anchor.
    pub fn expand(self) -> Result<ParsedText, TextError> {
        let Self(tree) = self;
        let (value, mut unread) = root_with_unread(&tree)?;
        unread.extend(tree.tags.values().take(MAX_UNREAD).map(tag_error).chain(tree.unread));
        unread.sort_by_key(|it| (it.line, it.column));
        Ok(ParsedText { value, first_unread: unread.first().cloned(), warnings: [unread, tree.warnings].concat() })
    }
}

/// The value of a document.
pub(super) fn root(tree: &Tree<'_>) -> Result<RawValue, TextError> {
    root_with_unread(tree).map(|(value, _)| value)
}

fn root_with_unread(tree: &Tree<'_>) -> Result<(RawValue, Vec<TextError>), TextError> {
    let is_empty = tree.nodes().is_empty();
    if is_empty && tree.text.lines().any(|line| line.trim_start_matches(' ').starts_with('\t')) {
        // yaml.v2 reads a tab here as the start of a value.
        return Err(TextError { line: 1, column: 1, what: "a tab and no value".to_owned() });
    }
    let mut decoder = Decoder::new(tree);
    Ok((decoder.value_at(0)?, decoder.unread))
}

/// The value of one node.
pub(super) fn value_at(tree: &Tree<'_>, index: usize) -> Result<RawValue, TextError> {
    Decoder::new(tree).value_at(index)
}

struct Decoder<'a> {
    tree: &'a Tree<'a>,
    /// The number of aliases that lead to the current value.
    alias_depth: usize,
    /// How many values aliases have added so far, by [`Node::weight`].
    values_from_aliases: usize,
    /// The maps that aliases have led to, by their node and depth, each with the weight of its content.
    aliased_maps: HashMap<(*const Node, usize), (Entries, usize)>,
    /// The entries that later ones replace.
    unread: Vec<TextError>,
}

impl<'a> Decoder<'a> {
    fn new(tree: &'a Tree<'a>) -> Self {
        Self { tree, alias_depth: 0, values_from_aliases: 0, aliased_maps: HashMap::new(), unread: Vec::new() }
    }

    fn value_at(&mut self, index: usize) -> Result<RawValue, TextError> {
        match self.tree.node(index) {
            Some(node) => self.value(node, 0),
            None => Ok(RawValue::Scalar { value: Value::Null, text: Some(String::new()) }),
        }
    }

    fn children(&self, indices: &'a [usize]) -> impl Iterator<Item = &'a Node> + use<'a> {
        let tree = self.tree;
        indices.iter().filter_map(|index| tree.node(*index))
    }

    /// Refuses a node if aliases make the document too large, or nest it more deeply than the text does.
    fn check_limits(&mut self, node: &Node, depth: usize) -> Result<(), TextError> {
        if self.alias_depth > 0 {
            self.values_from_aliases += node.weight();
            if self.values_from_aliases > MAX_VALUES_FROM_ALIASES {
                return Err(node.error("aliases make the document too large"));
            }
        }
        if depth > MAX_DEPTH { Err(node.error("nested too deeply")) } else { Ok(()) }
    }

    fn value(&mut self, node: &'a Node, depth: usize) -> Result<RawValue, TextError> {
        self.check_limits(node, depth)?;
        match &node.kind {
            Kind::Scalar(value) => Ok(RawValue::Scalar { value: value.clone(), text: self.source_text(node, value) }),
            Kind::Merge => Ok(RawValue::from(&Value::from("<<"))),
            Kind::List(items) => self
                .children(items)
                .map(|item| self.value(item, depth + 1))
                .collect::<Result<_, _>>()
                .map(RawValue::List),
            Kind::Map(entries) if self.alias_depth > 0 => self.aliased_map(node, entries, depth).map(RawValue::map),
            Kind::Map(entries) => self.map(entries, depth).map(RawValue::map),
            Kind::Alias(_) => self.with_alias_target(node, |this, target| this.value(target, depth)),
        }
    }

    /// All aliases of a map share its entries.
    fn aliased_map(&mut self, node: &Node, children: &'a [usize], depth: usize) -> Result<Entries, TextError> {
        let (key, before) = ((std::ptr::from_ref(node), depth), self.values_from_aliases);
        if let Some((entries, weight)) = self.aliased_maps.get(&key)
            && before + weight <= MAX_VALUES_FROM_ALIASES
        {
            self.values_from_aliases += weight;
            return Ok(entries.clone());
        }
        let entries = self.map(children, depth)?;
        self.aliased_maps.insert(key, (entries.clone(), self.values_from_aliases - before));
        Ok(entries)
    }

    fn map(&mut self, children: &'a [usize], depth: usize) -> Result<Entries, TextError> {
        let name = |index: &usize| match &self.tree.node(*index)?.kind {
            Kind::Scalar(Value::Text(name)) => Some(name),
            _ => None,
        };
        let mut names: Vec<_> = children.iter().step_by(2).map_while(name).collect();
        names.sort();
        names.dedup();
        if 2 * names.len() != children.len() {
            let mut map = Entries::new();
            return self.add_entries(&mut map, children, depth).map(|()| map);
        }
        // The keys are distinct strings, so no entry replaces another.
        let (mut nodes, mut entries) = (self.children(children), Vec::with_capacity(names.len()));
        while let (Some(key @ Node { kind: Kind::Scalar(Value::Text(name)), .. }), Some(value)) =
            (nodes.next(), nodes.next())
        {
            self.check_limits(key, depth + 1)?;
            entries.push((name.clone(), self.value(value, depth + 1)?));
        }
        Ok(entries.into_iter().collect())
    }

    /// The text of a null, boolean or number without quotes and tag, also of an integer that is too long to be a
    /// number. `!!float 1` gets `1.0`, as it would be written.
    fn source_text(&self, node: &Node, value: &Value) -> Option<String> {
        let text = self.tree.text.get(node.start..node.end)?.trim();
        match value {
            Value::Text(_) => (node.is_bare && resolve::is_long_integer(text)).then(|| text.to_owned()),
            _ if resolve::plain(text) == *value => Some(text.to_owned()),
            Value::Null => None,
            _ => Some(write_inline(&value.into())),
        }
    }

    fn with_alias_target<T>(
        &mut self,
        alias: &'a Node,
        then: impl FnOnce(&mut Self, &'a Node) -> Result<T, TextError>,
    ) -> Result<T, TextError> {
        let Kind::Alias(target) = alias.kind else { return then(self, alias) };
        let target = self.tree.node(target).ok_or_else(|| alias.error(hints::UNKNOWN_ANCHOR))?;
        self.alias_depth += 1;
        let result = then(self, target);
        self.alias_depth -= 1;
        result
    }

    /// Adds entries in the order of the text. Later keys replace earlier ones, and so do merged keys.
    fn add_entries(&mut self, map: &mut Entries, entries: &'a [usize], depth: usize) -> Result<(), TextError> {
        let mut entries = self.children(entries);
        // The key of each entry that is written in this map itself, and is not replaced so far.
        let mut written = BTreeMap::new();
        while let (Some(key), Some(value)) = (entries.next(), entries.next()) {
            if let Kind::Merge = key.kind {
                let mut merged = Entries::new();
                self.merge(&mut merged, value, depth + 1)?;
                for (name, _) in merged.iter().filter(|(name, new)| map.get(name) != Some(new)) {
                    self.note_unread(written.remove(name), key);
                }
                map.extend(merged);
                continue;
            }
            let name = match (self.value(key, depth + 1)?, &key.kind) {
                (RawValue::Scalar { text: Some(text), .. }, Kind::Alias(_)) if !text.is_empty() => Some(text),
                (name, _) => key_text(name.value()),
            };
            let name = name.ok_or_else(|| key.error(hints::COLLECTION_AS_KEY))?;
            let value = self.value(value, depth + 1)?;
            let earlier = written.insert(name.clone(), key);
            self.note_unread(earlier.filter(|_| map.get(&name) != Some(&value)), key);
            map.insert(name, value);
        }
        Ok(())
    }

    fn note_unread(&mut self, replaced_key: Option<&Node>, later_key: &Node) {
        // A map that an alias leads to was looked at where it is written.
        if self.alias_depth == 0 && self.unread.len() < MAX_UNREAD {
            self.unread.extend(replaced_key.map(|key| replaced_entry(key, later_key)));
        }
    }

    fn merge(&mut self, map: &mut Entries, value: &'a Node, depth: usize) -> Result<(), TextError> {
        if let Kind::List(items) = &value.kind {
            // The first map of a list has precedence.
            let items: Vec<&Node> = self.children(items).collect();
            return items.into_iter().rev().try_for_each(|item| self.merge_one(map, item, depth));
        }
        self.merge_one(map, value, depth)
    }

    fn merge_one(&mut self, map: &mut Entries, value: &'a Node, depth: usize) -> Result<(), TextError> {
        self.check_limits(value, depth)?;
        self.with_alias_target(value, |this, target| match &target.kind {
            Kind::Map(entries) => this.add_entries(map, entries, depth),
            _ => Err(value.error("only a map, or a list of maps, can be merged")),
        })
    }
}

/// The text of a key; None for a list or a map.
pub(super) fn key_text(key: Value) -> Option<String> {
    match key {
        Value::Text(text) => Some(text),
        Value::Null => Some("null".to_owned()),
        Value::Bool(value) => Some(value.to_string()),
        Value::Int(value) => Some(value.to_string()),
        Value::Uint(value) => Some(value.to_string()),
        Value::Float(value) => Some(value.to_string()),
        Value::List(_) | Value::Map(_) => None,
    }
}
