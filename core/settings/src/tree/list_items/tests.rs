use super::*;

fn item(id: usize, port: i64) -> Value {
    Map::from([("id".to_owned(), format!("i{id}").as_str().into()), ("port".to_owned(), port.into())]).into()
}

#[test]
fn the_items_of_a_long_list_have_the_origins_that_comparing_all_would_find() {
    let before: Vec<_> = (0..=MAX_COMPARED_ITEMS).map(|id| item(id, 1)).collect();
    let edits: [fn(&mut Vec<Value>); 7] = [
        |items| items[7] = item(7, 2),
        |items| (items[0], items[400]) = (item(0, 2), item(400, 2)),
        |items| items.swap(3, 300),
        |items| drop(items.remove(9)),
        |items| items.insert(5, item(9000, 2)),
        |items| items.push(items[2].clone()),
        |items| items.rotate_left(1),
    ];
    for (number, edit) in edits.into_iter().enumerate() {
        let mut items = before.clone();
        edit(&mut items);
        for finds_copies in [false, true] {
            let found = guess_origins(&items, &before, Value::clone, finds_copies);
            assert_eq!(found, guess_among_all(&items, &before, finds_copies), "{number}, {finds_copies}");
        }
    }
}
