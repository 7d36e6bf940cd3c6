//! Parses the C header: each function with its parameters and its documentation.

use std::collections::HashMap;

use crate::header::declarations;

/// A parameter or a field.
#[derive(Clone, Debug)]
pub(crate) struct TypedName {
    /// Its type as C writes it, such as `const gocore_etcd_put_options *`.
    pub(crate) c_type: String,
    pub(crate) name: String,
}

impl TypedName {
    /// Parses a declaration such as `const char *const *endpoints`. None for `void`.
    fn parse(text: &str) -> Option<Self> {
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ").replace("struct ", "");
        let at = text.rfind([' ', '*'])?;
        let (c_type, name) = text.split_at(at + 1);
        Some(Self { c_type: c_type.trim().to_owned(), name: name.to_owned() })
    }

    /// `gocore_etcd_x` if this is a pointer to one.
    pub(crate) fn points_to(&self) -> Option<&str> {
        let pointee = self.c_type.strip_suffix('*')?.trim();
        let pointee = pointee.strip_prefix("const ").unwrap_or(pointee);
        (pointee.starts_with("gocore_etcd_") && !pointee.contains('*')).then_some(pointee)
    }

    /// The type of the value that an output parameter receives: `gocore_etcd_x *`, `char *` or `int64_t`.
    pub(crate) fn output_type(&self) -> Option<&str> {
        let pointee = self.c_type.strip_suffix('*')?.trim();
        let pointer = pointee.ends_with('*') && !pointee.contains("const");
        (pointer || matches!(pointee, "int64_t" | "uint64_t" | "size_t" | "double" | "bool")).then_some(pointee)
    }
}

/// A function with its documentation.
#[derive(Debug)]
pub(crate) struct Function {
    pub(crate) name: String,
    pub(crate) returns: String,
    pub(crate) parameters: Vec<TypedName>,
    pub(crate) doc: String,
}

impl Function {
    /// The name `x` for a function `x_async`.
    pub(crate) fn blocking_form(&self) -> Option<&str> {
        self.name.strip_suffix("_async")
    }

    /// The condition that the result fulfils if the first pointer is NULL. Empty if there is no result.
    pub(crate) fn result_for_null(&self) -> &'static str {
        match (self.name.as_str(), self.returns.as_str()) {
            ("gocore_etcd_status_text", _) => "!= NULL",
            // 0 could be a valid descriptor.
            ("gocore_etcd_client_dispatch_fd", _) => "== -1",
            ("gocore_etcd_error_status", _) => "== GOCORE_ETCD_STATUS_OK",
            (name, _) if name.ends_with("_wait_stop") => "== true",
            (_, "gocore_etcd_status") => "== GOCORE_ETCD_STATUS_INVALID_ARGUMENT",
            (_, "void") => "",
            _ => "== 0",
        }
    }
}

/// The return type and the parameters of a callback type.
type Callback = (String, Vec<TypedName>);

pub(crate) struct Header {
    text: String,
    /// Parsed once, because searching the text for each generated call takes many seconds.
    structs: HashMap<String, Vec<TypedName>>,
    callbacks: HashMap<String, Callback>,
    macros: Vec<String>,
    pub(crate) functions: Vec<Function>,
}

fn parse_items(text: &str, separator: char) -> Vec<TypedName> {
    text.split(separator).filter_map(TypedName::parse).collect()
}

/// The name and the fields, if the text after a `typedef` defines a plain struct.
fn parse_struct(definition: &str) -> Option<(String, Vec<TypedName>)> {
    let (name, rest) = definition.strip_prefix("struct ")?.split_once(' ')?;
    let body = rest.strip_prefix('{')?.split_once("\n}").expect("its end").0;
    let code: String = body.split("/*").map(|part| part.split_once("*/").map_or(part, |(_, code)| code)).collect();
    Some((name.to_owned(), parse_items(&code, ';').into_iter().filter(|item| !item.name.is_empty()).collect()))
}

/// The same for a callback type.
fn parse_callback(definition: &str) -> Option<(String, Callback)> {
    let (returns, rest) = definition.split_once(';')?.0.split_once("(*")?;
    let (name, parameters) = rest.split_once(")(")?;
    Some((name.to_owned(), (returns.trim_end().to_owned(), parse_items(parameters.strip_suffix(')')?, ','))))
}

impl Header {
    pub(crate) fn new(text: String) -> Self {
        let found = declarations(&text);
        let functions = found.into_iter().map(|(name, declaration)| {
            let (before, parameters) = declaration.split_once('(').expect("a function has parameters");
            let returns = before.trim_end_matches(name).trim().to_owned();
            let at = text.find(declaration).expect("it is from there");
            let doc = text[..at].rsplit("/*").next().unwrap_or_default();
            // A function without a comment must not get the comment of the previous function.
            let doc = doc.rsplit_once("*/").map_or("", |(doc, after)| if after.trim().is_empty() { doc } else { "" });
            let doc = doc.replace('*', " ").split_whitespace().collect::<Vec<_>>().join(" ");
            let parameters = parse_items(parameters.trim_end_matches(')'), ',');
            Function { name: name.to_owned(), returns, parameters, doc }
        });
        let functions = functions.collect();
        let structs = text.split("typedef ").filter_map(parse_struct).collect();
        let callbacks = text.split("typedef ").filter_map(parse_callback).collect();
        let macros = text.lines().filter_map(|line| line.strip_prefix("#define ")?.split(' ').next());
        let macros = macros.map(str::to_owned).collect();
        Self { text, structs, callbacks, macros, functions }
    }

    /// The fields of a plain struct. Empty for a handle.
    pub(crate) fn fields(&self, name: &str) -> Vec<TypedName> {
        self.structs.get(name).cloned().unwrap_or_default()
    }

    pub(crate) fn callback(&self, name: &str) -> Option<Callback> {
        self.callbacks.get(name).cloned()
    }

    pub(crate) fn has_function(&self, function: &str) -> bool {
        self.functions.iter().any(|one| one.name == function)
    }

    pub(crate) fn has_status(&self, name: &str) -> bool {
        self.text.contains(&format!("GOCORE_ETCD_STATUS_{name} = "))
    }

    pub(crate) fn has_init(&self, name: &str) -> bool {
        self.macros.contains(&format!("{}_INIT", name.to_uppercase()))
    }

    /// Whether the documentation says that this parameter may be NULL.
    pub(crate) fn nullable(&self, function: &Function, parameter: &str) -> bool {
        // The parser removes the `*` of an output parameter together with the asterisks of the C comment.
        let allows_null = |doc: &str| {
            ["`{}` may be NULL", "`{}` (which may be NULL)", "` {}` (which may be NULL)"]
                .iter()
                .any(|documented| doc.contains(&documented.replace("{}", parameter)))
        };
        // The documentation may refer to another function for its parameters.
        let other = function.doc.split_once(" are those of ").map(|(_, rest)| rest);
        let other = other.and_then(|rest| rest.split(['.', ' ']).next()).or(function.blocking_form());
        let inherited = other.and_then(|name| self.functions.iter().find(|function| function.name == name));
        let always = ["err", "user_data", "user_free"].contains(&parameter);
        always || allows_null(&function.doc) || inherited.is_some_and(|function| allows_null(&function.doc))
    }
}
