//! The real server, started and stopped within this process.

use std::path::Path;

use retrograph_client::Client;
use retrograph_config::{Settings, Sources, load};
use retrograph_daemon::{Daemon, DaemonError, OpenedDaemon, address_file};

fn settings(data: &Path, more: &[(&str, &str)]) -> Settings {
    let usual = [
        ("data", data.to_str().unwrap()),
        ("bolt.listen", "127.0.0.1:0"),
        ("grpc.listen", "127.0.0.1:0"),
    ];
    let flags = usual
        .iter()
        .chain(more)
        .map(|(key, value)| ((*key).into(), value.into()));
    load(&Sources {
        flags: flags.collect(),
        ..Sources::default()
    })
    .settings
    .unwrap()
}

/// Runs a statement as the first administrator at the server that has a data directory, and gives its rows as text.
fn ask(data: &Path, text: &str) -> String {
    let credential = std::fs::read_to_string(data.join("admin.credential")).unwrap();
    let (user, password) = credential.trim().split_once(':').unwrap();
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let builder = Client::builder()
            .user(user, password)
            .endpoint(address_file::find(data).unwrap());
        let graph = builder.connect().await.unwrap().graph("neo4j");
        format!("{:?}", graph.query(text).fetch_all().await.unwrap())
    })
}

#[test]
fn a_server_is_started_again_in_the_same_process_with_what_it_had() {
    let directory = tempfile::tempdir().unwrap();
    let data = directory.path().join("data");
    let opened = OpenedDaemon::open(&settings(&data, &[])).unwrap();
    assert_eq!(
        opened.new_credential(),
        Some(&*data.join("admin.credential"))
    );
    let running = opened.listen().unwrap().spawn().unwrap();
    ask(&data, "CREATE (:Person {name: 'Ana'})");
    assert!(matches!(
        Daemon::start(&settings(&data, &[])),
        Err(DaemonError::Database(_))
    ));
    running.stop().unwrap();
    assert_eq!(address_file::find(&data), None);

    let opened =
        OpenedDaemon::open(&settings(&data, &[("engine.disabled_rules", "top_n")])).unwrap();
    assert_eq!(opened.new_credential(), None);
    let running = opened.listen().unwrap().spawn().unwrap();
    assert!(ask(&data, "MATCH (p:Person) RETURN p.name").contains("Ana"));
    assert!(ask(&data, "SHOW SETTINGS 'engine.disabled_rules' YIELD value").contains("top_n"));
    drop(running);
    assert_eq!(address_file::find(&data), None);
}

#[test]
fn wrong_settings_are_refused_before_anything_is_created() {
    let directory = tempfile::tempdir().unwrap();
    let data = directory.path().join("data");
    let refusal = |key, value| {
        Daemon::start(&settings(&data, &[(key, value)]))
            .err()
            .unwrap()
    };
    assert!(matches!(
        refusal("engine.disabled_rules", "topn"),
        DaemonError::Rules(_)
    ));
    assert!(matches!(
        refusal("format_level", "4"),
        DaemonError::FormatLevel
    ));
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap().to_string();
    assert!(matches!(
        refusal("http.listen", &address),
        DaemonError::Listen(_)
    ));
    assert!(!data.exists());
}
