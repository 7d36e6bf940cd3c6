//! Random reads, writes and transactions, which follow from a fixed seed.

use etcd_client::{
    Client, Compare, CompareOp, DeleteOptions, GetOptions, GetResponse, PutOptions, SortOrder, SortTarget, Txn, TxnOp,
    TxnOpResponse, TxnResponse,
};
use fastrand::Rng;

use super::{Responses, describe};

const REQUESTS: u32 = 600;
/// Few keys, so that requests use the same ones.
const KEYS: [&str; 6] = ["a", "a/1", "a/2", "b", "b/1", "c"];

pub(super) async fn run(responses: &mut Responses, client: Client) {
    let mut random = Rng::with_seed(1);
    let mut kv = client.kv_client();
    let mut revision = kv.get("none", None).await.map_or(0, |got| got.header().map_or(0, |header| header.revision()));
    for number in 0..REQUESTS {
        let key = KEYS[random.usize(0..KEYS.len())];
        match random.u32(0..20) {
            0..6 => {
                let options = PutOptions::new().with_prev_key();
                let put = kv.put(key, number.to_string(), Some(options)).await;
                let put = put.map(|put| (put.header().map(|header| header.revision()), put.prev_key().map(describe)));
                responses.add(&format!("{number} put {key}"), put);
            }
            6..12 => {
                let (label, options) = random_get_options(&mut random, revision);
                responses.add(
                    &format!("{number} get {key}{label}"),
                    kv.get(key, Some(options)).await.map(|got| describe_get(&got)),
                );
            }
            12 => {
                let options = random_delete_options(&mut random);
                let deleted = kv.delete(key, Some(options)).await;
                let deleted =
                    deleted.map(|gone| (gone.deleted(), gone.prev_kvs().iter().map(describe).collect::<Vec<_>>()));
                responses.add(&format!("{number} delete {key}"), deleted);
            }
            13 if number % 3 == 0 => {
                let at = random.i64((revision - 20).max(1)..revision + 3);
                responses.add(&format!("{number} compact {at}"), kv.compact(at, None).await.map(drop));
            }
            _ => {
                let txn = transaction(&mut random, revision, 2);
                responses.add(&format!("{number} txn"), kv.txn(txn).await.map(|result| describe_txn(&result)));
            }
        }
        if let Ok(now) = kv.get("none", None).await {
            revision = now.header().map_or(0, |header| header.revision());
        }
    }
}

fn random_get_options(random: &mut Rng, revision: i64) -> (String, GetOptions) {
    let (mut options, mut label) = (GetOptions::new(), String::new());
    match random.u32(0..4) {
        0 => {}
        1 => (options, label) = (options.with_from_key(), " and following".into()),
        _ => (options, label) = (options.with_prefix(), " and below".into()),
    }
    if random.u32(0..3) == 0 {
        let at = random.i64((revision - 30).max(1)..revision + 2);
        label += &format!(" at {at}");
        options = options.with_revision(at);
    }
    if random.bool() {
        let targets = [SortTarget::Key, SortTarget::Create, SortTarget::Mod];
        let target = targets[random.usize(0..3)];
        let order = if random.bool() { SortOrder::Ascend } else { SortOrder::Descend };
        label += &format!(" by {target:?} {order:?}");
        options = options.with_sort(target, order);
    }
    match random.u32(0..6) {
        0 => (options, label) = (options.with_limit(2), label + " limit 2"),
        1 => (options, label) = (options.with_keys_only(), label + " without values"),
        2 => (options, label) = (options.with_count_only(), label + " count"),
        3 => (options, label) = (options.with_max_create_revision(revision / 2), label + " oldest half"),
        _ => {}
    }
    (label, options)
}

fn describe_get(got: &GetResponse) -> (Vec<String>, i64, bool) {
    (got.kvs().iter().map(describe).collect(), got.count(), got.more())
}

fn random_delete_options(random: &mut Rng) -> DeleteOptions {
    let options = DeleteOptions::new().with_prev_key();
    if random.bool() { options.with_prefix() } else { options }
}

fn transaction(random: &mut Rng, revision: i64, depth: u32) -> Txn {
    let compares: Vec<_> = (0..random.usize(0..3)).map(|_| compare(random, revision)).collect();
    let mut branch = || (0..random.usize(0..4)).map(|_| operation(random, revision, depth)).collect::<Vec<_>>();
    let (then, otherwise) = (branch(), branch());
    Txn::new().when(compares).and_then(then).or_else(otherwise)
}

fn compare(random: &mut Rng, revision: i64) -> Compare {
    let key = KEYS[random.usize(0..KEYS.len())];
    let cmp = [CompareOp::Equal, CompareOp::Greater, CompareOp::Less, CompareOp::NotEqual][random.usize(0..4)];
    let nearby_revision = random.i64((revision - 10).max(0)..revision + 2);
    let compare = match random.u32(0..5) {
        0 => Compare::version(key, cmp, random.i64(0..3)),
        1 => Compare::create_revision(key, cmp, if random.bool() { 0 } else { nearby_revision }),
        2 => Compare::mod_revision(key, cmp, nearby_revision),
        3 => Compare::value(key, cmp, random.u32(0..600).to_string()),
        _ => Compare::lease(key, cmp, 0),
    };
    if random.u32(0..3) == 0 { compare.with_prefix() } else { compare }
}

fn operation(random: &mut Rng, revision: i64, depth: u32) -> TxnOp {
    let key = KEYS[random.usize(0..KEYS.len())];
    match random.u32(0..8) {
        0..3 => TxnOp::put(key, random.u32(0..600).to_string(), Some(PutOptions::new().with_prev_key())),
        3..6 => TxnOp::get(key, Some(GetOptions::new().with_prefix())),
        6 => TxnOp::delete(key, Some(random_delete_options(random))),
        _ if depth == 0 => TxnOp::get(key, None),
        _ => TxnOp::txn(transaction(random, revision, depth - 1)),
    }
}

fn describe_txn(result: &TxnResponse) -> (bool, Vec<String>) {
    let operations = result.op_responses().into_iter().map(|operation| match operation {
        TxnOpResponse::Put(put) => format!("put {:?}", put.prev_key().map(describe)),
        TxnOpResponse::Get(got) => format!("{:?}", describe_get(&got)),
        TxnOpResponse::Delete(gone) => format!("{} deleted", gone.deleted()),
        TxnOpResponse::Txn(inner) => format!("{:?}", describe_txn(&inner)),
    });
    (result.succeeded(), operations.collect())
}
