use std::collections::{BTreeMap, BTreeSet};

use gocore_etcd_test_support::arbitrary::any_value;
use proptest::prelude::*;

use super::*;
use crate::protocol::kv_client::KeyValue;
use crate::transport::wire::{self, CompareResult, CompareTarget, CompareValue, Operation, TxnRequest};
use settings::formats::yaml::write_inline;
use settings::tree::value::{Map, Value};

const PREFIX: &str = "/p/config/c/";

/// Executes transactions like etcd. Contains keys with their values and mod revisions.
#[derive(Clone, Debug, Default, PartialEq)]
struct Store {
    keys: BTreeMap<Vec<u8>, (Vec<u8>, i64)>,
    revision: i64,
}

type WrittenRanges = Vec<(Vec<u8>, Vec<u8>)>;

impl Store {
    fn put(&mut self, key: &[u8], value: &str) {
        self.revision += 1;
        self.keys.insert(key.to_vec(), (value.as_bytes().to_vec(), self.revision));
    }

    fn delete(&mut self, key: &[u8]) {
        self.revision += i64::from(self.keys.remove(key).is_some());
    }

    /// Returns whether the conditions held. Panics if etcd would refuse the request.
    fn commit(&mut self, txn: Txn) -> bool {
        let txn = txn.into_request();
        check_width(&txn, MAX_WIDTH);
        let mut touched = WrittenRanges::new();
        let mut after = self.clone();
        after.revision += 1;
        let succeeded = after.execute(txn, &mut touched);
        touched.sort();
        for pair in touched.windows(2) {
            assert!(pair[0].1 <= pair[1].0, "{:?} overlaps with {:?}", pair[0], pair[1]);
        }
        if !touched.is_empty() {
            *self = after;
        }
        succeeded
    }

    fn execute(&mut self, txn: TxnRequest, touched: &mut WrittenRanges) -> bool {
        let succeeded = txn.compare.iter().all(|compare| self.holds(compare));
        for op in if succeeded { txn.success } else { txn.failure } {
            match op.request.unwrap() {
                Operation::RequestPut(put) => {
                    touched.push((put.key.clone(), [put.key.as_slice(), &[0]].concat()));
                    self.keys.insert(put.key, (put.value, self.revision));
                }
                Operation::RequestDeleteRange(delete) => {
                    let end = match delete.range_end.is_empty() {
                        true => [delete.key.as_slice(), &[0]].concat(),
                        false => delete.range_end,
                    };
                    self.keys.retain(|key, _| *key < delete.key || *key >= end);
                    touched.push((delete.key, end));
                }
                Operation::RequestTxn(inner) => drop(self.execute(inner, touched)),
                Operation::RequestRange(_) => panic!("a save reads nothing"),
            }
        }
        succeeded
    }

    fn holds(&self, compare: &wire::Compare) -> bool {
        assert_eq!(compare.target, CompareTarget::Mod as i32);
        let Some(CompareValue::ModRevision(revision)) = compare.target_union else { panic!("{compare:?}") };
        let evaluate = |found: i64| match compare.result {
            result if result == CompareResult::Less as i32 => found < revision,
            result if result == CompareResult::Equal as i32 => found == revision,
            _ => panic!("{compare:?}"),
        };
        if compare.range_end.is_empty() {
            return evaluate(self.keys.get(&compare.key).map_or(0, |(_, revision)| *revision));
        }
        let mut range = self.keys.range(compare.key.clone()..compare.range_end.clone()).peekable();
        if range.peek().is_none() { evaluate(0) } else { range.all(|(_, (_, revision))| evaluate(*revision)) }
    }

    fn stored(&self) -> StoredState {
        let kvs: Vec<_> = self
            .keys
            .iter()
            .map(|(key, (value, mod_revision))| KeyValue {
                key: key.clone(),
                value: value.clone(),
                create_revision: 0,
                mod_revision: *mod_revision,
                version: 0,
                lease: 0,
            })
            .collect();
        StoredState::read(PREFIX, self.revision, &kvs)
    }

    /// Checks that readers see this document and that no other key was changed.
    fn assert_has_document(&self, document: &Map) {
        let stored = self.stored();
        let values = stored.leaves.iter().map(|(key, leaf)| (key.clone(), leaf.value.as_ref().unwrap().value()));
        let document = document.iter().map(|(path, value)| (path.clone().into_bytes(), value.clone()));
        assert!(values.eq(document), "{:?}", stored.leaves.keys());
        for outside in OUTSIDE_KEYS {
            assert!(self.keys.contains_key(outside.as_bytes()), "{outside} is gone");
        }
    }
}

/// Checks the width as etcd does (checkTxnRequest): the number of compares or operations, whichever is larger, added up
/// over the levels of nesting.
fn check_width(txn: &TxnRequest, left: usize) {
    let width = txn.compare.len().max(txn.success.len()).max(txn.failure.len());
    assert!(width <= left, "{width} wide, {left} are left");
    for op in txn.success.iter().chain(&txn.failure) {
        if let Some(Operation::RequestTxn(inner)) = &op.request {
            check_width(inner, left - width);
        }
    }
}

