//! Tests the misuse of every function with a program that is generated from the header. In each call, all arguments
//! except one are valid.
//!
//! The types determine what is valid. `programs/fixtures.h` creates handles, and structs that need more than their
//! `_INIT`. New functions, structs and fields are tested without a change here. A new kind of handle or enumeration
//! fails the test until it is described there. The header's documentation says which pointers may be NULL.
//!
//! Prefixes of the generated variables: `p_` a parameter, `o_` the target of an output parameter, `s_` a struct, `n_` a
//! nested struct, `a_` an array or other data that a parameter points to, `f_` a handle from `fixtures.h`,
//! where the function `a_TYPE` creates it.

use std::path::PathBuf;

use gocore_etcd_tests::Server;

use crate::fixtures::{compile, root, run, write_source};
use crate::header::header;
use crate::parse::{Function, Header, TypedName};

/// A call with one invalid or unusual argument.
struct Case {
    /// The C statements that change the argument.
    change: String,
    expected: Expected,
}

enum Expected {
    /// INVALID_ARGUMENT, with this name in the message.
    Refused(String),
    /// No error about an argument, and no internal error.
    Accepted,
    /// This status.
    Status(&'static str),
    /// Any result except a crash or an internal error.
    NoCrash,
    /// Like `NoCrash`, for a call without an output parameter for the error.
    NoErrorOutput,
}

fn refused(name: &str, change: impl Into<String>) -> Case {
    Case { change: change.into(), expected: Expected::Refused(name.to_owned()) }
}

fn case(expected: Expected, change: impl Into<String>) -> Case {
    Case { change: change.into(), expected }
}

struct Generator {
    header: Header,
    fixtures: String,
}

impl Generator {
    /// Declares a struct with valid contents.
    fn declare_valid_struct(&self, c_type: &str, variable: &str) -> String {
        let short = c_type.trim_start_matches("gocore_etcd_");
        let init = if self.header.has_init(c_type) {
            format!("{c_type} {variable} = {}_INIT;", c_type.to_uppercase())
        } else {
            format!("{c_type} {variable};\n        memset(&{variable}, 0, sizeof {variable});")
        };
        match self.fixtures.contains(&format!(" valid_{short}(")) {
            true => format!("{init}\n        valid_{short}(&{variable}, argv);"),
            false => init,
        }
    }

