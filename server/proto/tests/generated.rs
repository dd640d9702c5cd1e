//! The Rust code in `generated/` is what the .proto files say, here and in `server/members`.
//!
//! It is kept beside them, so that who builds a program does not compile the compiler of .proto files first. After a
//! change of these files:
//!
//! ```text
//! UPDATE_GOLDEN=1 cargo test -p retrograph-proto generated::
//! ```

use std::path::Path;

use prost::Message as _;
use tonic_prost_build::Builder;

const FILES: [&str; 10] = [
    "retrograph/v1/value.proto",
    "retrograph/v1/query.proto",
    "retrograph/v1/transactions.proto",
    "retrograph/v1/schema.proto",
    "retrograph/v1/time.proto",
    "retrograph/v1/jobs.proto",
    "retrograph/v1/admin.proto",
    "retrograph/v1/imports.proto",
    "retrograph/v1/tenants.proto",
    "retrograph/v1/psi.proto",
];

/// What both packages are made with. Maps keep one order, so that the same answer is the same bytes.
fn builder() -> Builder {
    tonic_prost_build::configure()
        .build_transport(false)
        .use_arc_self(true)
        .btree_map(".")
        .emit_rerun_if_changed(false)
}

#[test]
fn the_interface_for_clients() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
    let descriptors = protox::compile(FILES, [folder.join("proto")]).unwrap();
    let generated = folder.join("generated");
    check(
        &generated.join("retrograph.v1.binpb"),
        &descriptors.encode_to_vec(),
    );
    let made = tempfile::tempdir().unwrap();
    // Without these a value takes a third of the room, and so do the lists and maps of values.
    let builder = builder()
        .boxed(".retrograph.v1.Value.kind.node")
        .boxed(".retrograph.v1.Value.kind.relationship")
        .boxed(".retrograph.v1.Value.kind.path")
        .out_dir(made.path());
    builder.compile_fds(descriptors).unwrap();
    let code = std::fs::read(made.path().join("retrograph.v1.rs")).unwrap();
    check(&generated.join("retrograph.v1.rs"), &code);
}

#[test]
fn the_interface_among_members() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../members");
    let files = ["retrograph/members/v1/members.proto"];
    let descriptors = protox::compile(files, [folder.join("proto")]).unwrap();
    let made = tempfile::tempdir().unwrap();
    // Payloads are parts of the message that arrived, not copies.
    let builder = builder()
        .bytes(".")
        .codec_path("crate::codec::RoomyCodec")
        .out_dir(made.path());
    builder.compile_fds(descriptors).unwrap();
    let name = "retrograph.members.v1.rs";
    let code = std::fs::read(made.path().join(name)).unwrap();
    check(&folder.join("generated").join(name), &code);
}

fn check(file: &Path, made: &[u8]) {
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(file, made).unwrap();
        return;
    }
    assert!(
        std::fs::read(file).unwrap() == made,
        "{} is not what the .proto files say. Run UPDATE_GOLDEN=1 cargo test -p retrograph-proto generated::, \
         and commit the file.",
        file.display()
    );
}
