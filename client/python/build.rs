//! Links the system's shared libzstd if `scripts/rocksdb.sh` has chosen its static one.
//!
//! Debian's static library is not position-independent, so it cannot be part of a Python module. The shared library comes first
//! on the linker's command line, and the linker then takes nothing from the static one.

const CHOICES: &str = "../../.cargo/rocksdb.toml";

fn main() {
    println!("cargo::rerun-if-changed={CHOICES}");
    if std::fs::read_to_string(CHOICES).is_ok_and(|choices| choices.contains("static=zstd")) {
        println!("cargo::rustc-link-lib=dylib=zstd");
    }
}