/// Keys outside the configuration that sort next to it.
const OUTSIDE_KEYS: [&str; 4] = ["/p/config/c", "/p/config/c.x", "/p/config/c0", "/p/config/d/a"];

fn store(leaves: &Map) -> Store {
    let mut store = Store::default();
    for key in OUTSIDE_KEYS {
        store.put(key.as_bytes(), "1");
    }
    for (path, value) in leaves {
        store.put(format!("{PREFIX}{path}").as_bytes(), &write_inline(&value.into()));
    }
    store
}

/// At least one leaf (a value with its path), as `flatten` returns them. Few different paths, so that old and new
/// documents overlap.
fn any_leaves() -> impl Strategy<Value = Map> {
    let few = prop::collection::btree_map("[a-c/.]{0,2}|é|\u{10ffff}", any_value::<Value>(), 1..12);
    let many = (1..400usize, 0..3i64).prop_map(|(count, value)| numbered_leaves(count, value));
    prop_oneof![3 => few, 1 => many]
}

/// Leaves without `map_keys`, the list that is stored as a YAML comment behind the value.
fn to_leaves(leaves: &Map) -> flatten::Leaves {
    let leaf = |value: &Value| flatten::Leaf { value: value.into(), map_keys: None };
    leaves.iter().map(|(path, value)| (path.clone(), leaf(value))).collect()
}

fn numbered_leaves(count: usize, value: i64) -> Map {
    (0..count).map(|n| (format!("k{n}"), Value::from(value + (n % 7) as i64))).collect()
}

/// A change by another client between load and save, or none.
#[derive(Clone, Debug)]
enum ConcurrentChange {
    Nothing,
    Put(String),
    Delete(usize),
}

fn any_concurrent_change() -> impl Strategy<Value = ConcurrentChange> {
    prop_oneof![
        Just(ConcurrentChange::Nothing),
        "[a-c/.]{0,2}|k[0-9]{1,3}".prop_map(ConcurrentChange::Put),
        any::<usize>().prop_map(ConcurrentChange::Delete),
    ]
}

proptest! {
    #[test]
    fn whatever_is_stored_is_replaced_by_the_document(old in any_leaves(), new in any_leaves()) {
        let mut store = store(&old);
        let plan = SavePlan::replacing_anything(PREFIX, &to_leaves(&new));
        prop_assert!(store.commit(plan.txn));
        store.assert_has_document(&new);
        prop_assert_eq!(plan.saved.committed_at(store.revision), store.stored());
    }

    #[test]
    fn what_is_known_to_be_stored_is_replaced_by_the_document(
        old in any_leaves(),
        new in any_leaves(),
        meanwhile in any_concurrent_change(),
    ) {
        let mut store = store(&old);
        let known = store.stored();
        let is_small = known.leaves.len() <= MAX_COMPARED_VALUES;
        let must_be_noticed = match &meanwhile {
            ConcurrentChange::Nothing => false,
            ConcurrentChange::Put(path) => {
                store.put(format!("{PREFIX}{path}").as_bytes(), "2");
                true
            }
            ConcurrentChange::Delete(index) => {
                let name = known.leaves.keys().nth(index % known.leaves.len()).unwrap();
                store.delete(&[PREFIX.as_bytes(), name].concat());
                is_small
            }
        };
        let before = store.clone();
        let plan = SavePlan::replacing(PREFIX, &known, &to_leaves(&new));
        if store.commit(plan.txn) {
            prop_assert!(!must_be_noticed, "a change was overlooked");
            store.assert_has_document(&new);
            prop_assert_eq!(plan.saved.committed_at(store.revision), store.stored());
            prop_assert!(store.revision > before.revision, "other clients would not notice it");
        } else {
            prop_assert!(!matches!(meanwhile, ConcurrentChange::Nothing), "refused without a reason");
            prop_assert_eq!(store, before);
        }
    }

    #[test]
    fn what_was_never_saved_is_saved_only_where_nothing_is_stored(old in any_leaves(), new in any_leaves()) {
        let mut occupied = store(&old);
        prop_assert!(!occupied.commit(SavePlan::replacing(PREFIX, &StoredState::default(), &to_leaves(&new)).txn));
        let mut free = store(&Map::new());
        prop_assert!(free.commit(SavePlan::replacing(PREFIX, &StoredState::default(), &to_leaves(&new)).txn));
        free.assert_has_document(&new);
    }
}

proptest! {
    // Each case creates up to 60,000 operations.
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn any_number_of_operations_fits_into_the_widths(count in 1..60_000usize, compares in 0..=MAX_COMPARED_VALUES + 1) {
        let ops = (0..count).map(|n| Op::delete(n.to_string())).collect();
        let txn = with_operations(Txn::new(), compares, ops).into_request();
        check_width(&txn, MAX_WIDTH);
        prop_assert!(nested_width(&txn) <= MAX_WIDTH - compares, "beside the compares");
        prop_assert_eq!(count_operations(&txn), count);
    }
}

