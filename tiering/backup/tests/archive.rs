//! Where the archive meets other features.

use std::process::Command;

use retrograph_backup::{Backups, Job, Point};
use retrograph_engine::AsOf;
use retrograph_graph::CommitInfo;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_server::{Database, OpenOptions, Repositories};
use retrograph_testing::wait::until;

use crate::support::{SUM, Site, as_of, ask};

#[test]
fn a_moment_outside_of_the_repository_is_refused() {
    let site = Site::new();
    let first = site.write(1);
    site.write(2);
    site.back_up().unwrap();
    let late = site.write(4);
    for refused in [
        site.restored_sum("g", Some(AsOf::Time(late))),
        site.restored_sum("g", Some(AsOf::Version(Version(3)))),
        site.sum_of_everything(&as_of(late)),
    ] {
        assert!(
            refused.as_ref().unwrap_err().contains("only up to version"),
            "{refused:?}"
        );
    }
    assert!(
        site.sum_of_everything(&as_of(SystemTime(1)))
            .unwrap_err()
            .contains("the oldest backup")
    );
    assert!(
        site.restored_sum("other", None)
            .unwrap_err()
            .contains("no backup of a graph `other`")
    );
    assert_eq!(site.restored_sum("g", Some(AsOf::Time(first))), Ok(1));
    site.write(8);
    site.back_up().unwrap();
    assert_eq!(
        site.restored_sum("g", Some(AsOf::Time(late))),
        Ok(7),
        "the next backup has it in its history"
    );
    assert_eq!(
        site.restored_sum("g", Some(AsOf::Version(Version(3)))),
        Ok(7)
    );
}

#[test]
fn graphs_that_are_forked_renamed_and_dropped_come_back() {
    let site = Site::new();
    let _service = site.archive();
    site.write(1);
    site.database
        .fork_graph_by("g", "fork", None, Default::default())
        .unwrap();
    site.await_restorable("fork");
    ask(&site.database, "fork", "CREATE INDEX FOR (n:N) ON (n.x)");
    ask(&site.database, "fork", "CREATE (:N {x: 10})");
    site.database.rename_graph("fork", "renamed").unwrap();
    assert_eq!(site.restored_sum("renamed", None), Ok(11));

    let last = site.write(2);
    site.database.drop_graph("g").unwrap();
    assert_eq!(site.restored_sum("g", None), Ok(3));
    assert_eq!(site.sum_of_everything(&as_of(last)), Ok(3));
    let listed = site.repository().unwrap().list().unwrap().graphs;
    assert!(
        listed
            .iter()
            .any(|listed| listed.graph == "g" && listed.until >= last)
    );

    site.database.create_graph("g").unwrap();
    site.write(100);
    site.await_restorable("g");
    assert_eq!(site.restored_sum("g", None), Ok(100));
    assert_eq!(site.restored_sum("g", Some(AsOf::Time(last))), Ok(3));
}

#[test]
fn a_gap_is_counted_and_closed_by_a_backup() {
    let site = Site::new();
    drop(site.archive());
    let site = site.reopened(|data| {
        let database = Database::open(data, OpenOptions::default()).unwrap();
        ask(&database, "g", "CREATE (:N {x: 1})");
        database.flush().unwrap();
    });
    let service = site.archive();
    assert!(site.backups.statistics().unwrap().archive_gaps > 0);
    site.write(2);
    site.database.flush().unwrap();
    drop(service);
    assert_eq!(site.sum_of_everything(&Point::default()), Ok(3));
    assert_eq!(site.damage(), "");
}

#[test]
fn a_restored_database_archives_to_the_same_repository() {
    let mut site = Site::new();
    let service = site.archive();
    let [first, second] = [1, 2].map(|x| site.write(x));
    drop(service);
    let data = site.folder.path().join("restored");
    site.repository()
        .unwrap()
        .restore_everything(&data, &as_of(first), false, &Job::default())
        .unwrap();
    site.database = Database::open(&data, OpenOptions::default()).unwrap();
    site.database
        .confirm_restore(CommitInfo::default())
        .unwrap();
    site.backups = Backups::attach(site.database.clone(), site.options.clone(), None);
    let service = site.archive();
    site.write(10);
    drop(service);
    assert_eq!(ask(&site.database, "g", SUM), Some(11));
    assert_eq!(site.sum_of_everything(&Point::default()), Ok(11));
    assert_eq!(
        site.sum_of_everything(&as_of(second)),
        Ok(3),
        "the first timeline stays"
    );
}

