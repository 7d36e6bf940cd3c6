//! Generates the C program that makes each call, from the declarations of the header. `programs/every_call.h` has the
//! arguments, and starts the calls.

use std::fmt::Write;

use crate::parse::{Function, Header, TypedName};

const FIXTURES: &str = include_str!("../programs/every_call.h");

/// The functions with a timeout.
pub(super) fn functions(header: &Header) -> impl Iterator<Item = &Function> {
    header.functions.iter().filter(|function| function.parameters.iter().any(|it| it.name == "timeout_ms"))
}

pub(super) fn short_name(function: &Function) -> &str {
    function.name.trim_start_matches("gocore_etcd_")
}

/// The source of a program that can make the calls with these names.
pub(super) fn source(header: &Header, names: &[String]) -> String {
    let (mut source, mut list) = ("#include \"every_call.h\"\n".to_owned(), String::new());
    for function in functions(header).filter(|function| names.iter().any(|name| name == short_name(function))) {
        source += &definition(header, function);
        writeln!(list, "{{.name = \"{0}\", .run = call_{0}}},", short_name(function)).expect("a string grows");
    }
    format!(
        "{source}\nint main(int argc, char **argv)\n{{\n    static struct call calls[] = {{{list}}};\n    \
         return run_calls(calls, sizeof calls / sizeof *calls, argc, argv);\n}}\n"
    )
}

/// A function that creates the arguments, waits for the fault, makes the call, and reports its result.
fn definition(header: &Header, function: &Function) -> String {
    let name = short_name(function);
    let (mut callback, mut before, mut arguments) = (String::new(), String::new(), Vec::new());
    for parameter in &function.parameters {
        let TypedName { c_type, name: parameter_name } = parameter;
        if parameter_name == "callback" {
            callback = callback_definition(header, name, c_type);
            arguments.push(format!("on_{name}"));
        } else if let Some(fixture) = fixture(name, parameter) {
            writeln!(before, "    {c_type} {parameter_name} = {fixture}(call);").expect("a string grows");
            arguments.push(parameter_name.clone());
        } else {
            arguments.push(argument(parameter));
        }
    }
    let is_reported = if callback.is_empty() { "true" } else { "status != GOCORE_ETCD_STATUS_OK" };
    format!(
        "\n{callback}static void call_{name}(struct call *call)\n{{\n    gocore_etcd_error *err = NULL;\n{before}    \
         wait_for_fault(call);\n    gocore_etcd_status status = {}({});\n    if ({is_reported})\n        \
         report(call, status, err);\n}}\n",
        function.name,
        arguments.join(", ")
    )
}

/// The function of the fixtures that creates this argument while etcd is healthy: one for this function, or else one
/// for the parameter's type or name.
fn fixture(function: &str, parameter: &TypedName) -> Option<String> {
    let of_type = parameter.points_to().map(|pointee| pointee.trim_start_matches("gocore_etcd_"));
    let for_function = format!("{}_for_{}", parameter.name, function.trim_end_matches("_async"));
    let candidates = [for_function, format!("a_{}", of_type.unwrap_or(&parameter.name))];
    candidates
        .into_iter()
        .find(|name| parameter.output_type().is_none() && FIXTURES.contains(&format!("{name}(struct")))
}

/// An argument that needs no preparation.
fn argument(parameter: &TypedName) -> String {
    let value = match (parameter.name.as_str(), parameter.c_type.as_str()) {
        ("err", _) => "&err",
        _ if parameter.output_type().is_some() => return format!("&({}){{0}}", parameter.output_type().unwrap_or("")),
        ("user_data", _) => "call",
        ("timeout_ms", _) => "timeout_ms",
        ("ttl_ms", _) => "TTL_MS",
        ("key", "const void *") => "call->key",
        ("key_len", _) => "strlen(call->key)",
        ("key" | "name" | "identity" | "value" | "path", _) => "\"a\"",
        ("value_len" | "revision", _) => "1",
        ("json", _) => "\"{\\\"a\\\": 5}\"",
        ("method", _) => "\"/etcdserverpb.Maintenance/Alarm\"",
        ("change", _) => "change_config",
        // A view that had loaded before the fault would not ask etcd.
        ("view", c_type) if c_type.contains("kv_view") => "new_kv_view(call)",
        ("view", _) => "new_service_view(call)",
        _ => "0",
    };
    value.to_owned()
}

fn callback_definition(header: &Header, name: &str, c_type: &str) -> String {
    let (_, parameters) = header.callback(c_type).expect("the header declares it");
    let declared: Vec<_> = parameters.iter().map(|it| format!("{} {}", it.c_type, it.name)).collect();
    let used: Vec<_> = parameters.iter().map(|it| format!("(void){};", it.name)).collect();
    format!(
        "static void on_{name}({})\n{{\n    {}\n    report(user_data, status, err);\n}}\n\n",
        declared.join(", "),
        used.join(" ")
    )
}
