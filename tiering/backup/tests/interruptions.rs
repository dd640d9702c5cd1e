//! Jobs that are cancelled, or meet each other.

use std::num::NonZeroU64;
use std::thread;
use std::time::Duration;

use retrograph_backup::{BackupError, Backups, Job, Options, Point};
use retrograph_engine::CancelToken;
use retrograph_server::{BackupRequest, Database, OpenOptions, Repositories};
use retrograph_testing::wait::until;

use crate::support::{SUM, Site, ask};

/// A rate at which the small files of a store pass at once, and its large one does not.
const SLOW: Option<NonZeroU64> = NonZeroU64::new(20_000);

fn filled() -> Site {
    let site = Site::new();
    ask(
        &site.database,
        "g",
        "UNWIND range(1, 10000) AS i CREATE (:Filler {text: randomUUID()})",
    );
    site.write(1);
    site
}

/// Begins a slow backup, and does something once it has uploaded a chunk.
fn slow_backup(site: &Site, meanwhile: impl FnOnce(&CancelToken)) -> Result<(), String> {
    let slow = Backups::attach(
        site.database.clone(),
        Options {
            bytes_per_second: SLOW,
            ..site.options.clone()
        },
        None,
    );
    let (request, cancel) = (
        BackupRequest {
            url: site.url.clone(),
            ..BackupRequest::default()
        },
        CancelToken::new(),
    );
    thread::scope(|scope| {
        let running = scope.spawn(|| {
            slow.back_up(&request, &cancel)
                .map(drop)
                .map_err(|error| error.to_string())
        });
        until("it has begun", || {
            slow.jobs().iter().any(|job| job.done > 0)
        });
        meanwhile(&cancel);
        running.join().unwrap()
    })
}

#[test]
fn a_cancelled_backup_leaves_no_index_and_its_chunks_are_used() {
    let site = filled();
    assert!(
        slow_backup(&site, CancelToken::cancel)
            .unwrap_err()
            .contains("cancelled")
    );
    assert!(site.objects("index").is_empty());
    let left = site.objects("chunks").len();
    site.back_up().unwrap();
    let pruned = site
        .repository()
        .unwrap()
        .prune(Duration::ZERO, Duration::ZERO, true)
        .unwrap();
    assert!(pruned.chunks < left, "{left}, {pruned:?}");
}

#[test]
#[ignore = "slow: make test-long"]
fn a_prune_never_leaves_a_backup_without_its_chunks() {
    for grace in [Duration::ZERO, Duration::from_secs(3_600)] {
        let site = filled();
        let prune = |grace| {
            site.repository()
                .unwrap()
                .prune(Duration::ZERO, grace, false)
                .unwrap()
        };
        let outcome = slow_backup(&site, |_| assert_ne!(prune(grace), Default::default()));
        assert_eq!(outcome.is_ok(), !grace.is_zero(), "{outcome:?}");
        assert_eq!(site.objects("index").len(), usize::from(outcome.is_ok()));
        site.back_up().unwrap();
        prune(Duration::ZERO);
        assert_eq!(site.damage(), "");
        assert_eq!(site.sum_of_everything(&Point::default()), Ok(1));
    }
}

#[test]
fn two_backups_at_once_are_both_whole() {
    let site = filled();
    slow_backup(&site, |_| site.back_up().unwrap()).unwrap();
    assert_eq!(
        (site.objects("index").len(), site.damage()),
        (2, String::new())
    );
}

#[test]
fn a_cancelled_restore_cannot_be_served_and_resumes() {
    let site = filled();
    site.back_up().unwrap();
    let (repository, data, cancel) = (
        site.repository().unwrap(),
        site.folder.path().join("restored"),
        CancelToken::new(),
    );
    let restore = |job: &Job| repository.restore_everything(&data, &Point::default(), false, job);
    let slow = Job::new(cancel.clone(), SLOW);
    thread::scope(|scope| {
        let running = scope.spawn(|| restore(&slow));
        until("it has `system`", || slow.progress().1 > 150_000);
        assert!(matches!(
            restore(&Job::default()),
            Err(BackupError::Occupied { .. })
        ));
        cancel.cancel();
        assert!(matches!(
            running.join().unwrap(),
            Err(BackupError::Cancelled)
        ));
    });
    let refused = Database::open(&data, OpenOptions::creating())
        .err()
        .unwrap()
        .to_string();
    assert!(
        refused.contains("run `retrograph restore` again"),
        "{refused}"
    );
    restore(&Job::default()).unwrap();
    assert!(matches!(
        restore(&Job::default()),
        Err(BackupError::Occupied { .. })
    ));
    assert_eq!(
        ask(
            &Database::open(&data, OpenOptions::default()).unwrap(),
            "g",
            SUM
        ),
        Some(1)
    );
}
