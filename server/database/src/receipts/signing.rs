//! Signing, and the receipts of statements that were made: they are signed when somebody fetches them.

use parking_lot::Mutex;
use retrograph_graph::commit::CommitHeader;
use retrograph_graph::ids::Version;
use retrograph_graph::{Graph, GraphError};
use retrograph_keys::{KeyStore, Passphrase, SignedNote, StoredKey, VerifierKey};
use retrograph_receipt::{
    Commit, Inclusion, Opening, ReceiptId, SigningKey, Statement, commit_receipt, receipt,
};

use super::keys::NAME;
use super::{KeptOpening, Receipt, ReceiptError, ledger_name};
use crate::database::Database;

impl Database {
    /// The receipt of a statement that was made before; `None` if the graph has no such statement.
    ///
    /// # Errors
    /// The keys cannot be used, or the store cannot be read.
    pub fn receipt(&self, graph: &Graph, id: ReceiptId) -> Result<Option<Receipt>, ReceiptError> {
        let Some(leaf) = graph.statement(&id.0)? else {
            return Ok(None);
        };
        let statement = Statement::decode(&leaf.public)
            .map_err(|source| ReceiptError::Unreadable { id, source })?;
        if statement.incarnation < self.own_since(graph)? {
            return Ok(None);
        }
        let kept = KeptOpening::read(graph, &statement, &leaf.private)?;
        let mut inclusion = Inclusion {
            index: leaf.index,
            size: leaf.size,
            root: leaf.root,
            path: leaf.path,
        };
        // A statement of an earlier incarnation is proven in a tree that both have. Otherwise this ledger's tree would be
        // signed under the name of the other.
        if ledger_name(graph).as_deref() != Some(&*statement.ledger) {
            inclusion.size = leaf.index + 1;
            inclusion.path = graph.inclusion_proof(leaf.index, inclusion.size)?;
            let root = graph.ledger().root(inclusion.size);
            inclusion.root = root.map_err(GraphError::of_ledger)?;
        }
        Ok(Some(Receipt {
            id: id.to_string(),
            receipt: self.sign(|key| receipt(&statement, NAME, key, &inclusion, key))?,
            opening: kept.opening().map(Opening::encode).unwrap_or_default(),
        }))
    }

    /// The receipt of the commit that made a version; `None` if the graph has no such commit.
    ///
    /// # Errors
    /// The keys cannot be used, or the store cannot be read.
    pub fn commit_receipt(
        &self,
        graph: &Graph,
        version: Version,
    ) -> Result<Option<Vec<u8>>, ReceiptError> {
        let Some(((index, header), ledger)) = graph.commit_leaf(version)?.zip(ledger_name(graph))
        else {
            return Ok(None);
        };
        let (size, root) = graph.ledger_root();
        let path = graph.inclusion_proof(index, size);
        let inclusion = Inclusion {
            index,
            size,
            root,
            path: path?,
        };
        let commit = Commit {
            ledger: &ledger,
            version: version.0,
            time: CommitHeader::decode(&header)
                .map_err(GraphError::from)?
                .time
                .0,
            header: &header,
        };
        let signed = self.sign(|key| commit_receipt(&commit, NAME, key, &inclusion, key));
        signed.map(Some)
    }

    /// The public key that signs receipts, as those who check them are given it; made when first asked for.
    ///
    /// # Errors
    /// The files of keys cannot be read or written.
    pub fn signing_key(&self) -> Result<StoredKey, ReceiptError> {
        self.receipts.keys.current(self.keys_folder()?)
    }

    /// Signs a note with the [signing key](Self::signing_key). Its first line must name a purpose of its own, so that it cannot
    /// be taken for a tree head or for the statement of a key.
    ///
    /// # Errors
    /// The keys cannot be used, or that key has been exchanged.
    pub fn sign_note(&self, note: &mut SignedNote, key: &VerifierKey) -> Result<(), ReceiptError> {
        Ok(note.sign(&*self.receipts.keys.open(self.keys_folder()?)?, key)?)
    }

    /// Makes another key in place of the one that signs. The old one vouches for it, unless it is lost; its receipts
    /// stay good.
    ///
    /// # Errors
    /// The files of keys cannot be read or written, or the old key is locked and was not said to be lost.
    pub fn exchange_signing_key(&self, is_lost: bool) -> Result<StoredKey, ReceiptError> {
        self.receipts.keys.exchange(self.keys_folder()?, is_lost)
    }

    /// Has the keys sealed with a passphrase, and not with a key of the machine; before anything is signed.
    pub fn seal_keys_with(&self, passphrase: Passphrase) {
        self.receipts.keys.seal_with(passphrase);
    }

    /// What is made with the key that signs.
    pub(super) fn sign<T>(
        &self,
        make: impl FnOnce(SigningKey<'_>) -> T,
    ) -> Result<T, ReceiptError> {
        let keys = self.receipts.keys.open(self.keys_folder()?)?;
        let key = self.signing_key()?.key;
        let failed = Mutex::new(None);
        let sign = |message: &[u8]| match keys.sign(key.public(), message) {
            Ok(signature) => signature.0,
            Err(error) => {
                failed.lock().get_or_insert(error);
                [0; 64]
            }
        };
        let id = key.id().to_be_bytes();
        let signed = make(SigningKey {
            id: &id,
            sign: &sign,
        });
        match failed.into_inner() {
            None => Ok(signed),
            Some(error) => Err(error.into()),
        }
    }
}
