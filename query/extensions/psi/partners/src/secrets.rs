//! The secrets of offers, from which all their keys follow.
//!
//! A secret is a file of each member, `offers/REVISION`. It is in no log and no backup, so nothing is left of it once its offer is
//! withdrawn or made again. Members fetch the secrets that they lack from each other, over mutual TLS.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::PathBuf;
use std::time::Duration;

use parking_lot::Mutex;
use retrograph_engine::QueryError;
use retrograph_errors::{ErrorCode, chain};
use retrograph_extension::{Members, SystemRecord as _};
use retrograph_server::Database;

use crate::failure;
use crate::offer::Offer;

/// The topic on which a member asks for the secret of a revision.
pub(crate) const FETCH: &str = "psi-secret";

/// The topic on which a member has another one [settle](Secrets::settle).
pub(crate) const SETTLE: &str = "psi-settle";

const ANSWER_TIME: Duration = Duration::from_secs(2);

type Secret = [u8; 32];

/// The secrets on this member.
pub(crate) struct Secrets {
    folder: PathBuf,
    members: Option<Members>,
    /// Held while a file is written or removed.
    changing: Mutex<()>,
}

impl Secrets {
    pub(crate) fn new(database: &Database, members: Option<Members>) -> Self {
        Self {
            folder: database.path().join("offers"),
            members,
            changing: Mutex::default(),
        }
    }

    /// The secret of a revision, if this member has it. A file that was cut short counts as missing.
    pub(crate) fn read(&self, revision: &str) -> Option<Secret> {
        let is_revision = revision.bytes().all(|byte| byte.is_ascii_hexdigit());
        let bytes = is_revision.then(|| fs::read(self.folder.join(revision)))?;
        bytes.ok()?.try_into().ok()
    }

    fn write(&self, revision: &str, secret: &Secret) -> io::Result<()> {
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&self.folder)?;
        let mut file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(false)
            .mode(0o600)
            .open(self.folder.join(revision))?;
        file.write_all(secret)?;
        file.sync_all()?;
        File::open(&self.folder)?.sync_all()
    }

    /// Makes a secret for a revision, and has its offer committed. No round removes the secret in between.
    pub(crate) fn create(
        &self,
        revision: &str,
        commit: impl FnOnce() -> Result<(), QueryError>,
    ) -> Result<(), QueryError> {
        let _changing = self.changing.lock();
        let unwritten = |error| {
            failure(
                ErrorCode::Unavailable,
                format!("the secret of the offer cannot be written: {error}"),
            )
        };
        self.write(revision, &rand::random()).map_err(unwritten)?;
        commit()
    }

    /// The answers of the other members, which are asked one after the other as the answers are wanted.
    fn ask_others(
        &self,
        database: &Database,
        topic: &'static str,
        question: &str,
    ) -> impl Iterator<Item = Vec<u8>> {
        let listed = database.members().unwrap_or_default().into_iter();
        listed.filter_map(move |member| {
            let members = self
                .members
                .as_ref()
                .filter(|members| members.own_id != member.id.0)?;
            members
                .ask(member.id.0, topic, question.into(), ANSWER_TIME)
                .ok()
        })
    }

    /// The secret of an offer.
    pub(crate) fn of(&self, database: &Database, offer: &Offer) -> Result<Secret, QueryError> {
        if let Some(secret) = offer.secret.or_else(|| self.read(&offer.revision)) {
            return Ok(secret);
        }
        let fetched = self
            .ask_others(database, FETCH, &offer.revision)
            .find_map(|answer| Secret::try_from(answer).ok());
        let lost = || {
            format!(
                "no member that answers has the secret of the offer `{}`; its owner can make the offer again",
                offer.name
            )
        };
        fetched.ok_or_else(|| failure(ErrorCode::Unavailable, lost()))
    }

    /// The revisions that have a file, but no offer in this member's copy of `system`.
    fn unwanted(&self, database: &Database) -> Result<Vec<PathBuf>, String> {
        let listed = match fs::read_dir(&self.folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            listed => listed.and_then(|files| {
                files
                    .map(|file| Ok(file?.path()))
                    .collect::<io::Result<Vec<_>>>()
            }),
        };
        let (mut files, offers) = (listed.map_err(|error| chain(&error))?, offers(database)?);
        files.retain(|file| !offers.iter().any(|offer| file.ends_with(&*offer.revision)));
        Ok(files)
    }

    /// Destroys the secrets of offers that are gone, and fetches those that this member lacks.
    pub(crate) fn settle(&self, database: &Database) -> Result<(), String> {
        let _changing = self.changing.lock();
        if !self.unwanted(database)?.is_empty() {
            // A copy of `system` that is behind lacks the newest offers.
            database
                .catch_up(database.system_graph())
                .map_err(|error| chain(&error))?;
            for path in self.unwanted(database)? {
                let destroy = || {
                    let mut file = OpenOptions::new().write(true).open(&path)?;
                    fs::remove_file(&path)?;
                    file.write_all(&Secret::default())?;
                    file.sync_all()
                };
                destroy().map_err(|error| format!("cannot remove {}: {error}", path.display()))?;
            }
        }
        for offer in offers(database)? {
            // A secret that no member has is reported to the partner who needs it.
            if offer.secret.is_none()
                && self.read(&offer.revision).is_none()
                && let Ok(secret) = self.of(database, &offer)
            {
                self.write(&offer.revision, &secret)
                    .map_err(|error| chain(&error))?;
            }
        }
        Ok(())
    }

    /// Has all members settle now. One that fails to does so in its next round.
    pub(crate) fn spread(&self, database: &Database) {
        let _ = self.settle(database);
        self.ask_others(database, SETTLE, "").for_each(drop);
    }
}

fn offers(database: &Database) -> Result<Vec<Offer>, String> {
    if database
        .system_graph()
        .read_latest()
        .catalog()
        .label(Offer::LABEL)
        .is_none()
    {
        return Ok(Vec::new());
    }
    database
        .records()
        .and_then(|records| Offer::all(&records))
        .map_err(|error| chain(&error))
}
