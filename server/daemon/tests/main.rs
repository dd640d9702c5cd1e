//! The integration tests of `retrograph-daemon`, linked as one program.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod serving;
mod sessions;

/// `make minimal` runs this test without any feature.
#[test]
fn a_database_opens_only_with_the_features_whose_records_it_has() {
    use retrograph_daemon::{Opening, local_settings, open};

    let settings = local_settings().settings.unwrap();
    for (label, feature, is_built) in [
        ("View", "views", cfg!(feature = "views")),
        ("Erasure", "custody", cfg!(feature = "custody")),
        ("PrivacyBudget", "privacy", cfg!(feature = "privacy")),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path().join("data");
        let database = open(&data, Opening::OrCreate, &settings).unwrap();
        let create = format!("CREATE (:{label})");
        let created = database.change_records(&Default::default(), |it| it.run(&create, []));
        created.unwrap();
        let releases = database.records().unwrap().rows("CALL release.list()");
        assert_eq!(releases.is_ok(), cfg!(feature = "release"));
        drop(database);
        let refusal = open(&data, Opening::Existing, &settings).err();
        let names_it = refusal.map(|error| error.to_string().contains(feature));
        assert_eq!(names_it, (!is_built).then_some(true), "{feature}");
    }
}
