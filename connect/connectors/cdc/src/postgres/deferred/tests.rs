use connect_api::Value;
use proptest::prelude::*;

use super::*;
use crate::postgres::pgoutput::Attribute;
use crate::tests::Fixture;

/// A key and a value.
type Row = [i32; 2];

/// A consumer that rejects an insert of an existing key, and a change to a row that it lacks.
struct Model {
    table: Arc<Table>,
    relation: Relation,
    deferred: DeferredRows,
    copy: Vec<Vec<Value>>,
}

fn values(row: Row) -> Vec<Value> {
    row.map(Value::Int32).to_vec()
}

impl Model {
    fn new(rows: &[Row]) -> Model {
        let table = Fixture::new("", None).table;
        let column = |name: &str| Attribute {
            name: name.into(),
            type_id: 23,
            modifier: -1,
            is_identity: true,
        };
        let columns = vec![column("id"), column("item")];
        let relation =
            Relation { id: 1, name: table.name().clone(), has_full_identity: true, columns };
        Model {
            table,
            relation,
            deferred: DeferredRows::default(),
            copy: rows.iter().copied().map(values).collect(),
        }
    }

    fn write(&mut self, old: Option<Row>, new: Option<Row>) {
        let change = match (old.map(values), new.map(values)) {
            (None, None) => return,
            (None, Some(row)) => Change::Insert(row),
            (Some(row), None) => Change::Delete(row),
            (before, Some(after)) => Change::Update { before, after, unsent: Vec::new() },
        };
        let tuple = |row: Option<Row>| -> Vec<Datum> {
            row.iter().flatten().map(|value| Datum::Text(value.to_string().into())).collect()
        };
        let versions = RowVersions::detach(&self.relation, &mut tuple(old), &mut tuple(new));
        let logged =
            LoggedChange { table: Arc::clone(&self.table), change, part: Part::Whole, lsn: 0 };
        if let Some(logged) = self.deferred.add(logged, &versions) {
            self.consume(logged);
        }
    }

    fn consume(&mut self, logged: LoggedChange) {
        let (old, new) = match logged.change {
            Change::Insert(row) => (None, Some(row)),
            Change::Update { before, after, .. } => (before, Some(after)),
            Change::Delete(row) => (Some(row), None),
            Change::Truncate => (None, None),
        };
        if let Some(old) = old.filter(|_| logged.part != Part::NewKey) {
            self.copy.remove(self.copy.iter().position(|row| *row == old).unwrap());
        }
        if let Some(new) = new.filter(|_| logged.part != Part::OldKey) {
            assert!(self.copy.iter().all(|row| row[0] != new[0]));
            self.copy.push(new);
        }
    }

    fn consume_released(&mut self) {
        while let Some(logged) = self.deferred.next_released() {
            self.consume(logged);
        }
    }

    fn commit_and_expect(mut self, rows: &[Row]) {
        self.deferred.commit();
        self.consume_released();
        assert_eq!(self.copy.len(), rows.len());
        assert!(rows.iter().all(|row| self.copy.contains(&values(*row))));
        assert!(self.deferred.by_id.is_empty() && !self.deferred.has_overflowed(1));
    }
}

#[test]
fn releases_oldest_rows_at_the_limit() {
    let rows: [Row; 20] = std::array::from_fn(|id| [id as i32; 2]);
    let shift = |[id, value]: Row| [id + 1, value];
    let mut model = Model::new(&rows);
    for row in rows {
        model.write(Some(row), Some(shift(row)));
        model.deferred.shrink_to(4 * CHANGE_OVERHEAD);
        model.consume_released();
        assert!(model.deferred.rows.len() < 4);
    }
    assert!(model.deferred.has_overflowed(1));
    model.commit_and_expect(&rows.map(shift));
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn copy_matches_table_after_any_transaction(
        writes in prop::collection::vec((0..6_usize, prop::option::weighted(0.8, [0..4, 0..3])), 0..20),
    ) {
        let mut rows = vec![[0, 0], [1, 1], [2, 2]];
        let mut model = Model::new(&rows);
        for (index, new) in writes {
            model.write((index < rows.len()).then(|| rows.swap_remove(index)), new);
            rows.extend(new);
        }
        let mut keys = HashSet::new();
        for duplicate in rows.extract_if(.., |[key, _]| !keys.insert(*key)) {
            model.write(Some(duplicate), None);
        }
        model.commit_and_expect(&rows);
    }
}