    /// Declares the variable for a parameter, with a valid value.
    fn declare_parameter(&self, parameter: &TypedName, function: &Function) -> String {
        let (c_type, name) = (&parameter.c_type, &parameter.name);
        if let Some((_, declared)) = PARSE_ARGS_PARAMETERS.iter().find(|(known, _)| known == name) {
            return (*declared).to_owned();
        }
        if let Some(output_type) = parameter.output_type() {
            let garbage =
                if output_type.ends_with('*') { format!("({output_type})&output_sentinel") } else { "7".to_owned() };
            return format!("{output_type} o_{name} = {garbage};\n        {c_type} p_{name} = &o_{name};");
        }
        if let Some(c_type) = parameter.points_to() {
            if !self.header.fields(c_type).is_empty() {
                return format!(
                    "{}\n        const {c_type} *p_{name} = &s_{name};",
                    self.declare_valid_struct(c_type, &format!("s_{name}"))
                );
            }
            return format!("{} p_{name} = f_{c_type};", parameter.c_type);
        }
        let valid = match (c_type.as_str(), name.as_str()) {
            ("const char *", "name") => "\"misuse\"".to_owned(),
            ("const char *", "method") => "\"/etcdserverpb.KV/Range\"".to_owned(),
            // A `RangeRequest` of 7 bytes.
            ("const void *", "request") => r#""\n\5/walk""#.to_owned(),
            ("int64_t", "revision") => "1".to_owned(),
            // The manager of fixtures.h has this default.
            ("const char *", "json") => r#""{\"misuse\": 1}""#.to_owned(),
            // Only a source with a history takes a message.
            ("const char *", "message") if function.name.contains("_config_") => "\"\"".to_owned(),
            ("const char *", _) => "\"misuse/text\"".to_owned(),
            ("const char *const *", _) => {
                return format!("const char *a_{name}[] = {{\"a\", \"b\"}}, *const *p_{name} = a_{name};");
            }
            ("const void *", _) => "\"/misuse\"".to_owned(),
            ("void *", _) => "NULL".to_owned(),
            ("int64_t", "timeout_ms" | "wait_ms") => "200".to_owned(),
            ("int64_t", "ttl_ms") => "60000".to_owned(),
            // The id of a lease that does not exist.
            ("int64_t", "id") => "77".to_owned(),
            ("int64_t", "version") => "1".to_owned(),
            ("size_t", name) if name.ends_with("_len") => match self.pointer_of(function, name).c_type.as_str() {
                "const void *" => "7".to_owned(),
                _ => "2".to_owned(),
            },
            ("size_t", _) => "0".to_owned(),
            ("gocore_etcd_user_free", _) => "count_free".to_owned(),
            (c_type, _) if self.header.callback(c_type).is_some() => format!("stub_{c_type}"),
            // For an enumeration, fixtures.h defines the valid value.
            ("int32_t", name) => format!("VALID_{}", name.to_uppercase()),
            (c_type, name) => panic!("{}: a parameter `{c_type} {name}`: say here what is valid", function.name),
        };
        format!("{c_type} p_{name} = {valid};")
    }