#[test]
fn an_older_copy_of_the_directory_does_not_spoil_the_archive() {
    let site = Site::new().reopened(|data| {
        assert!(
            Command::new("cp")
                .arg("-a")
                .arg(data)
                .arg(data.with_extension("copy"))
                .status()
                .unwrap()
                .success()
        )
    });
    let service = site.archive();
    site.write(1);
    drop(service);
    let site = site.reopened(|data| {
        std::fs::remove_dir_all(data).unwrap();
        std::fs::rename(data.with_extension("copy"), data).unwrap();
    });
    site.write(50);
    site.write(50);
    let service = site.start();
    until("it is refused", || {
        site.backups.statistics().unwrap().failures > 0
    });
    drop(service);
    assert_eq!(site.sum_of_everything(&Point::default()), Ok(1));
}

fn load_in_bulk(database: &Database, x: i64) {
    let mut loader = database.graph("g").unwrap().bulk().unwrap();
    let (label, key) = (loader.label_id("N"), loader.key_id("x"));
    loader
        .create_node(&[label], vec![(key, Value::Int(x))])
        .unwrap();
    loader.commit(Default::default()).unwrap();
}

#[test]
fn a_bulk_load_is_archived_and_one_without_the_archive_is_a_gap() {
    let site = Site::new();
    let service = site.archive();
    let backups = site.objects("index").len();
    load_in_bulk(&site.database, 1);
    drop(service);
    assert_eq!(site.objects("index").len(), backups);
    assert_eq!(site.sum_of_everything(&Point::default()), Ok(1));

    // The log is not flushed, so it still has the entry of this load, but not its files.
    let site = site
        .reopened(|data| load_in_bulk(&Database::open(data, OpenOptions::default()).unwrap(), 2));
    let service = site.archive();
    assert_eq!(site.backups.statistics().unwrap().archive_gaps, 1);
    site.write(4);
    drop(service);
    assert_eq!(site.sum_of_everything(&Point::default()), Ok(7));
}

#[test]
fn a_graph_is_not_dropped_while_the_archive_lacks_its_commits_and_a_restart_hides_no_failure() {
    let site = Site::new();
    let service = site.archive();
    let (repository, away) = (
        site.folder.path().join("repository"),
        site.folder.path().join("away"),
    );
    std::fs::rename(&repository, &away).unwrap();
    std::fs::write(&repository, "").unwrap();
    site.write(7);
    let refusal = site.database.drop_graph("g").unwrap_err().to_string();
    assert!(
        refusal.contains("the archive lacks its last commits"),
        "{refusal}"
    );
    let before = site.backups.statistics().unwrap();
    drop(service);

    let site = site.reopened(|_| {});
    let _service = site.start();
    let after = site.backups.statistics().unwrap();
    assert!(after.age >= before.age && after.archive_lag >= before.archive_lag);
    until("the failure is listed", || {
        site.backups
            .jobs()
            .iter()
            .any(|job| job.kind == "archive" && job.outcome.as_ref().is_some_and(Result::is_err))
    });
    std::fs::remove_file(&repository).unwrap();
    std::fs::rename(&away, &repository).unwrap();
    site.database.drop_graph("g").unwrap();
    assert_eq!(site.restored_sum("g", None), Ok(7));
}

#[test]
fn a_graph_that_is_dropped_before_its_first_backup_comes_back() {
    let site = Site::new();
    let _service = site.archive();
    site.database.create_graph("young").unwrap();
    ask(&site.database, "young", "CREATE (:N {x: 5})");
    site.database.drop_graph("young").unwrap();
    site.database.create_graph("later").unwrap();
    site.await_restorable("g");
    assert_eq!(site.restored_sum("young", None), Ok(5));
}

#[test]
fn the_archive_continues_a_backup_that_is_the_first_to_see_a_graph() {
    let site = Site::new();
    let _service = site.archive();
    site.database.create_graph("young").unwrap();
    site.back_up().unwrap();
    ask(&site.database, "young", "CREATE (:N {x: 5})");
    let written = site.database.system_graph().now();
    site.await_restorable("young");
    let listed = site.repository().unwrap().list().unwrap().graphs;
    let mut of_young = listed.iter().filter(|listed| listed.graph == "young");
    assert!(of_young.all(|listed| listed.until >= written));
}
