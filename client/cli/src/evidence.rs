//! The files that prove something: receipts with their openings, public keys, tree heads.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use retrograph_errors::ErrorCode;
use retrograph_graph::value::Value;
use retrograph_heads::SignedHead;
use retrograph_keys::VerifierKey;
use retrograph_receipt::{ReceiptId, Statement};
use retrograph_verify::{Checked, PublicKey, TreeHead, check, stated};

use crate::conversation::{Conversation, Proof};
use crate::failure::Failure;
use crate::query::rows;
use crate::terminal;

/// The file of the opening that belongs to a receipt.
pub fn opening_of(receipt: &Path) -> PathBuf {
    receipt.with_extension("open")
}

/// Writes a receipt and its opening.
pub fn write(path: &Path, proof: &Proof) -> Result<(), Failure> {
    write_file(path, &proof.receipt)?;
    // It has the query, and the secret with which rows can be guessed.
    let path = opening_of(path);
    let mut options = std::fs::OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let written = options
        .write(true)
        .create(true)
        .truncate(true)
        .open(&path)
        .and_then(|mut file| {
            #[cfg(unix)]
            file.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o600))?;
            std::io::Write::write_all(&mut file, &proof.opening)
        });
    written.map_err(|error| Failure::new(format!("cannot write {}: {error}", path.display())))
}

pub fn write_file(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    std::fs::write(path, bytes)
        .map_err(|error| Failure::new(format!("cannot write {}: {error}", path.display())))
}

pub fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    std::fs::read(path)
        .map_err(|error| Failure::new(format!("cannot read {}: {error}", path.display())))
}

/// A file of text as it was written, also after an editor has given it a byte order mark or other ends of lines.
pub fn read_text(path: &Path) -> Result<String, Failure> {
    let text = retrograph_textfile::read_to_string(path).map_err(|error| match error.kind() {
        std::io::ErrorKind::InvalidData => {
            Failure::new(format!("{} is no text in UTF-8", path.display()))
        }
        _ => Failure::new(format!("cannot read {}: {error}", path.display())),
    })?;
    Ok(text.replace("\r\n", "\n"))
}

/// Says why a file is of no use.
pub fn worthless<E: Display>(path: &Path) -> impl Fn(E) -> Failure {
    move |reason| Failure::new(format!("{} proves nothing: {reason}", path.display()))
}

/// The public keys in a file, one a line.
pub fn verifier_keys(path: &Path) -> Result<Vec<VerifierKey>, Failure> {
    let text = read_text(path)?;
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let keys: Result<Vec<VerifierKey>, _> = lines.map(str::parse).collect();
    match keys.map_err(|error| no_key(path, &error))? {
        keys if keys.is_empty() => Err(Failure::new(format!("{} is empty", path.display()))),
        keys => Ok(keys),
    }
}

/// The same, for checking receipts.
pub fn keys(path: &Path) -> Result<Vec<PublicKey>, Failure> {
    let keys = verifier_keys(path)?.into_iter();
    let keys = keys.map(|key| PublicKey::new(key.id().to_be_bytes(), &key.public().to_bytes()));
    keys.collect::<Result<_, _>>()
        .map_err(|error| no_key(path, &error))
}

fn no_key(path: &Path, reason: &dyn Display) -> Failure {
    Failure::new(format!("{} has no public key: {reason}", path.display()))
}

/// The receipt in a file, if one of the keys in another has signed it.
pub fn receipt(path: &Path, key: &Path) -> Result<Checked, Failure> {
    let keys = keys(key)?;
    check(&read(path)?, &keys, &keys).map_err(worthless(path))
}

/// The tree head in a file, if all witnesses whose keys are in another have signed it.
pub fn witnessed_head(path: &Path, witnesses: Option<&Path>) -> Result<SignedHead, Failure> {
    let head = SignedHead::parse(read_text(path)?.as_bytes()).map_err(worthless(path))?;
    for key in witnesses
        .map(verifier_keys)
        .transpose()?
        .unwrap_or_default()
    {
        let unsigned = |_| format!("the witness {} has not signed it", key.name());
        let signed = head.verify(std::slice::from_ref(&key));
        signed.map_err(unsigned).map_err(worthless(path))?;
    }
    Ok(head)
}

