//! An item of cbindgen's output: a constant, a type or a function, with its comment.

use crate::labels;

/// The maximum line width of the header.
pub(crate) const WIDTH: usize = 120;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// An opaque struct.
    Handle,
    Constant,
    Type,
    Function,
}

#[derive(Debug)]
pub(crate) struct Item {
    pub(crate) kind: Kind,
    pub(crate) name: String,
    comment: String,
    code: String,
}

/// Splits cbindgen's output at blank lines outside of braces and comments.
pub(crate) fn split(text: &str) -> Vec<Item> {
    let mut items = Vec::new();
    let (mut lines, mut depth) = (Vec::new(), 0i32);
    for line in text.lines().chain([""]) {
        if line.is_empty() && depth == 0 {
            items.extend(Item::read(&lines));
            lines.clear();
            continue;
        }
        if !line.trim_start().starts_with("//") {
            depth += line.matches('{').count() as i32 - line.matches('}').count() as i32;
        }
        lines.push(line);
    }
    items
}

impl Item {
    fn read(lines: &[&str]) -> Option<Item> {
        let comments = lines.iter().take_while(|line| line.starts_with("//")).count();
        let (comment, code) = lines.split_at(comments);
        let first = code.first()?;
        let code = code.join("\n");
        let comment: Vec<_> = comment.iter().map(|line| line.trim_start_matches('/').trim()).collect();
        let (kind, name) = if let Some(rest) = first.strip_prefix("#define ") {
            (Kind::Constant, rest.split(' ').next()?)
        } else if let Some(name) = first.strip_prefix("enum ") {
            (Kind::Type, name)
        } else if let Some(rest) = first.strip_prefix("typedef struct ") {
            let kind = if rest.contains('{') { Kind::Type } else { Kind::Handle };
            (kind, rest.split(' ').next()?)
        } else if first.starts_with("typedef ") {
            (Kind::Type, code.split_once("(*")?.1.split(')').next()?)
        } else {
            (Kind::Function, code.split('(').next()?.rsplit([' ', '*']).next()?)
        };
        Some(Item { kind, name: name.to_owned(), comment: comment.join("\n"), code: code.clone() })
    }

    /// The item's text in the header.
    pub(crate) fn text(&self) -> String {
        let mut code = self.code.clone();
        match self.kind {
            // Negative values need parentheses, so that the macro can be used in any expression.
            Kind::Constant => {
                if let Some((head, value)) = code.rsplit_once(' ')
                    && value.starts_with('-')
                {
                    code = format!("{head} ({value})");
                }
            }
            // Every struct has a typedef with its name, so the keyword is not needed. Only inside of structs may a type
            // be used before its typedef.
            Kind::Function => code = code.replace("struct gocore_etcd_", "gocore_etcd_"),
            Kind::Type if self.code.starts_with("typedef") && !self.code.contains('{') => {
                code = code.replace("struct gocore_etcd_", "gocore_etcd_");
            }
            // cbindgen writes the underlying type of an enum only for C23, but C++ supports it too.
            Kind::Type | Kind::Handle => {
                code = convert_inner_comments(&code).replace("#if __STDC", "#if defined(__cplusplus) || __STDC")
            }
        }
        format!("\n{}\n{code}\n", comment(&self.comment))
    }

    fn is_callback_type(&self) -> bool {
        self.kind == Kind::Type && self.code.contains(&format!("(*{})", self.name))
    }

    /// For a struct whose first field is its size: a macro that initializes every field. This is the only form of
    /// initializer that compiles without warnings in C99 to C23 and in C++11 to C++20.
    pub(crate) fn init_macro(&self, all: &[Item]) -> String {
        if self.kind != Kind::Type || !self.code.contains("size_t struct_size;") {
            return String::new();
        }
        let fields = self.code.lines().map(str::trim);
        let fields = fields.filter(|line| line.ends_with(';') && !line.starts_with(['}', '/']));
        let is_callback =
            |field: &str| all.iter().any(|item| item.is_callback_type() && field.split(' ').next() == Some(&item.name));
        let values: Vec<_> = fields
            .map(|field| match field {
                "size_t struct_size;" => format!("sizeof({})", self.name),
                field if field.contains('*') || is_callback(field) => "NULL".to_owned(),
                _ => "0".to_owned(),
            })
            .collect();
        let name = self.name.to_uppercase();
        let macro_comment = comment(&format!("Every field of {} at its default.", self.name));
        format!("\n{macro_comment}\n#define {name}_INIT \\\n    {{ {} }}\n", values.join(", "))
    }
}

/// Converts the comments of fields and variants to `/* … */`, which every C standard supports.
fn convert_inner_comments(code: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    let mut pending_comment: Option<(String, Vec<String>)> = None;
    for line in code.lines() {
        let trimmed = line.trim_start();
        let indent = &line[..line.len() - trimmed.len()];
        if let Some(text) = trimmed.strip_prefix("///").or_else(|| trimmed.strip_prefix("//")) {
            pending_comment.get_or_insert((indent.to_owned(), Vec::new())).1.push(text.trim().to_owned());
            continue;
        }
        if let Some((indent, texts)) = pending_comment.take() {
            let last = texts.len() - 1;
            for (n, text) in texts.iter().enumerate() {
                let (begin, end) = (if n == 0 { "/*" } else { "  " }, if n == last { " */" } else { "" });
                lines.push(format!("{indent}{begin} {text}{end}"));
            }
        }
        lines.push(line.split(" // ").next().unwrap_or(line).to_owned());
    }
    lines.join("\n")
}

/// Formats a string as a block comment.
pub(crate) fn comment(text: &str) -> String {
    let text = labels::on_own_lines(text, WIDTH - " * ".len());
    let mut lines =
        text.trim_end().lines().map(|line| format!(" * {}", line.replace("*/", "* /")).trim_end().to_owned());
    let first = lines.next().unwrap_or_default().replacen(" *", "/*", 1);
    let rest: Vec<_> = lines.collect();
    if rest.is_empty() { format!("{first} */") } else { format!("{first}\n{}\n */", rest.join("\n")) }
}
