use std::collections::BTreeSet;

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;

/// Near the ends of blocks and words, and beyond 32 bits.
fn id() -> impl Strategy<Value = u64> {
    let block = prop::sample::select(vec![0, 1, 2, 3, 5, 65, 5 << 20]);
    let local = prop_oneof![0..2_u64, 62..66_u64, 4_094..4_096_u64, 0..4_096_u64];
    (block, local).prop_map(|(block, local)| block * BLOCK_IDS + local)
}

/// Nodes at some distance that get the label, or lose it.
fn commit() -> impl Strategy<Value = (u64, u64, usize, bool)> {
    let length = prop::sample::select(vec![1, 2, 70, 4_096, 9_000]);
    (
        id(),
        length,
        prop::sample::select(vec![1, 1, 1, 3, 500]),
        prop::bool::weighted(0.7),
    )
}

fn check(page: &LabelPage, version: u64, nodes: &BTreeSet<u64>, (first, limit): (u64, usize)) {
    let ahead = || nodes.range(first..).copied();
    for id in first..first + 70 {
        assert_eq!(page.contains(NodeId(id), version), nodes.contains(&id));
    }
    let mut found = vec![NodeId(7)];
    let is_cut = page.fill(NodeId(first), limit, version, &mut found);
    assert!(found[1..].iter().map(|id| id.0).eq(ahead().take(limit)));
    assert_eq!(is_cut, ahead().nth(limit).is_some());

    let block = ahead().next().map(|id| id / BLOCK_IDS);
    let mut mask = Mask::default();
    let of_block = ahead().take_while(|id| Some(id / BLOCK_IDS) == block);
    of_block.for_each(|id| mask.set((id % BLOCK_IDS) as usize, true));
    assert_eq!(
        page.block_from(NodeId(first), version),
        block.zip(Some(mask))
    );

    if let Some((run, is_cut)) = page.run(NodeId(first), limit, version) {
        let count = run.clone().count();
        assert!((1..=limit).contains(&count) && run.eq(ahead().take(count)));
        assert!(is_cut || ahead().nth(count).is_none());
    }
    let last = first + limit as u64;
    assert!(
        !page.covers(NodeId(first), NodeId(last)) || (first..=last).eq(ahead().take(limit + 1))
    );
}

proptest! {
    #[test]
    fn all_kinds_of_pages_answer_as_a_plain_set(
        commits in vec((commit(), prop::bool::weighted(0.3)), 1..8),
        questions in vec((id(), prop_oneof![1..4_usize, 1..9_000_usize]), 6),
    ) {
        let (mut page, mut states, mut built) = (LabelPage::default(), vec![BTreeSet::new()], 0);
        let (mut since, mut lives) = (BTreeMap::new(), Vec::new());
        for (to, ((start, length, step, has), is_absorbed)) in (1..).zip(commits) {
            let ids = (start..start + length).step_by(step);
            for (place, change) in LabelChange::of(ids.clone().map(|id| (NodeId(id), has))) {
                page.delta.append(place, to, change);
            }
            for id in ids {
                match has {
                    true => drop(since.entry(id).or_insert(to)),
                    false => lives.extend(since.remove(&id).map(|from| (id, Life { from, to }))),
                }
            }
            states.push(since.keys().copied().collect());
            if is_absorbed {
                (page, built) = (page.absorb(to, Arc::default()).unwrap(), to);
            }
        }
        lives.extend(since.into_iter().map(|(id, from)| (id, Life { from, to: 99 })));
        let interval = LabelPage::of_interval(lives);
        for (version, nodes) in (0..).zip(&states).skip(built as usize) {
            let fresh = LabelPage::new(nodes.iter().collect(), Arc::default());
            for page in [&page, &fresh, &interval, &interval.at(version).0] {
                questions.iter().for_each(|question| check(page, version, nodes, *question));
            }
        }
    }
}

#[test]
fn a_change_leaves_the_runs_of_other_blocks_whole() {
    let page = LabelPage::new((10..40_000).collect(), Arc::default());
    for (place, change) in LabelChange::of([(NodeId(30_000), false)].into_iter()) {
        page.delta.append(place, 5, change);
    }
    for page in [&page, &page.at(5).0] {
        assert_eq!(page.run(NodeId(0), 9_000, 5), Some((10..9_010, true)));
        assert_eq!(page.run(NodeId(29_999), 2, 5), None);
        assert_eq!(
            page.run(NodeId(33_000), 9_000, 5).unwrap().0,
            33_000..40_000
        );
        assert!(page.covers(NodeId(10), NodeId(28_000)));
    }
}

#[test]
fn a_life_that_two_segments_tell_of_counts_once() {
    let lives = [(5, 9), (1, 3), (5, 7)].map(|(from, to)| (4, Life { from, to }));
    check(
        &LabelPage::of_interval(lives.to_vec()),
        6,
        &BTreeSet::from([4]),
        (0, 9),
    );
}