/// The same, if one of the keys of the log has signed it, too.
pub fn head(path: &Path, key: &Path, witnesses: Option<&Path>) -> Result<SignedHead, Failure> {
    let head = witnessed_head(path, witnesses)?;
    head.verify(&verifier_keys(key)?).map_err(worthless(path))?;
    Ok(head)
}

/// The size and the root of a tree head.
pub fn tree(head: &retrograph_heads::TreeHead) -> TreeHead {
    TreeHead {
        size: head.size(),
        root: *head.root(),
    }
}

/// Makes the receipt in a file the one that `$id` and `$opening` are of, and uses its graph.
pub fn ask_about(
    session: &mut dyn Conversation,
    path: &Path,
    open: Option<&Path>,
) -> Result<(), Failure> {
    let statement = statement_of(path)?;
    let beside = opening_of(path);
    let open = open.or_else(|| Some(&*beside).filter(|path| path.exists()));
    let opening = match open {
        Some(path) => Value::Bytes(read(path)?.into()),
        None => Value::Null,
    };
    session
        .parameters_mut()
        .insert("opening".to_owned(), opening);
    match use_graph_of(session, &statement)? {
        true => Ok(()),
        false => Err(Failure::new(
            "no graph here has this receipt for you; if a release has retired its graph, ask an administrator",
        )),
    }
}

/// What the receipt in a file states. It need not be signed by anybody known: the graph has to know it.
pub fn statement_of(path: &Path) -> Result<Statement, Failure> {
    stated(&read(path)?).map_err(|refusal| {
        let path = path.display();
        Failure::new(format!("{path} is no receipt: {refusal}"))
    })
}

/// Makes a statement the one that `$id` is of, and uses the graph that made it. If that is not here, a restored copy
/// that has the receipt answers. False if there is none.
pub fn use_graph_of(
    session: &mut dyn Conversation,
    statement: &Statement,
) -> Result<bool, Failure> {
    let id = Value::string(statement.id.to_string());
    session.parameters_mut().insert("id".to_owned(), id);
    let own = ReceiptId(statement.graph).to_string().replace('-', "");
    let mut copy = None;
    for graph in session.graphs()? {
        session.use_graph(&graph.name)?;
        let id = rows(
            session,
            "CALL db.info() YIELD id RETURN [toLower(replace(id, '-', ''))]",
        )?;
        let is_own = id == [[Value::string(&*own)]];
        let has_it = (is_own || copy.is_none())
            && match rows(session, "CALL graph.receipt($id) YIELD receipt RETURN [1]") {
                // A backup has no key to sign the receipt again, which a replay does not need. The next call meets any other cause.
                Err(failure) if is_own && failure.error_code == Some(ErrorCode::Unavailable) => {
                    true
                }
                found => !found?.is_empty(),
            };
        if is_own {
            return Ok(has_it);
        }
        copy = copy.or(has_it.then_some(graph.name));
    }
    let Some(name) = copy else {
        return Ok(false);
    };
    terminal::remark(&format!(
        "the graph of the receipt is not here; its restored copy `{name}` answers"
    ));
    session.use_graph(&name)?;
    Ok(true)
}

/// A receipt that the graph keeps.
pub fn fetch(session: &mut dyn Conversation, id: Value) -> Result<Option<Proof>, Failure> {
    session.parameters_mut().insert("id".to_owned(), id);
    let row = session.first_row("CALL graph.receipt($id)", "statement")?;
    let bytes = |value: Option<&Value>| match value {
        Some(Value::Bytes(bytes)) => bytes.to_vec(),
        _ => Vec::new(),
    };
    Ok((!row.is_empty()).then(|| Proof {
        receipt: bytes(row.first()),
        opening: bytes(row.get(1)),
    }))
}