    /// The pointer to which this length belongs.
    fn pointer_of<'a>(&self, function: &'a Function, length: &str) -> &'a TypedName {
        let pointer_name = length.trim_end_matches("_len");
        let pointer = function.parameters.iter().find(|parameter| parameter.name == pointer_name);
        pointer.unwrap_or_else(|| panic!("{}: {length} is the length of nothing", function.name))
    }

    /// The invalid cases for a pointer to bytes or to an array, and for its length.
    fn length_cases(name: &str, pointer: &str, length: &str) -> Vec<Case> {
        let huge = format!("{pointer} = \"x\"; {length} = (size_t)-1;");
        vec![refused(name, format!("{pointer} = NULL; {length} = 3;")), refused(name, huge)]
    }

    /// The invalid cases for a number, or for a pointer without a length.
    fn scalar_cases(&self, c_type: &str, name: &str, variable: &str) -> Vec<Case> {
        let set = |value: &str| format!("{variable} = {value};");
        match c_type {
            // The reason of a failed run may have any encoding.
            "const char *" if name == "failure" => Vec::new(),
            "const char *" => ["\"\\xff\"", "\"a\\xc3\\x28\""].map(|text| refused(name, set(text))).into(),
            // -1 turns it off.
            "int32_t" if name == "save_defaults" => {
                ["77", "INT32_MIN", "INT32_MAX"].map(|value| refused(name, set(value))).into()
            }
            "int32_t" => ["77", "-1", "INT32_MIN", "INT32_MAX"].map(|value| refused(name, set(value))).into(),
            "int64_t" if name == "timeout_ms" || name == "wait_ms" => {
                ["-2", "INT64_MIN", "INT64_MAX", "365LL * 24 * 3600 * 1000 + 1"]
                    .map(|value| refused(name, set(value)))
                    .into()
            }
            "int64_t" if name.ends_with("_ms") => {
                ["-1", "INT64_MIN", "INT64_MAX"].map(|value| refused(name, set(value))).into()
            }
            "int64_t" => ["-1", "INT64_MIN", "INT64_MAX"].map(|value| case(Expected::NoCrash, set(value))).into(),
            "uint32_t" => vec![case(Expected::NoCrash, set("UINT32_MAX"))],
            _ => Vec::new(),
        }
    }

    /// The invalid cases for a struct that is accessed through `variable`. An invalid size is reported with the name of
    /// the pointer to the struct. `ancestors` are the types of this struct and of those that lead to it.
    fn struct_cases(&self, c_type: &str, variable: &str, pointer: &str, name: &str, ancestors: &[&str]) -> Vec<Case> {
        let fields = self.header.fields(c_type);
        let mut cases = Vec::new();
        if fields.first().is_some_and(|field| field.name == "struct_size") {
            for size in ["0", &format!("sizeof({c_type}) - 1"), "(size_t)-1"] {
                cases.push(refused(name, format!("{variable}.struct_size = {size};")));
            }
            let longer = |unknown_field_byte: &str| {
                format!(
                    "union {{ {c_type} known; unsigned char bytes[sizeof({c_type}) + 16]; }} longer;\n        \
                     memset(&longer, 0, sizeof longer);\n        longer.known = {variable};\n        \
                     longer.known.struct_size = sizeof longer;\n        \
                     longer.bytes[sizeof({c_type}) + 7] = {unknown_field_byte};\n        \
                     {pointer} = &longer.known;"
                )
            };
            cases.push(case(Expected::Accepted, longer("0")));
            cases.push(case(Expected::Status("UNSUPPORTED"), longer("1")));
        }
        for field in fields.iter().filter(|field| field.name != "struct_size") {
            let member = format!("{variable}.{}", field.name);
            let has_length = fields.iter().any(|other| other.name == format!("{}_len", field.name));
            let precondition = PRECONDITIONS.iter().find(|(a, b, _)| (*a, *b) == (c_type, &field.name));
            let precondition = precondition.map_or(String::new(), |(.., set)| set.replace('@', variable));
            let mut found = match field.points_to() {
                Some(inner) if ancestors.contains(&inner) => Vec::new(),
                Some(inner) if !self.header.fields(inner).is_empty() => {
                    let nested = format!("n_{inner}");
                    let set_length = if has_length { format!("{member}_len = 1; ") } else { String::new() };
                    let declared = format!(
                        "{}\n        {member} = &{nested}; {set_length}",
                        self.declare_valid_struct(inner, &nested)
                    );
                    let ancestors: Vec<_> = ancestors.iter().copied().chain([inner]).collect();
                    let mut found = self.struct_cases(inner, &nested, &member, &field.name, &ancestors);
                    found.iter_mut().for_each(|case| case.change = format!("{declared}{}", case.change));
                    found
                }
                _ if field.c_type == "const char *const *" => string_array_cases(&field.name, &member),
                _ => self.scalar_cases(&field.c_type, &field.name, &member),
            };
            if has_length && field.c_type == "const void *" {
                found.extend(Self::length_cases(&field.name, &member, &format!("{member}_len")));
            } else if has_length {
                found.push(refused(&field.name, format!("{member} = NULL; {member}_len = 3;")));
            }
            found.iter_mut().for_each(|case| case.change = format!("{precondition}{}", case.change));
            cases.extend(found);
        }
        cases
    }

    /// All cases for one function.
    fn cases(&self, function: &Function) -> Vec<Case> {
        let mut cases = Vec::new();
        for parameter in &function.parameters {
            let (c_type, name) = (&parameter.c_type, &parameter.name);
            let variable = format!("p_{name}");
            let is_pointer = c_type.ends_with('*') || self.header.callback(c_type).is_some();
            let has_length = function.parameters.iter().any(|other| other.name == format!("{name}_len"));
            if name == "err" || name == "user_data" {
                continue;
            } else if PARSE_ARGS_PARAMETERS.iter().any(|(known, _)| known == name) {
                let null_case = refused(name, format!("{variable} = NULL;"));
                cases.push(if name == "flags_len" {
                    refused("flags", format!("{variable} = (size_t)-1;"))
                } else {
                    null_case
                });
                continue;
            } else if c_type == "const char *const *" {
                cases.extend(string_array_cases(name, &variable));
                cases.push(refused(name, format!("{variable} = NULL;")));
            } else if has_length {
                cases.extend(Self::length_cases(name, &variable, &format!("{variable}_len")));
                // Bytes may contain NUL.
                let bytes = if name == "request" { r"\n\2a\0" } else { r"/a\0b" };
                cases.push(case(Expected::Accepted, format!("{variable} = \"{bytes}\"; {variable}_len = 4;")));
            } else if is_pointer && self.header.nullable(function, name) {
                cases.push(case(Expected::Accepted, format!("{variable} = NULL;")));
            } else if is_pointer {
                cases.push(refused(name, format!("{variable} = NULL;")));
            }
            cases.extend(self.scalar_cases(c_type, name, &variable));
            // Names in etcd must not be blank, but file names may be. The functions for files take a path instead of a
            // handle as their first parameter.
            let is_name = c_type == "const char *" && ["key", "name", "identity"].contains(&name.as_str());
            if is_name && function.parameters[0].points_to().is_some() {
                cases.push(refused(name, format!("{variable} = \" \";")));
            }
            if let Some(inner) = parameter.points_to() {
                cases.extend(self.struct_cases(inner, &format!("s_{name}"), &variable, name, &[inner]));
            }
        }
        // A call with valid arguments must be accepted. Otherwise the cases above would prove nothing.
        cases.push(case(Expected::Accepted, ""));
        cases.push(case(Expected::NoErrorOutput, ""));
        cases
    }

    /// A call that is valid except for the case's change.
    fn call(&self, function: &Function, case: &Case) -> String {
        let (err, inputs) = function.parameters.split_last().expect("a status has an error");
        assert_eq!(err.name, "err", "{}: the error comes last", function.name);
        let arguments: String = inputs.iter().map(|one| format!("p_{}, ", one.name)).collect();
        let err_argument = if matches!(case.expected, Expected::NoErrorOutput) { "NULL" } else { "&err" };
        let call = format!("{}({arguments}{err_argument})", function.name);
        let mut text = "    {\n".to_owned();
        for parameter in inputs {
            text += &format!("        {}\n", self.declare_parameter(parameter, function));
        }
        text += &format!("        {}\n", case.change);
        // `passed` in fixtures.h counts how often the library must call `user_free`.
        for one in inputs.iter().filter(|one| one.c_type == "gocore_etcd_user_free") {
            text += &format!("        passed += p_{} != NULL;\n", one.name);
        }
        text += &match &case.expected {
            Expected::Refused(name) => format!("        REFUSED(\"{name}\", {call});\n"),
            Expected::Status(status) => format!("        EXPECT({status}, {call});\n"),
            Expected::Accepted => format!("        ACCEPTED(0, {call});\n"),
            Expected::NoCrash => format!("        ACCEPTED(1, {call});\n"),
            Expected::NoErrorOutput => format!("        CHECK({call} != GOCORE_ETCD_STATUS_INTERNAL);\n"),
        };
        for (name, output_type) in
            inputs.iter().filter(|one| one.name != "argv").filter_map(|one| Some((&one.name, one.output_type()?)))
        {
            if matches!(case.expected, Expected::Refused(_) | Expected::Status(_)) {
                let is_config_revision = name == "revision" && function.name.starts_with("gocore_etcd_config_source_");
                let after_failure = if is_config_revision { -1 } else { 0 };
                text += &format!("        CHECK(p_{name} == NULL || o_{name} == {after_failure});\n");
            } else if let Some(handle) = output_type.strip_suffix(" *") {
                let free = if handle == "char" { "gocore_etcd_string" } else { handle };
                text += &format!("        if (p_{name} != NULL)\n            {free}_free(o_{name});\n");
            }
        }
        // Avoids warnings about variables that are set but not used.
        text += &inputs.iter().map(|one| format!("        (void)p_{};\n", one.name)).collect::<String>();
        text + "    }\n"
    }

    /// Calls a getter with each pointer NULL in turn, and with indices beyond the end.
    fn getter_calls(&self, function: &Function) -> String {
        let mut text = String::new();
        let null_result = function.result_for_null();
        for (at, wrong) in function.parameters.iter().enumerate() {
            let arguments = function.parameters.iter().enumerate().map(|(n, one)| match one {
                _ if n == at && wrong.c_type.ends_with('*') => "NULL".to_owned(),
                _ if n == at => "(size_t)-1".to_owned(),
                one => one.points_to().map_or("0".to_owned(), |c_type| format!("f_{c_type}")),
            });
            let arguments = arguments.collect::<Vec<_>>().join(", ");
            let call = format!("{}({arguments})", function.name);
            // NULL for an output, such as a length, does not change the result.
            let is_output = wrong.output_type().is_some();
            text += &match null_result {
                _ if is_output => format!("    (void){call};\n"),
                // -1 would wait for ever. Other negative times have run out.
                _ if wrong.name == "timeout_ms" => check_statement(&call.replace("(size_t)-1", "INT64_MIN"), "== 0"),
                condition if wrong.c_type == "int32_t" => check_statement(&call.replace("(size_t)-1", "-1"), condition),
                condition => check_statement(&call, condition),
            };
        }
        text
    }
}

