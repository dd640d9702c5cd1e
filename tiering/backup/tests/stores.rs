//! The life of a repository, in each kind of store.

use std::io::{self, Read};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use retrograph_backup::{Credentials, Job, Point};
use retrograph_engine::AsOf;
use retrograph_objects::Objects;
use retrograph_testing::object_store::ObjectStore;

use crate::support::{Site, as_of, ask};

fn live_through(site: &Site) {
    ask(
        &site.database,
        "g",
        "UNWIND range(1, 20000) AS i CREATE (:Filler {text: randomUUID()})",
    );
    site.write(1);
    let service = site.archive();
    let [second, _] = [2, 4].map(|x| site.write(x));
    assert_eq!(site.restored_sum("g", Some(AsOf::Time(second))), Ok(3));
    site.back_up().unwrap();
    site.write(8);
    drop(service);
    assert_eq!(site.sum_of_everything(&as_of(second)), Ok(3));
    assert_eq!(site.sum_of_everything(&Point::default()), Ok(15));

    let repository = site.repository().unwrap();
    let mut listed = repository.list().unwrap().graphs;
    listed.retain(|listed| listed.graph == "g");
    let (first, last) = (&listed[0], listed.last().unwrap());
    assert!(
        first.uploaded > 200_000 && last.uploaded < first.uploaded / 10,
        "{listed:#?}"
    );
    assert!(
        first.from < second && first.until == last.until && last.from < last.until,
        "{listed:#?}"
    );

    let pruned = repository
        .prune(Duration::ZERO, Duration::ZERO, false)
        .unwrap();
    assert!(
        pruned.backups.contains(&first.backup) && pruned.chunks > 0,
        "{pruned:?}"
    );
    assert_eq!(site.damage(), "");
    let restored = repository
        .restore_on_trial(site.folder.path(), &Point::default(), None, &Job::default())
        .unwrap();
    assert_eq!(restored.graphs.len(), 2);
    assert!(
        site.sum_of_everything(&as_of(second))
            .unwrap_err()
            .contains("the oldest backup is of")
    );
    assert_eq!(
        site.restored_sum("g", Some(AsOf::Time(second))),
        Ok(3),
        "one graph reaches back as far as its history"
    );
}

#[test]
fn in_a_directory() {
    let site = Site::new();
    ask(
        &site.database,
        "g",
        "CREATE (:Confidential {text: 'confidential'})",
    );
    live_through(&site);
    for object in site.objects("") {
        let text = String::from_utf8_lossy(&std::fs::read(&object).unwrap()).to_lowercase();
        assert!(
            !text.contains("confidential") && !text.contains("system"),
            "{object:?}"
        );
    }
}

#[test]
fn in_azure() {
    let Some(store) = ObjectStore::start("azure") else {
        return;
    };
    live_through(&Site::at("az://plain/a prefix/prod", &store.variables));
}

fn changed(variables: &[(String, String)], name: &str, value: &str) -> Vec<(String, String)> {
    [variables, &[(name.to_owned(), value.to_owned())]].concat()
}

/// Passes connections on to an endpoint. It breaks every other one off, in the request or in the answer.
fn unreliable(endpoint: &str) -> String {
    let (listener, to) = (
        TcpListener::bind("127.0.0.1:0").unwrap(),
        endpoint.trim_start_matches("http://").to_owned(),
    );
    let address = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for (number, client) in listener.incoming().enumerate() {
            let (client, Ok(server)) = (client.unwrap(), TcpStream::connect(&to)) else {
                return;
            };
            let limits = [
                [300, u64::MAX],
                [2_000_000; 2],
                [u64::MAX, 20],
                [2_000_000; 2],
            ][number % 4];
            for ((from, to), limit) in [(&client, &server), (&server, &client)]
                .into_iter()
                .zip(limits)
            {
                let (from, mut to) = (from.try_clone().unwrap(), to.try_clone().unwrap());
                thread::spawn(move || {
                    let _ = io::copy(&mut (&from).take(limit), &mut to);
                    let _ = [from, to].map(|socket| socket.shutdown(Shutdown::Both));
                });
            }
        }
    });
    address
}

#[test]
fn in_s3() {
    let Some(store) = ObjectStore::start("s3") else {
        return;
    };
    live_through(&Site::at("s3://plain/prod", &store.variables));

    let refused = Site::at(
        "s3://plain/other",
        &changed(&store.variables, "AWS_SECRET_ACCESS_KEY", "wrong"),
    )
    .back_up()
    .unwrap_err();
    assert!(
        refused.contains("access to s3://plain/other/repository.json is denied"),
        "{refused}"
    );

    let site = Site::at(
        "s3://plain/unreliable",
        &changed(
            &store.variables,
            "AWS_ENDPOINT_URL",
            &unreliable(&store.variables[0].1),
        ),
    );
    site.write(5);
    // A request fails for good if all of its attempts happen to be broken off.
    assert!((0..5).any(|_| site.back_up().is_ok()));
    assert_eq!(
        (0..5).find_map(|_| site.sum_of_everything(&Point::default()).ok()),
        Some(5)
    );

    let locked = Site::at("s3://locked/prod", &store.variables);
    live_through(&locked);
    // Under Object Lock a delete only hides an object.
    let objects = Objects::open(
        &locked.url,
        &Credentials::default().with(store.variables.clone()),
        false,
    )
    .unwrap();
    let chunks = Vec::from_iter(
        objects
            .list("chunks")
            .unwrap()
            .into_iter()
            .map(|object| object.name),
    );
    objects.delete(&chunks).unwrap();
    assert!(locked.damage().contains("is missing"));
    assert_eq!(locked.sum_of_everything(&Point::default()), Ok(15));
}
