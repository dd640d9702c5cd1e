//! A pack: a folder of receipts, with an inventory that lists them all and that the server has signed.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};

use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_keys::SignedNote;
use retrograph_receipt::ReceiptId;
use retrograph_server::{AuditEntry, INVENTORY_TITLE, InventoryLine, InventoryScope};
use retrograph_verify::{PublicKey, check};
use sha2::{Digest as _, Sha256};

use super::report::Report;
use crate::conversation::{Conversation, Proof};
use crate::evidence::{self, opening_of, read, read_text, verifier_keys, worthless, write_file};
use crate::failure::Failure;
use crate::moment::format_instant;
use crate::progress::Progress;
use crate::terminal;

const INVENTORY: &str = "inventory.jsonl";
const NOTE: &str = "inventory.note";

/// How others check a pack.
const HOW_TO_CHECK: &str = include_str!("how_to_check.txt");

/// The file of the receipt of an entry.
fn receipt_file(folder: &Path, entry: &AuditEntry) -> Result<PathBuf, Failure> {
    let id = entry
        .id
        .parse::<ReceiptId>()
        .map_err(|_| Failure::new("the inventory has an id that is none"))?;
    Ok(folder.join(format!("{id}.cose")))
}

/// A pack while it is written. Its folder is removed unless it is finished.
pub(super) struct NewPack {
    folder: PathBuf,
    inventory: BufWriter<File>,
    receipts: u64,
    note: String,
    /// It is taken when the pack is finished.
    progress: Option<Progress>,
    is_finished: bool,
}

fn unwritable(folder: &Path) -> impl Fn(io::Error) -> Failure {
    move |error| Failure::new(format!("cannot write {}: {error}", folder.display()))
}

impl NewPack {
    pub fn create(folder: &Path) -> Result<Self, Failure> {
        let inventory = fs::create_dir(folder).and_then(|()| File::create(folder.join(INVENTORY)));
        Ok(Self {
            folder: folder.to_owned(),
            inventory: BufWriter::new(inventory.map_err(unwritable(folder))?),
            receipts: 0,
            note: String::new(),
            progress: Some(Progress::without_end("exporting")),
            is_finished: false,
        })
    }

    /// Adds a line to the inventory, and writes the receipt and the opening that have come with it.
    pub fn add(
        &mut self,
        text: &str,
        line: &InventoryLine,
        proof: [&Value; 2],
    ) -> Result<(), Failure> {
        writeln!(self.inventory, "{text}").map_err(unwritable(&self.folder))?;
        let (InventoryLine::Receipt(entry), [Value::Bytes(receipt), opening]) = (line, proof)
        else {
            return Ok(());
        };
        self.receipts += 1;
        if let Some(progress) = &mut self.progress {
            progress.set(0, 0, || terminal::count(self.receipts, "receipt"));
        }
        let path = receipt_file(&self.folder, entry)?;
        match opening {
            Value::Bytes(opening) => evidence::write(
                &path,
                &Proof {
                    receipt: receipt.to_vec(),
                    opening: opening.to_vec(),
                },
            ),
            _ => write_file(&path, receipt),
        }
    }

    /// Takes the note that signs the inventory.
    pub fn sign(&mut self, note: &str) {
        note.clone_into(&mut self.note);
    }

    /// Writes the other files. The note comes last, so that the pack of a killed command does not verify.
    pub fn finish(mut self, session: &dyn Conversation) -> Result<(), Failure> {
        let (folder, count) = (&self.folder, self.receipts);
        self.inventory.flush().map_err(unwritable(folder))?;
        if let Some(progress) = self.progress.take() {
            progress.finish();
        }
        let mut keys = String::new();
        session.each_row("CALL graph.receiptKeys()", "statement", &mut |row| {
            if let [Value::String(key)] = &row[..] {
                keys.insert_str(0, &format!("{key}\n"));
            }
            true
        })?;
        for (name, text) in [
            ("signing.pub", &*keys),
            ("README.txt", HOW_TO_CHECK),
            (NOTE, &self.note),
        ] {
            write_file(&folder.join(name), text.as_bytes())?;
        }
        terminal::remark(&format!(
            "wrote {} to {}",
            terminal::count(count, "receipt"),
            folder.display()
        ));
        self.is_finished = true;
        Ok(())
    }
}