/// The largest width of the nested transactions.
fn nested_width(txn: &TxnRequest) -> usize {
    let inner = txn.success.iter().filter_map(|op| match &op.request {
        Some(Operation::RequestTxn(inner)) => Some(inner.success.len() + nested_width(inner)),
        _ => None,
    });
    inner.max().unwrap_or(0)
}

fn count_operations(txn: &TxnRequest) -> usize {
    let count = |op: &wire::RequestOp| match &op.request {
        Some(Operation::RequestTxn(inner)) => count_operations(inner),
        _ => 1,
    };
    txn.success.iter().map(count).sum()
}

/// The keys that a transaction puts and deletes. It must not contain nested ones.
fn writes(txn: Txn) -> BTreeSet<String> {
    let name = |key: Vec<u8>| String::from_utf8(key).unwrap()[PREFIX.len()..].to_owned();
    let write = |op: wire::RequestOp| match op.request.unwrap() {
        Operation::RequestPut(put) => format!("put {}", name(put.key)),
        Operation::RequestDeleteRange(delete) => format!("delete {}", name(delete.key)),
        other => panic!("{other:?}"),
    };
    txn.into_request().success.into_iter().map(write).collect()
}

#[test]
fn a_small_change_writes_the_change_alone() {
    let old = numbered_leaves(100, 0);
    let known = store(&old).stored();
    let mut new = old.clone();
    new.insert("k7".to_owned(), "new".into());
    new.insert("more".to_owned(), 1.into());
    new.remove("k8");
    let plan = SavePlan::replacing(PREFIX, &known, &to_leaves(&new));
    assert_eq!(writes(plan.txn), BTreeSet::from(["put k7", "put more", "delete k8"].map(str::to_owned)));
}

/// The plan of a conditional save.
fn storing(known: &StoredState, document: &Map) -> Txn {
    SavePlan::storing(PREFIX, known, leaves(&to_leaves(document), &known.leaves), Vec::new(), Vec::new()).txn
}

#[test]
fn a_conditional_save_of_any_size_writes_its_differences_and_revives_no_key() {
    let old = numbered_leaves(300, 0);
    let mut changed = old.clone();
    changed.insert("k7".to_owned(), "new".into());
    let mut many = old.clone();
    many.extend(numbered_leaves(200, 1));
    let stored = store(&old);
    let known = stored.stored();
    assert_eq!(writes(storing(&known, &changed)), BTreeSet::from(["put k7".to_owned()]));
    assert_eq!(count_operations(&storing(&known, &many).into_request()), 200);
    for new in [&old, &changed] {
        for deleted in old.keys().map(|name| format!("{PREFIX}{name}").into_bytes()) {
            let mut store = stored.clone();
            store.delete(&deleted);
            store.commit(storing(&known, new));
            assert!(!store.keys.contains_key(&deleted));
        }
    }
}

#[test]
fn a_conditional_save_of_a_large_document_notices_a_restore_from_a_backup() {
    let mut document = numbered_leaves(300, 0);
    let mut backup = store(&document);
    let mut newer = backup.clone();
    newer.put(format!("{PREFIX}k5").as_bytes(), "9");
    document.extend([("k5".to_owned(), 9.into()), ("added".to_owned(), 1.into())]);
    assert!(!backup.commit(storing(&newer.stored(), &document)));
}

#[test]
fn a_save_puts_a_leaf_also_when_none_has_changed() {
    let old = numbered_leaves(3, 0);
    let known = store(&old).stored();
    let mut new = old.clone();
    let plan = SavePlan::replacing(PREFIX, &known, &to_leaves(&new));
    assert_eq!(writes(plan.txn), BTreeSet::from(["put k0".to_owned()]));
    new.remove("k0");
    let writes = writes(SavePlan::replacing(PREFIX, &known, &to_leaves(&new)).txn);
    assert_eq!(writes, BTreeSet::from(["put k1", "delete k0"].map(str::to_owned)));
}

#[test]
fn an_unchanged_value_keeps_its_text_and_new_map_keys_are_a_change() {
    let mut store = store(&numbered_leaves(200, 0));
    store.put(format!("{PREFIX}zip").as_bytes(), "08523 # as printed");
    let known = store.stored();
    let mut new = to_leaves(&numbered_leaves(200, 1));
    new.insert("zip".to_owned(), flatten::Leaf { value: (&Value::from(8523.0)).into(), map_keys: None });
    let zip = |store: &Store| String::from_utf8(store.keys[format!("{PREFIX}zip").as_bytes()].0.clone()).unwrap();
    assert!(store.commit(SavePlan::replacing(PREFIX, &known, &new).txn));
    assert_eq!(zip(&store), "08523 # as printed");
    let known = store.stored();
    new.insert(
        "zip".to_owned(),
        flatten::Leaf { value: (&Value::from(8523.0)).into(), map_keys: Some(vec!["ZIP".to_owned()]) },
    );
    assert!(store.commit(SavePlan::replacing(PREFIX, &known, &new).txn));
    assert_eq!(zip(&store), r#"08523 # ["ZIP"]"#);
}
