pub(crate) use gocore_etcd_test_support::arbitrary::any_text;
use proptest::prelude::*;

use super::*;

pub(crate) fn any_value() -> impl Strategy<Value = Value> {
    gocore_etcd_test_support::arbitrary::any_value()
}

pub(crate) fn any_document() -> impl Strategy<Value = Map> {
    prop::collection::btree_map(any_text(), any_value(), 0..5)
}

#[test]
fn values_are_equal_when_they_are_stored_alike() {
    assert_eq!(Value::Float(f64::NAN), Value::Float(-f64::NAN));
    assert_eq!(Value::Uint(5), Value::Int(5));
    assert_ne!(Value::Float(0.0), Value::Float(-0.0));
    assert_ne!(Value::Float(1.0), Value::Int(1));
    assert_ne!(Value::Uint(u64::MAX), Value::Int(-1));
    assert_ne!(Value::from("1"), Value::Int(1));
}

#[test]
fn numbers_can_be_read_as_any_type_that_holds_them() {
    assert_eq!(Value::from(u64::MAX), Value::Uint(u64::MAX));
    assert_eq!(Value::from(7u64), Value::Int(7));
    assert_eq!(
        (Value::Int(-1).as_i64(), Value::Int(-1).as_u64(), Value::Int(-1).as_f64()),
        (Some(-1), None, Some(-1.0))
    );
    assert_eq!((Value::Uint(u64::MAX).as_i64(), Value::Uint(u64::MAX).as_u64()), (None, Some(u64::MAX)));
    assert_eq!((Value::Float(1.0).as_i64(), Value::from("1").as_i64()), (None, None));
}
