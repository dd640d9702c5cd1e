//! Sorted pages against a set of rows for each version.

use std::collections::BTreeSet;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;

fn some_row(random: &mut StdRng) -> Key {
    let length = random.random_range(0..4);
    let value = (0..length).map(|_| [1, 2, 0xff][random.random_range(0..3)]);
    let mut row: Key = value.chain([0]).collect();
    row.extend([0, 1, 255, 256, 1_u64 << 40][random.random_range(0..5)].to_be_bytes());
    row
}

fn check(page: &SortedPage, version: u64, rows: &BTreeSet<Key>, random: &mut StdRng) {
    let [lower, upper] = [(); 2].map(|()| {
        let mut bound = some_row(random);
        bound.truncate(random.random_range(0..16));
        bound
    });
    let mut expected: Vec<_> = rows
        .iter()
        .filter(|row| (&lower..&upper).contains(row))
        .cloned()
        .collect();
    let (mut from, mut elements, limit) = (lower.clone(), Vec::new(), random.random_range(1..50));
    while let Some(last) = page.elements((&from, &upper), version, limit, |id| id, &mut elements) {
        assert_eq!(elements.len() % limit, 0);
        from = prefix_end(&last);
    }
    assert_eq!(
        elements,
        Vec::from_iter(expected.iter().map(|row| parts(row).1))
    );
    for part in [[2, 2], [0xff, 0], [0, 1]] {
        let has = |row: &[u8]| parts(row).0.windows(2).any(|own| own == part);
        let mut having = expected.iter().filter(|row| has(row));
        let visit = |row: &[u8]| {
            assert!(!has(row) || having.next().unwrap()[..] == *row);
            Ok(ControlFlow::Continue(None))
        };
        page.scan_for(&part, (&lower, &upper), version, visit)
            .unwrap();
        assert_eq!(having.next(), None);
    }
    for skips in [false, true] {
        let mut found = Vec::new();
        let visit = |row: &[u8]| {
            found.push(Key::from(row));
            Ok(ControlFlow::Continue(
                skips.then(|| prefix_end(parts(row).0).to_vec()),
            ))
        };
        page.scan((&lower, &upper), version, visit).unwrap();
        expected.dedup_by(|next, before| skips && parts(next).0 == parts(before).0);
        assert_eq!(found, expected);
    }
    let cut = page.near_end((&lower, &upper), 4);
    assert!(
        cut.as_ref()
            .is_none_or(|cut| (&lower..&upper).contains(&cut))
    );
    let cut = cut.unwrap_or(lower);
    assert!(
        rows.iter()
            .filter(|row| (&cut..&upper).contains(row))
            .count()
            <= 9
    );
}

#[test]
fn every_version_has_its_rows_in_order() {
    let random = &mut StdRng::seed_from_u64(1);
    let (mut page, mut first) = (SortedPage::default(), 0);
    let mut versions = vec![BTreeSet::new()];
    for version in 1..200 {
        let mut rows = versions[version - 1].clone();
        // Some say what is so already, as those do that a page has in its base, too.
        for row in BTreeSet::from_iter((0..8).map(|_| some_row(random))) {
            let is_there = random.random_bool(0.6);
            page.delta
                .append(0, version as u64, (row.clone(), is_there));
            rows.remove(&row);
            rows.extend(is_there.then_some(row));
        }
        versions.push(rows);
        assert!(page.is_ordered(version as u64 - 1) && !page.is_ordered(version as u64));
        page.order_changes();
        if version % 25 == 0 {
            (page, first) = (
                page.absorb(version as u64, Arc::default()).unwrap(),
                version,
            );
        }
        for (version, rows) in (0..).zip(&versions).skip(first) {
            check(&page, version, rows, random);
        }
    }
    let entries = (0..).zip(&versions).flat_map(|(from, rows)| {
        rows.iter()
            .map(move |row| (row.clone(), Life { from, to: from + 1 }))
    });
    let page = SortedPage::of_interval(entries.clone().chain(entries).collect());
    for (version, rows) in (0..).zip(&versions) {
        check(&page, version, rows, random);
    }
}

#[test]
fn too_many_changes_are_left_to_the_store() {
    let page = SortedPage::default();
    for element in 0..=u64::from(ORDERED_MAX) {
        page.delta
            .append(0, 5, (Key::from(&element.to_be_bytes()), true));
    }
    assert!(page.absorb(5, Arc::default()).is_none());
    assert!(page.is_ordered(4) && !page.is_ordered(5));
}
