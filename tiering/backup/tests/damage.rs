//! Repositories that are damaged or not the right ones.

use std::fs;

use retrograph_backup::{BackupError, Job, Options, Point, RepositoryKey};
use retrograph_heads::TreeHead;
use retrograph_server::ledger_name;

use crate::support::{Site, as_of};

#[test]
fn each_damaged_object_is_named_and_nothing_wrong_is_restored() {
    let (site, other) = (Site::new(), Site::new());
    site.write(1);
    site.back_up().unwrap();
    let service = site.archive();
    for x in [2, 4, 8] {
        site.write(x);
        site.await_restorable("g");
    }
    drop(service);
    other.back_up().unwrap();
    let foreign = fs::read(&other.objects("chunks")[0]).unwrap();

    let objects = [
        site.objects("index"),
        site.objects("chunks"),
        site.objects("log"),
    ]
    .concat();
    let mut noticed = 0;
    for (number, object) in objects.iter().enumerate() {
        let (whole, name) = (
            fs::read(object).unwrap(),
            object.file_name().unwrap().to_str().unwrap(),
        );
        let mut flipped = whole.clone();
        flipped[whole.len() / 2] ^= 4;
        let damages = [
            Some(&whole[..whole.len() - 1]),
            Some(&flipped[..]),
            Some(&foreign[..]),
            Some(&[][..]),
            None,
        ];
        for (kind, damaged) in damages.into_iter().enumerate() {
            match damaged {
                Some(bytes) => fs::write(object, bytes).unwrap(),
                None => fs::remove_file(object).unwrap(),
            }
            let complaint = site.damage();
            // Nothing says that an index should be there, or a segment that has no entries.
            assert!(
                complaint.contains(name)
                    || damaged.is_none() && !object.to_str().unwrap().contains("/chunks/"),
                "{name}, {kind}: {complaint}"
            );
            if kind == number % damages.len() || damaged.is_none() && complaint.contains(name) {
                match site.sum_of_everything(&Point::default()) {
                    Ok(sum) => assert_eq!(sum, 15, "{name}, {kind}"),
                    Err(error) => {
                        assert!(
                            error.contains(name) || error.contains("there is no backup"),
                            "{name}, {kind}: {error}"
                        );
                        noticed += 1;
                    }
                }
            }
        }
        fs::write(object, whole).unwrap();
    }
    assert!(noticed > 10, "{noticed}");
    assert_eq!(site.damage(), "");
    fs::write(site.folder.path().join("repository/index/notes.txt"), "").unwrap();
    assert!(site.damage().contains("notes.txt does not belong"));
    assert_eq!(site.sum_of_everything(&Point::default()), Ok(15));
}

#[test]
fn a_broken_archive_names_the_last_moment_that_can_be_restored() {
    let site = Site::new();
    let service = site.archive();
    site.write(1);
    site.await_restorable("g");
    let before = site.objects("log");
    site.write(2);
    site.await_restorable("g");
    let lost = site.objects("log").split_off(before.len());
    site.write(4);
    drop(service);
    lost.iter()
        .for_each(|segment| fs::remove_file(segment).unwrap());
    let error = site.sum_of_everything(&Point::default()).unwrap_err();
    let time: jiff::Timestamp = error
        .split("--as-of ")
        .nth(1)
        .unwrap()
        .split(',')
        .next()
        .unwrap()
        .parse()
        .unwrap();
    assert_eq!(
        site.sum_of_everything(&as_of(retrograph_graph::ids::SystemTime(
            time.as_microsecond()
        ))),
        Ok(1)
    );
}

#[test]
fn a_repository_takes_only_its_own_key_and_database() {
    let site = Site::new();
    assert!(matches!(site.repository(), Err(BackupError::Store(_))));
    site.write(1);
    site.back_up().unwrap();
    let same_key = Site::with(Some(&site.url), site.options.clone());
    let other_key = Site::with(Some(&site.url), Options::default());
    assert!(
        same_key
            .back_up()
            .unwrap_err()
            .contains("belongs to another database")
    );
    assert!(
        other_key
            .back_up()
            .unwrap_err()
            .contains("was made with another key")
    );
    assert_eq!(same_key.restored_sum("g", None), Ok(1));

    fs::remove_file(site.folder.path().join("repository/repository.json")).unwrap();
    assert_eq!(site.sum_of_everything(&Point::default()), Ok(1));
    assert!(
        other_key
            .back_up()
            .unwrap_err()
            .contains("no valid signature")
    );
    assert!(
        same_key
            .back_up()
            .unwrap_err()
            .contains("belongs to another database")
    );
    site.back_up().unwrap();
    assert!(matches!(
        RepositoryKey::read(&site.folder.path().join("none")),
        Err(BackupError::NoKey(_))
    ));
}

#[test]
fn a_trial_compares_with_a_tree_head_from_elsewhere() {
    let site = Site::new();
    let graph = site.database.graph("g").unwrap();
    let head = || {
        TreeHead::new(
            &ledger_name(&graph).unwrap(),
            graph.ledger_root().0,
            graph.ledger_root().1,
        )
        .unwrap()
    };
    site.write(1);
    let earlier = head();
    site.write(2);
    site.back_up().unwrap();
    site.write(4);
    let forged = TreeHead::new(earlier.origin(), earlier.size(), *head().root()).unwrap();
    let repository = site.repository().unwrap();
    let trial = |head: &TreeHead| {
        repository.restore_on_trial(
            site.folder.path(),
            &Point::default(),
            Some(head),
            &Job::default(),
        )
    };
    trial(&earlier).unwrap();
    for head in [forged, head()] {
        assert!(matches!(trial(&head), Err(BackupError::HeadDiffers { .. })));
    }
}
