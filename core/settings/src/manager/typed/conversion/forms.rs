//! Chooses between the forms of a value, such as `80` and `"80"`, where the type asks for any value.
//!
//! A stored value is offered as it is, and a variable as the number, boolean, list or map that it spells. If the type
//! refuses that, it gets the next form.

use super::Conversion;
use crate::de::{Cause, Mismatch, Visit};
use crate::manager::fields::Kind;
use crate::tree::json;
use crate::tree::raw_value::{RawMap, RawValue};
use crate::tree::value::Value;

/// The forms of one value.
pub(super) struct Forms {
    /// Those that the type has not got yet.
    untried: Vec<RawValue>,
    /// Why it has refused the first one.
    refusal: Option<Mismatch>,
    /// The string, if the value is that of a variable.
    variable: Option<String>,
}

impl Forms {
    /// The other forms of `value`. As for a field of a known type, only a string becomes a number or a boolean.
    fn after(value: &RawValue) -> Self {
        let untried = match value {
            RawValue::Scalar { value: Value::Text(text), .. } => scalars_of(text),
            RawValue::Scalar { value: Value::Null, .. } => Vec::new(),
            RawValue::Scalar { text: Some(text), .. } => vec![string(text)],
            RawValue::Scalar { value: value @ (Value::Int(_) | Value::Uint(_)), .. } => {
                vec![string(&json::write_value(value))]
            }
            _ => Vec::new(),
        };
        Self { untried, refusal: None, variable: None }
    }

    /// The first form of a variable, and its others. `007` is a string first, because the number would lose digits.
    fn of_variable(text: &str, parsed: &RawValue) -> (RawValue, Self) {
        let mut untried = scalars_of(text);
        untried.push(string(text));
        let exact = untried.iter().position(|form| json::write_value(&form.value()) == text);
        let first = match parsed {
            RawValue::List(_) | RawValue::Map(_) => parsed.clone(),
            _ => untried.remove(exact.unwrap_or(untried.len() - 1)),
        };
        (first, Self { untried, refusal: None, variable: Some(text.to_owned()) })
    }
}

fn string(text: &str) -> RawValue {
    RawValue::from(&Value::from(text))
}

fn scalars_of(text: &str) -> Vec<RawValue> {
    let number = Kind::Int.parse(text).or_else(|_| Kind::Float.parse(text));
    number.into_iter().chain(Kind::Bool.parse(text)).collect()
}

impl<T> Conversion<T> {
    /// Replaces the variables that the type has read without saying what it wants. Returns whether there were any.
    pub(super) fn choose_first_forms(&mut self, visit: &Visit) -> bool {
        let mut has_changed = false;
        for (keys, _) in visit.untyped_at(&[]) {
            if let Some(value) = self.merged.value_at_mut(&keys)
                && let RawValue::EnvVariable { text, parsed } = value
            {
                let forms;
                (*value, forms) = Forms::of_variable(text, parsed);
                self.forms.insert(keys, forms);
                has_changed = true;
            }
        }
        has_changed
    }

    /// Gives the value that has caused `error` its next form.
    ///
    /// # Errors
    /// What to report if there is none.
    pub(super) fn choose_next_form(&mut self, error: Mismatch, visit: &Visit) -> Result<(), Mismatch> {
        let keys = match error.cause() {
            Cause::Refused(value) => self.refused_value(&error, value, visit),
            Cause::Custom if self.choose_form_of_variable(&error) => return Ok(()),
            _ => None,
        };
        let Some(keys) = keys else { return Err(error) };
        let Some(value) = self.merged.value_at_mut(&keys) else { return Err(error) };
        let error = error.located_at(&keys);
        let forms = self.forms.entry(keys).or_insert_with(|| Forms::after(value));
        let refusal = forms.refusal.get_or_insert(error);
        if forms.untried.is_empty() {
            return Err(refusal.clone());
        }
        *value = forms.untried.remove(0);
        Ok(())
    }

    /// The keys of the value that the type has refused. Of several equal ones, it is that which changes the error.
    fn refused_value(&mut self, error: &Mismatch, value: &Value, visit: &Visit) -> Option<Vec<String>> {
        let equal = visit.untyped_at(&error.keys()).into_iter().filter(|(_, visit)| visit.got == *value);
        let mut equal: Vec<_> = equal.map(|(keys, _)| keys).collect();
        let other = match value {
            _ if equal.len() == 1 => return equal.pop(),
            Value::Bool(value) => Value::Bool(!value),
            Value::Int(value) => Value::Int(value ^ 1),
            Value::Uint(value) => Value::Uint(value ^ 1),
            Value::Float(value) => Value::Float(f64::from_bits(value.to_bits() ^ 1)),
            Value::Text(value) => Value::Text(format!("{value}0")),
            Value::Null | Value::List(_) | Value::Map(_) => Value::Float(f64::EPSILON),
        };
        let (form, cause) = (RawValue::from(&other), Cause::Refused(other));
        equal.into_iter().find(|keys| {
            let result = self.try_with([(keys, &form)]).map(|(result, _)| result);
            result.is_some_and(|it| it.is_err_and(|it| *it.cause() == cause && it.expected() == error.expected()))
        })
    }

    /// An untagged enum does not say what it has refused. So this tries the other forms of each variable in it, and
    /// then all of them as strings. Returns whether that has removed the error.
    fn choose_form_of_variable(&mut self, error: &Mismatch) -> bool {
        let place = error.keys();
        let (mut choices, mut strings) = (Vec::new(), Vec::new());
        for (keys, forms) in self.forms.iter().filter(|(keys, _)| keys.starts_with(&place)) {
            let Some(text) = &forms.variable else { continue };
            choices.extend(forms.untried.iter().map(|form| vec![(keys.clone(), form.clone())]));
            strings.push((keys.clone(), string(text)));
        }
        choices.extend((strings.len() > 1).then_some(strings));
        for choice in choices {
            let Some((result, document)) = self.try_with(choice.iter().map(|(keys, form)| (keys, form))) else { break };
            if !result.is_err_and(|other| other.keys().starts_with(&place)) {
                self.merged = document;
                return true;
            }
        }
        false
    }

    /// What the type makes of the document with some values replaced, and that document.
    fn try_with<'a>(
        &mut self,
        values: impl IntoIterator<Item = (&'a Vec<String>, &'a RawValue)>,
    ) -> Option<(Result<(), Mismatch>, RawMap)> {
        let mut document = (self.attempts_left > 0).then(|| self.merged.clone())?;
        for (keys, value) in values {
            *document.value_at_mut(keys)? = value.clone();
        }
        Some((self.try_out(&document)?, document))
    }
}
