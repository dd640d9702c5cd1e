//! The backup of the keyring in real object stores, some of which keep what is deleted.

use retrograph_testing::object_store::ObjectStore;

use crate::support::{STORE_VARIABLES, Site};

const STATES: &str = "CALL erasure.list() YIELD state";

fn start(kind: &str) -> Option<ObjectStore> {
    let store = ObjectStore::start(kind)?;
    STORE_VARIABLES
        .lock()
        .unwrap()
        .extend(store.variables.clone());
    Some(store)
}

#[test]
fn a_bucket_with_versions_keeps_an_erasure_from_being_final_until_it_is_written_off() {
    let Some(_store) = start("s3") else { return };
    let site = Site::with_people();
    site.configure("configure", "s3://locked/keys").unwrap();
    let erased = site.erase("g", 1);
    assert!(
        erased.starts_with("erased,") && erased.contains("keeps the versions"),
        "{erased}"
    );
    site.configure("configure", "s3://plain/keys").unwrap();
    assert!(site.custody.maintain().is_err());
    assert_eq!(site.owner("system", STATES), "erased");
    site.owner("system", "CALL keyring.writeOff('s3://locked/keys')");
    assert_eq!(site.owner("system", STATES), "final");
}

#[test]
fn a_store_that_may_delete_softly_needs_the_word_of_an_administrator() {
    let Some(_store) = start("azure") else { return };
    let site = Site::with_people();
    site.configure("configure", "az://plain/keys").unwrap();
    let erased = site.erase("g", 1);
    assert!(
        erased.starts_with("erased,") && erased.contains("soft delete"),
        "{erased}"
    );
    site.owner("system", "CALL keyring.writeOff('az://plain/keys')");
    assert_eq!(site.owner("system", STATES), "final");
    assert_eq!(site.erase("g", 2), "final,[]");
}
