//! What a table tells the core: the defaults, the schema, and the fields that variables, flags and secrets set. No I/O.

use gocore_etcd_core::config::{Map, Value};
use settings::manager::{Field, Kind};

use super::scalar::{CType, Scalar, one_of};
use super::table::{Element, Member, Shape, Table};

impl Table {
    /// As for a struct in C++, a required member is null or an empty list.
    pub(crate) fn defaults(&self) -> Map {
        self.members.iter().map(|member| (member.name.clone(), default_of(member))).collect()
    }

    /// In the form of `schema` in the settings of a manager.
    pub(crate) fn schema(&self) -> Map {
        self.members.iter().map(|member| (member.name.clone(), schema_of(member))).collect()
    }

    /// Each section comes before its entries.
    pub(crate) fn fields(&self) -> Vec<Field> {
        let mut fields = Vec::new();
        self.add_fields(&[], &mut fields);
        fields
    }

    fn add_fields(&self, above: &[String], fields: &mut Vec<Field>) {
        for member in &self.members {
            let path = [above, std::slice::from_ref(&member.name)].concat();
            fields.push(Field {
                path: path.clone(),
                kind: kind_of(member),
                default: default_of(member),
                is_required: member.is_required(),
                description: description_of(member),
                ..Field::default()
            });
            if let Some(section) = member.section() {
                section.add_fields(&path, fields);
            }
        }
    }
}

fn default_of(member: &Member) -> Value {
    match (&member.default, member.section()) {
        (Some(default), _) => default.value(),
        (None, Some(section)) => Value::Map(section.defaults()),
        (None, None) if member.shape == Shape::One => Value::Null,
        (None, None) => Value::List(Vec::new()),
    }
}

fn schema_of(member: &Member) -> Value {
    let element = match &member.element {
        Element::Struct(table) => Value::Map(table.schema()),
        Element::Scalar(Scalar { c_type: CType::Bool, .. }) => Value::Bool(false),
        Element::Scalar(_) => Value::Int(0),
    };
    match member.shape {
        Shape::One => element,
        Shape::List { .. } => Value::List(vec![element]),
        Shape::Map { .. } => Value::List(vec![element, "map".into()]),
    }
}

fn kind_of(member: &Member) -> Kind {
    match (member.shape, &member.element) {
        (Shape::List { .. }, _) => Kind::List,
        (Shape::Map { .. }, _) => Kind::Map,
        (Shape::One, Element::Struct(_)) => Kind::Section,
        (Shape::One, Element::Scalar(scalar)) => match scalar.c_type {
            CType::Bool => Kind::Bool,
            CType::Integer(_) => Kind::Int,
            CType::Float(_) => Kind::Float,
            CType::Milliseconds(_) => Kind::Duration,
            CType::Choice(_) | CType::String | CType::Chars => Kind::Text,
        },
    }
}

fn description_of(member: &Member) -> String {
    let Element::Scalar(Scalar { c_type: CType::Choice(choices), .. }) = &member.element else {
        return member.help.clone();
    };
    if member.help.is_empty() { one_of(choices) } else { format!("{}; {}", member.help, one_of(choices)) }
}
