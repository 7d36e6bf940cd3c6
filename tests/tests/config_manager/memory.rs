//! The memory of a configuration follows its number of values. These tests count what their own thread allocates.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

use futures_util::future::{BoxFuture, FutureExt};
use gocore_etcd_core::Result;
use gocore_etcd_core::config::{Document, Manager, Source};
use settings::lookup::typed_at;
use settings::manager::{Engine, Setup};

#[global_allocator]
static ALLOCATOR: Counting = Counting;

struct Counting;

thread_local! {
    static ALLOCATED: Cell<usize> = const { Cell::new(0) };
    static FREED: Cell<usize> = const { Cell::new(0) };
    static PEAK: Cell<usize> = const { Cell::new(0) };
}

// SAFETY: the system's allocator does the work. The counters need no allocation and have no destructor.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATED.set(ALLOCATED.get() + layout.size());
        PEAK.set(PEAK.get().max(ALLOCATED.get().saturating_sub(FREED.get())));
        // SAFETY: the caller keeps the contract of this method.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        FREED.set(FREED.get() + layout.size());
        // SAFETY: the caller keeps the contract of this method.
        unsafe { System.dealloc(block, layout) }
    }
}

struct Bytes {
    allocated: usize,
    /// Those that were not freed again, while the result lives.
    kept: usize,
    /// The most that were in use at once.
    peak: usize,
}

async fn bytes_of<T>(work: impl Future<Output = T>) -> Bytes {
    let before = (ALLOCATED.get(), FREED.get());
    PEAK.set(0);
    let _result = work.await;
    let allocated = ALLOCATED.get() - before.0;
    let peak = PEAK.get().saturating_sub(before.0.saturating_sub(before.1));
    Bytes { allocated, kept: allocated.saturating_sub(FREED.get() - before.1), peak }
}

struct InMemory(Document);

impl Source for InMemory {
    fn name(&self) -> &str {
        "memory"
    }

    fn load(&self) -> BoxFuture<'_, Result<Document>> {
        async { Ok(self.0.clone()) }.boxed()
    }

    fn save<'a>(&'a self, _: &'a Document) -> BoxFuture<'a, Result<i64>> {
        async { Ok(0) }.boxed()
    }
}

fn document(yaml: &str) -> Document {
    Document::from_yaml(yaml).expect("YAML")
}

fn tenants(count: usize) -> Document {
    document(&format!("tenants:\n{}", (0..count).map(|n| format!("  t{n}: {{max_conns: {n}}}\n")).collect::<String>()))
}

#[tokio::test]
async fn a_small_map_takes_a_few_hundred_bytes() {
    let kept = bytes_of(async { tenants(5000) }).await.kept;
    assert!(kept < 5000 * 400, "{kept}");
}

#[tokio::test]
async fn the_aliases_of_a_map_share_it() {
    let yaml = format!("a: &a {}1{}\nb: [{}]", "{a: ".repeat(30), "}".repeat(30), "*a, ".repeat(1000));
    let kept = bytes_of(async { document(&yaml) }).await.kept;
    assert!(kept < 1000 * 100, "{kept}");
}

#[tokio::test]
async fn merging_and_checking_copy_no_map_that_one_layer_has_alone() {
    let allocated = async |count| {
        let source = std::sync::Arc::new(InMemory(tenants(count)));
        let (defaults, overrides) = (document("{port: 1, tenants: {}}"), document("port: 2"));
        let setup = Setup { source: Some(source), defaults, overrides, ..Setup::default() };
        let engine = Engine::new(setup, ()).expect("a manager");
        bytes_of(async { engine.read().await.expect("a candidate") }).await.allocated
    };
    let (few, many) = (allocated(50).await, allocated(5000).await);
    assert!(many < 2 * few, "{few}, {many}");
}

#[tokio::test]
async fn a_getter_allocates_no_more_for_a_miss_in_a_large_map() {
    let allocated = async |count| {
        let document = tenants(count);
        let look_up = async || {
            assert!(typed_at::<u16>(&document, "tenants.nobody.max_conns").is_err());
            assert_eq!(typed_at::<u16>(&document, "Tenants.T7.MAX_CONNS").ok(), Some(7));
        };
        look_up().await;
        bytes_of(look_up()).await.allocated
    };
    assert_eq!(allocated(50).await, allocated(5000).await);
}

#[tokio::test]
async fn an_update_of_one_item_makes_few_copies_of_a_long_list() {
    #[derive(Clone, Default, serde::Serialize, serde::Deserialize)]
    struct Settings {
        items: Vec<Item>,
    }
    #[derive(Clone, serde::Serialize, serde::Deserialize)]
    struct Item {
        a: u32,
        b: String,
    }
    let stored =
        document(&format!("items:\n{}", (0..2000).map(|n| format!("- {{a: {n}, b: x}}\n")).collect::<String>()));
    let copy = bytes_of(async { stored.nested() }).await.kept;
    let manager = Manager::new("app", Settings::default()).source(InMemory(stored));
    manager.read().await.expect("read");
    let change = |settings: &Settings| {
        let mut settings = settings.clone();
        settings.items[7].a = 0;
        settings
    };
    let peak = bytes_of(async { manager.update(change).await.expect("update") }).await.peak;
    assert!(peak < 12 * copy, "{peak}, {copy}");
}