/// A C statement that checks the result of `call` against `condition`, or only makes the call if `condition` is empty.
fn check_statement(call: &str, condition: &str) -> String {
    if condition.is_empty() { format!("    {call};\n") } else { format!("    CHECK({call} {condition});\n") }
}

/// The invalid cases for an array of strings.
fn string_array_cases(name: &str, variable: &str) -> Vec<Case> {
    let array = |second: &str| {
        format!("const char *const wrong[] = {{\"a\", {second}}}; {variable} = wrong; {variable}_len = 2;")
    };
    vec![
        refused(name, array("NULL")),
        refused(name, array("\"\\xff\"")),
        refused(name, format!("{variable} = NULL; {variable}_len = 3;")),
    ]
}

/// The parameters of gocore_etcd_config_manager_parse_args, which are inputs and outputs at once, with valid values.
const PARSE_ARGS_PARAMETERS: [(&str, &str); 4] = [
    ("argc", "int a_argc = 2, *p_argc = &a_argc;"),
    ("argv", "char a_arg[] = \"--other\", *a_argv[] = {a_arg, a_arg, NULL}, **p_argv = a_argv;"),
    ("flags", "const gocore_etcd_config_flag a_flag = {\"misuse\", NULL, 0}, *p_flags = &a_flag;"),
    ("flags_len", "size_t p_flags_len = 1;"),
];