impl Drop for NewPack {
    fn drop(&mut self) {
        if !self.is_finished {
            // The failure that led here is the one to report.
            let _ = fs::remove_dir_all(&self.folder);
        }
    }
}

/// Verifies the inventory of a pack and every file that it lists, and returns the report.
pub(super) fn verify(folder: &Path, key: &Path) -> Result<Report, Failure> {
    let (inventory, keys) = (signed_inventory(folder, key)?, evidence::keys(key)?);
    let (mut report, mut listed, mut progress) = (
        Report::default(),
        HashSet::new(),
        Progress::new("verifying"),
    );
    let (mut scope, total) = (String::new(), inventory.lines().count() as u64);
    for (done, line) in (0..).zip(inventory.lines()) {
        match report.add(line)? {
            InventoryLine::Scope(of) => scope = described(&of),
            InventoryLine::Receipt(entry) if entry.graph.is_some() => {
                progress.set(done, total, || entry.id.clone());
                let path = receipt_file(folder, &entry)?;
                verify_receipt(&path, &entry, &keys)?;
                listed.insert(path);
            }
            InventoryLine::Receipt(_) | InventoryLine::Gap(_) => {}
        }
    }
    progress.finish();
    let files = fs::read_dir(folder).into_iter().flatten().flatten();
    // Archives from macOS have a hidden `._NAME` beside each file.
    let files = files
        .filter(|file| !file.file_name().as_encoded_bytes().starts_with(b"."))
        .map(|file| file.path());
    for other in files
        .filter(|path| path.extension().is_some_and(|it| it == "cose") && !listed.contains(path))
    {
        terminal::complain(&format!(
            "warning: {} is not in the inventory, and is not counted",
            other.display()
        ));
    }
    terminal::remark(&format!(
        "verified the inventory of {scope}, and the files of {}",
        terminal::count(listed.len() as u64, "receipt")
    ));
    Ok(report)
}

/// The lines of the inventory, if one of the keys in a file has signed them.
fn signed_inventory(folder: &Path, key: &Path) -> Result<String, Failure> {
    let (path, note_path) = (folder.join(INVENTORY), folder.join(NOTE));
    if folder.is_dir() && !(path.exists() && note_path.exists()) {
        return Err(Failure::new(format!(
            "{} lacks {INVENTORY} or {NOTE}, so nothing shows that it is whole; export it again",
            folder.display()
        )));
    }
    let [inventory, note] = [&path, &note_path]
        .map(|path| read_text(path).map(|text| format!("{}\n", text.trim_end())));
    let (inventory, note) = (
        inventory?,
        SignedNote::parse(note?.as_bytes()).map_err(worthless(&note_path))?,
    );
    note.verify(&verifier_keys(key)?)
        .map_err(worthless(&note_path))?;
    match note.text()
        == format!(
            "{INVENTORY_TITLE}\n{}\n",
            hex::encode(Sha256::digest(&inventory))
        ) {
        true => Ok(inventory),
        false => Err(worthless(&path)("it is not the inventory that was signed")),
    }
}

fn verify_receipt(path: &Path, entry: &AuditEntry, keys: &[PublicKey]) -> Result<(), Failure> {
    let listed = |path: &Path| match path.exists() {
        true => read(path),
        false => Err(Failure::new(format!(
            "the pack is not whole: {} is in the inventory, but missing",
            path.display()
        ))),
    };
    let checked = check(&listed(path)?, keys, keys).map_err(worthless(path))?;
    if checked.statement.id.to_string() != entry.id {
        return Err(worthless(path)("it is another receipt than its name says"));
    }
    if entry.has_opening {
        let path = opening_of(path);
        checked
            .check_opening(&listed(&path)?)
            .map_err(worthless(&path))?;
    }
    Ok(())
}

/// What a pack is about, in words. A pack of one user must not be taken for that of all.
fn described(scope: &InventoryScope) -> String {
    let instant = |micros| format_instant(SystemTime(micros));
    let from = scope
        .from
        .map(|from| format!(" from {}", instant(from)))
        .unwrap_or_default();
    let limits = [
        ("user", &scope.user),
        ("tenant", &scope.tenant),
        ("purpose", &scope.purpose),
    ];
    let limits = limits
        .into_iter()
        .filter_map(|(kind, only)| Some(format!(", only for the {kind} {:?}", only.as_ref()?)));
    format!(
        "`{}`{from} up to {}{}",
        scope.graph,
        instant(scope.to),
        String::from_iter(limits)
    )
}
