//! Both sides of the protocol against each other, and against plain intersection.

mod vectors;

use std::collections::BTreeSet;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use retrograph_keys::{FileKeys, KeyStore as _, Seal};

use crate::*;

fn selectors(numbers: &BTreeSet<u32>) -> Vec<Selector> {
    Vec::from_iter(
        numbers
            .iter()
            .filter_map(|number| Rule::Text.apply(&number.to_string()).expect("short")),
    )
}

fn committed(mut asker: Asker, numbers: &BTreeSet<u32>) -> (Asker, Question) {
    selectors(numbers)
        .chunks(CHUNK_POINTS)
        .try_for_each(|chunk| asker.push(chunk))
        .expect("blinded");
    let question = Question {
        run: "0".repeat(32),
        offer: "people".to_owned(),
        mode: Mode::Lookup,
        normalize: Rule::Text,
        elements: numbers.len() as u64,
        root: Some(asker.root()),
    };
    (asker, question)
}

fn lookup_set(key: &lookup::Key, numbers: &BTreeSet<u32>) -> (EvaluatedSet, Reply) {
    let outputs = selectors(numbers)
        .into_iter()
        .map(|selector| key.output(&selector).expect("evaluated"));
    let elements = outputs.zip(numbers.iter().map(|number| format!("[[{number}]]")));
    let set = EvaluatedSet::of_outputs(elements.collect()).expect("small");
    let reply = Reply {
        question: String::new(),
        public_key: Some(hex::encode(key.public())),
        metadata: vec!["number".to_owned()],
        entries: set.entries(),
        entry_bytes: set.entry_bytes(),
        hash: set.hash().to_string(),
    };
    (
        EvaluatedSet::received(set.bytes().to_vec(), &reply).expect("committed"),
        reply,
    )
}

#[test]
fn lookups_and_counts_agree_with_plain_intersection() {
    let mut rng = StdRng::seed_from_u64(9497);
    for (asked, offered) in [(1, 0), (1, 900), (40, 40), (700, 300)] {
        let mut draw = |size| BTreeSet::from_iter((0..size).map(|_| rng.random_range(0..2_000u32)));
        let (ours, theirs) = (draw(asked), draw(offered));
        let common = Vec::from_iter(ours.intersection(&theirs).copied());

        let key = lookup::Key::derive(&[1; 32], b"").expect("a key");
        let ((set, reply), (asker, question)) = (
            lookup_set(&key, &theirs),
            committed(Asker::for_lookup([2; 32]), &ours),
        );
        let mut found = Vec::new();
        for index in 0..question.chunks() {
            let chunk = asker.chunk(index).expect("a chunk");
            question
                .check_chunk(index, &chunk.points, &chunk.path)
                .expect("committed");
            let answer = key.evaluate(&chunk.points).expect("evaluated");
            for Match { index, rows } in asker
                .matches(index, &answer, &reply, &set)
                .expect("verified")
            {
                let number = *ours.iter().nth(index).expect("ours");
                assert_eq!(rows, [[number]]);
                found.push(number);
            }
        }
        assert_eq!(found, common);

        let key = count::Key::derive(&[1; 32], b"run").expect("a key");
        let set = EvaluatedSet::of_tags(
            selectors(&theirs)
                .iter()
                .map(|it| key.tag(it).expect("a tag"))
                .collect(),
        );
        let (asker, _) = committed(Asker::for_count([2; 32]).expect("a key"), &ours);
        let points = Vec::from_iter(
            (0..)
                .map_while(|index| asker.chunk(index))
                .flat_map(|chunk| chunk.points),
        );
        let mut evaluated = key.evaluate(&points).expect("evaluated");
        count::shuffle(&mut evaluated).expect("distinct");
        assert_eq!(asker.count(&evaluated, &set), Ok(common.len() as u64));
    }
}