/// Fields that are only checked under a condition: the struct, the field, and the statement that fulfils the condition.
/// `@` stands for the struct's variable.
const PRECONDITIONS: [(&str, &str, &str); 3] = [
    ("gocore_etcd_op", "range", "@.kind = GOCORE_ETCD_OP_GET; "),
    ("gocore_etcd_op", "txn", "@.kind = GOCORE_ETCD_OP_TXN; "),
    ("gocore_etcd_client_config", "tls", "@.endpoints = https_endpoints(); @.dial_timeout_ms = 300; "),
];

/// The program, and the number of its cases.
fn program() -> (String, usize) {
    let fixtures = std::fs::read_to_string(root().join("tests/tests/c_abi/programs/fixtures.h")).expect("fixtures");
    let generator = Generator { header: Header::new(header()), fixtures };
    let mut program = "#include \"fixtures.h\"\n\n".to_owned();
    let mut count = 0;
    // Callbacks that free what they own. A callback with a status owns all its arguments, and the others own none.
    let callbacks =
        generator.header.functions.iter().flat_map(|function| &function.parameters).map(|one| one.c_type.clone());
    let mut callbacks: Vec<_> = callbacks.filter(|c_type| c_type.ends_with("_callback")).collect();
    callbacks.sort_unstable();
    callbacks.dedup();
    for c_type in &callbacks {
        let (returns, parameters) =
            generator.header.callback(c_type).unwrap_or_else(|| panic!("{c_type} is no callback"));
        let owns = parameters.iter().any(|one| one.c_type == "gocore_etcd_status");
        let list: Vec<_> = parameters.iter().map(|one| format!("{} {}", one.c_type, one.name)).collect();
        program += &format!("static {returns} stub_{c_type}({})\n{{\n", list.join(", "));
        for one in &parameters {
            let text = (one.c_type == "char *").then_some("gocore_etcd_string");
            let owned = one
                .points_to()
                .or(text)
                .filter(|c_type| owns && generator.header.has_function(&format!("{c_type}_free")));
            program += &owned
                .map_or(format!("    (void){};\n", one.name), |c_type| format!("    {c_type}_free({});\n", one.name));
        }
        program += if returns == "void" { "}\n\n" } else { "    return 0;\n}\n\n" };
    }
    let mut calls = String::new();
    for function in generator.header.functions.iter().filter(|function| !function.parameters.is_empty()) {
        let handles = function.parameters.iter().filter_map(TypedName::points_to);
        let mut handles: Vec<_> = handles.filter(|c_type| generator.header.fields(c_type).is_empty()).collect();
        handles.dedup();
        // A handle that is only borrowed inside a callback.
        let is_borrowed = handles.iter().any(|c_type| !generator.header.has_function(&format!("{c_type}_free")));
        if is_borrowed || function.name.ends_with("_free") {
            let zeros = vec!["0"; function.parameters.len()].join(", ");
            calls += &check_statement(&format!("{}({zeros})", function.name), function.result_for_null());
            continue;
        }
        let has_status = function.returns == "gocore_etcd_status"
            && function.parameters.last().is_some_and(|last| last.name == "err");
        program += &format!(
            "static void test_{}(char **argv)\n{{\n    gocore_etcd_client *client = connect_to(argv);\n",
            function.name
        );
        for c_type in &handles {
            let short = c_type.trim_start_matches("gocore_etcd_");
            program += &format!("    {c_type} *f_{c_type} = a_{short}(client);\n");
        }
        if has_status {
            for case in generator.cases(function) {
                program += &generator.call(function, &case);
                count += 1;
            }
            // Two functions need no open client: reading the next page when there is none, and opening a source.
            let needs_client = function.parameters[0].name == "client" && !function.name.contains("_client_");
            if needs_client
                && !["gocore_etcd_kv_next_page", "gocore_etcd_config_source_open"].contains(&&*function.name)
            {
                program += "    gocore_etcd_client_close(f_gocore_etcd_client, 0, NULL);\n";
                program += &generator.call(function, &case(Expected::Status("CLOSED"), ""));
            }
        } else {
            program += &generator.getter_calls(function);
            count += function.parameters.len();
        }
        for c_type in &handles {
            program += &format!("    {c_type}_free(f_{c_type});\n");
        }
        program += "    finish(client);\n}\n\n";
        calls += &format!("    test_{}(argv);\n", function.name);
    }
    program += &format!("int main(int argc, char **argv)\n{{\n    CHECK(argc > 1);\n{calls}    return 0;\n}}\n");
    (program, count)
}

/// Writes the program's source, and returns its path.
pub(crate) fn source() -> PathBuf {
    let (program, count) = program();
    assert!(count > 300, "{count} cases");
    write_source("misuse.c", &program)
}

#[tokio::test]
async fn each_function_refuses_each_invalid_argument_by_name() {
    let server = Server::plain().await;
    let program = compile(&source().to_string_lossy());
    run(program, vec![server.endpoint()]).await;
}