#[test]
fn the_responder_refuses_bad_and_uncommitted_points() {
    let (asker, question) = committed(Asker::for_lookup([2; 32]), &(0..513).collect());
    let [first, last] = [0, 1].map(|index| asker.chunk(index).expect("a chunk"));
    let lookup = lookup::Key::derive(&[1; 32], b"").expect("a key");
    let count = count::Key::derive(&[1; 32], b"").expect("a key");
    for bad in [&[0; 32][..], &[0xff; 32], &[1; 32], &last.points[..31]] {
        let points = [&last.points, bad].concat();
        assert_eq!(lookup.evaluate(&points).err(), Some(PsiError::BadPoint));
        assert_eq!(count.evaluate(&points), Err(PsiError::BadPoint));
    }
    assert_eq!(
        count::shuffle(&mut last.points.repeat(2)),
        Err(PsiError::RepeatedPoint)
    );
    for (index, points, path) in [
        (0, &last.points[..], &last.path),
        (1, &first.points[..32], &last.path),
        (1, &last.points[..], &Vec::new()),
        (2, &last.points[..], &last.path),
        (u64::MAX, &last.points[..], &last.path),
    ] {
        assert_eq!(
            question.check_chunk(index, points, path),
            Err(PsiError::NotCommitted(index))
        );
    }
    // A chunk under the root that is larger than the declared size would be evaluated without being charged.
    let understated = Question {
        elements: 513,
        ..committed(Asker::for_lookup([2; 32]), &(0..600).collect()).1
    };
    let large = committed(Asker::for_lookup([2; 32]), &(0..600).collect())
        .0
        .chunk(1)
        .expect("a chunk");
    assert!(
        understated
            .check_chunk(1, &large.points, &large.path)
            .is_err()
    );
}

#[test]
fn the_asker_notices_another_key_or_another_set() {
    let numbers = (0..4).collect();
    let [key, other] =
        [b"one", b"two"].map(|info| lookup::Key::derive(&[1; 32], info).expect("a key"));
    let ((set, reply), (asker, _)) = (
        lookup_set(&key, &numbers),
        committed(Asker::for_lookup([2; 32]), &numbers),
    );
    let points = asker.chunk(0).expect("a chunk").points;
    let mut swapped = key.evaluate(&points).expect("evaluated");
    swapped.points.rotate_left(POINT_BYTES);
    for answer in [swapped, other.evaluate(&points).expect("evaluated")] {
        assert_eq!(
            asker.matches(0, &answer, &reply, &set),
            Err(PsiError::BadProof)
        );
    }
    let (smaller, _) = lookup_set(&key, &(1..5).collect());
    assert!(EvaluatedSet::received(smaller.bytes().to_vec(), &reply).is_err());
    for (entries, entry_bytes) in [(1, 0), (usize::MAX, 16), (1 << 30, 16)] {
        assert!(
            Reply {
                entries,
                entry_bytes,
                ..reply.clone()
            }
            .check()
            .is_err()
        );
    }
}

#[test]
fn entries_do_not_show_the_metadata_or_its_length() {
    let key = lookup::Key::derive(&[1; 32], b"").expect("a key");
    let outputs = Vec::from_iter(
        selectors(&(0..2).collect())
            .iter()
            .map(|it| key.output(it).expect("evaluated")),
    );
    let set = |long: usize| {
        EvaluatedSet::of_outputs(vec![
            (outputs[0], "[[1]]".into()),
            (outputs[1], format!("[[\"{}\"]]", "x".repeat(long))),
        ])
    };
    let small = set(40).expect("small");
    assert_eq!((small.entries(), small.entry_bytes()), (2, 16 + 64 + 16));
    assert!(
        !small
            .bytes()
            .windows(4)
            .any(|bytes| bytes == b"xxxx" || bytes == b"    ")
    );
    assert_eq!(set(METADATA_BYTES_MAX).err(), Some(PsiError::LongMetadata));
}

#[test]
fn a_commitment_holds_only_as_it_was_signed() {
    let folder = tempfile::tempdir().expect("a folder");
    let keys = FileKeys::open(
        &folder.path().join("keys"),
        Seal::MachineKey(folder.path().join("seal")),
    )
    .expect("keys");
    let key = keys
        .create(&"partner".parse().expect("a name"), 0)
        .expect("a key")
        .key;
    let (_, question) = committed(Asker::for_lookup([2; 32]), &(0..4).collect());
    let mut note = question.note(&key).expect("valid");
    note.sign(&keys, &key).expect("signed");
    let note = note.to_string();
    let read = Signed::<Question>::read(&note).expect("it holds");
    assert_eq!((&read.statement, &read.key), (&question, &key));
    assert!(Signed::<Question>::read(&note.replace("\"elements\":4", "\"elements\":3")).is_err());
    assert!(Signed::<Reply>::read(&note).is_err());
    for wrong in [
        Question {
            elements: 0,
            ..question.clone()
        },
        Question {
            elements: 5_000_001,
            ..question.clone()
        },
        Question {
            root: None,
            ..question.clone()
        },
        Question {
            mode: Mode::Stream,
            ..question.clone()
        },
        Question {
            run: "1".into(),
            ..question.clone()
        },
        Question {
            offer: "a\nb".into(),
            ..question.clone()
        },
    ] {
        assert!(wrong.check().is_err(), "{wrong:?}");
    }
}
