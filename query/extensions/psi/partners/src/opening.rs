//! Opens or resumes a run: checks the question, evaluates the set, reserves the elements and signs the reply.

use std::sync::Arc;

use retrograph_engine::{CancelToken, QueryError, Refusal};
use retrograph_errors::ErrorCode;
use retrograph_extension::JobStart;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_identity::{Author, Directory, Principal};
use retrograph_psi::{CHUNK_POINTS, EvaluatedSet, Mode, Question, Reply, Signed, count, lookup};

use crate::access::{permitted, withhold};
use crate::history::{self, RESPONDER};
use crate::history::{Answered, RunRecord};
use crate::offer::Offer;
use crate::quota::Quota;
use crate::run::{Key, Progress, Reservation, Run, Terms};
use crate::sets::Pace;
use crate::source::Source;
use crate::{Partners, failure, invalid, refused, sign};

/// How many runs of one tenant may be open at a member.
const RUNS_MAX: usize = 64;

/// The first message of an asker.
#[derive(Clone, Debug)]
pub struct Opening {
    /// Its signed question.
    pub commitment: String,
    /// Whether the run may have been opened before.
    pub is_resumed: bool,
    /// The chunk with which a lookup continues.
    pub first_chunk: u64,
}

/// A run that is charged, and what the asker is sent first.
pub struct Opened {
    /// The run. It must be [ended](Run::end), or all its elements stay charged.
    pub run: Run,
    /// The signed reply.
    pub commitment: String,
    /// The set that the reply commits to.
    pub set: Arc<EvaluatedSet>,
}

/// One of a tenant's [`RUNS_MAX`] places, until it is dropped.
pub(crate) struct Place {
    pub(crate) partners: Arc<Partners>,
    tenant: Arc<str>,
}

impl Drop for Place {
    fn drop(&mut self) {
        self.partners
            .open
            .lock()
            .entry(Arc::clone(&self.tenant))
            .and_modify(|open| *open -= 1);
    }
}

impl Partners {
    fn place(self: &Arc<Self>, tenant: &Arc<str>) -> Result<Place, QueryError> {
        let mut all = self.open.lock();
        let open = all.entry(Arc::clone(tenant)).or_default();
        if *open >= RUNS_MAX {
            return Err(failure(
                ErrorCode::Overloaded,
                format!(
                    "the tenant `{tenant}` has {RUNS_MAX} open runs; try again when one has ended"
                ),
            ));
        }
        *open += 1;
        Ok(Place {
            partners: Arc::clone(self),
            tenant: Arc::clone(tenant),
        })
    }

    /// Opens a run of a user. This takes as long as the offer's query, and the evaluation of its new elements.
    ///
    /// # Errors
    /// The run is refused. Then nothing is charged.
    pub fn open(
        self: &Arc<Self>,
        directory: &Arc<Directory>,
        user: &Principal,
        opening: &Opening,
        cancel: &CancelToken,
    ) -> Result<Opened, QueryError> {
        let question = Signed::<Question>::read(&opening.commitment).map_err(invalid)?;
        let (asked, place) = (&question.statement, self.place(&user.tenant)?);
        let source = permitted(directory, user, &asked.offer)?;
        check_terms(&source.offer, &question)?;
        let earlier = history::find::<Answered>(&directory.records()?, RESPONDER, &asked.run)?;
        check_resumption(earlier.as_ref(), opening, &question, user)?;
        let started = earlier
            .as_ref()
            .map_or_else(|| MachineClock.now(), |(run, _)| run.started);
        let terms = match &earlier {
            Some((_, run)) => Terms {
                revision: Arc::clone(&run.revision),
                rights: Arc::clone(&run.rights),
                started,
            },
            None => Terms {
                revision: Arc::clone(&source.offer.revision),
                rights: source.rights.as_str().into(),
                started,
            },
        };
        terms.check(&source)?;
        let paid = earlier.as_ref().map_or(0, |(_, run)| run.charged);
        // This spares the work on the set. The check that counts is made with the reservation.
        Quota::of(&source.offer, MachineClock.now()).check(asked.elements - paid)?;

        let key = derive_key(
            &self.secrets.of(directory.database(), &source.offer)?,
            &source,
            asked,
            started,
        )?;
        let pace = Pace {
            planner: &self.planner,
            requester: &directory.requester(user)?,
            cancel,
        };
        let pinned = earlier.as_ref().map(|(_, run)| (run.version, started));
        let (set, version) = self
            .evaluate(directory, &source, &key, pinned, &pace)
            .map_err(|error| withhold(&asked.offer, error))?;
        let (commitment, reply) = sign(
            directory.database(),
            &reply_to(&question, &source.offer, &key, &set),
        )?;
        if earlier
            .as_ref()
            .is_some_and(|(run, _)| run.reply.as_deref() != Some(&reply.digest))
        {
            return Err(failure(
                ErrorCode::JobRefused,
                "the set of the offer is no longer the one that this run began with; start a new run",
            ));
        }

        let owner = directory.tenant_of(&source.offer.graph)?;
        let activity = format!(
            "open PSI run {} of tenant `{}` in offer `{}`",
            asked.run, user.tenant, asked.offer
        );
        let (reservation, _) =
            directory.change_records(&Author::from(&*user.id), &activity, |records| {
                let found = history::find::<Answered>(records, RESPONDER, &asked.run)?;
                if found.is_some() != earlier.is_some() {
                    return Err(failure(
                        ErrorCode::Busy,
                        "another call has just opened this run; try again",
                    ));
                }
                let (paid, attempt) =
                    found.map_or((0, 1), |(_, run)| (run.charged, run.attempt + 1));
                let (offer, time) = (
                    Offer::visible(records, &asked.offer, |offer| {
                        offer.revision == terms.revision
                    })?,
                    MachineClock.now(),
                );
                Quota::of(&offer, time).reserve(records, asked.elements - paid)?;
                let run = RunRecord {
                    reply: Some(reply.digest.as_str().into()),
                    ..RunRecord::open(RESPONDER, &question, user, &owner, started)
                };
                let answered = Answered {
                    revision: Arc::clone(&terms.revision),
                    rights: Arc::clone(&terms.rights),
                    version,
                    attempt,
                    charged: asked.elements,
                };
                run.save(records, &answered)?;
                Ok(Reservation {
                    attempt,
                    paid,
                    time,
                })
            })?;
        // The asker sees the job, so the job does not name the offer's graph.
        let job = self.jobs.begin(JobStart {
            subject: &format!("run {} in offer `{}`", asked.run, asked.offer),
            actor: Some(&user.id),
            ..JobStart::default()
        });
        job.counter().expect(asked.elements);
        let run = Run {
            job,
            place,
            directory: Arc::clone(directory),
            user: user.clone(),
            progress: Progress::at(
                opening.first_chunk * CHUNK_POINTS as u64,
                pace.requester.clone(),
            )
            .into(),
            queue: Default::default(),
            question,
            reply: reply.digest,
            terms,
            key,
            reservation,
        };
        Ok(Opened {
            run,
            commitment,
            set,
        })
    }

    fn evaluate(
        &self,
        directory: &Directory,
        source: &Source,
        key: &Key,
        pinned: Option<(Version, SystemTime)>,
        pace: &Pace<'_>,
    ) -> Result<(Arc<EvaluatedSet>, Version), QueryError> {
        let warm = self.sets.of(Arc::clone(&source.offer.name));
        let mut warm = warm.lock();
        let (elements, version) =
            pace.in_turn(|| source.read(directory, pinned, Some(pace.cancel.clone())))?;
        let set = match key {
            Key::Lookup(key) => warm.lookup_set(key, elements, pace)?,
            Key::Count(key) => Arc::new(pace.count_set(key, &elements)?),
        };
        Ok((set, version))
    }
}

fn check_terms(offer: &Offer, question: &Signed<Question>) -> Result<(), QueryError> {
    let (name, mode, keys) = (
        &offer.name,
        question.statement.mode.name(),
        &offer.partner_keys,
    );
    if !offer.modes.contains(&mode.into()) {
        return Err(Refusal::Forbidden(format!(
            "the offer `{name}` does not allow the mode `{mode}`"
        ))
        .into());
    }
    if !keys.is_empty() && !keys.contains(&question.key.to_string().into()) {
        return Err(Refusal::Forbidden(format!(
            "the offer `{name}` does not list the key {} that signed the commitment",
            question.key
        ))
        .into());
    }
    match offer.rule()? {
        rule if rule == question.statement.normalize => Ok(()),
        rule => Err(refused(format!(
            "the offer `{name}` needs the selectors normalised by the rule `{}`",
            rule.name()
        ))),
    }
}

fn check_resumption(
    earlier: Option<&(RunRecord, Answered)>,
    opening: &Opening,
    question: &Signed<Question>,
    user: &Principal,
) -> Result<(), QueryError> {
    let asked = &question.statement;
    if let Some((run, _)) = earlier {
        if !opening.is_resumed || asked.mode == Mode::Stream {
            return Err(refused(format!(
                "run {} was opened before, so this message is refused as a replay",
                asked.run
            )));
        }
        run.require_same(question, user)?;
    }
    let paid = earlier
        .filter(|_| asked.mode == Mode::Lookup)
        .map_or(0, |(_, run)| run.charged);
    match paid.div_ceil(CHUNK_POINTS as u64) {
        last if opening.first_chunk > last => Err(refused(format!(
            "this run cannot continue after chunk {last}"
        ))),
        _ => Ok(()),
    }
}

fn derive_key(
    secret: &[u8; 32],
    source: &Source,
    asked: &Question,
    started: SystemTime,
) -> Result<Key, QueryError> {
    let key = match asked.mode {
        Mode::Count => count::Key::derive(secret, asked.run.as_bytes()).map(Key::Count),
        Mode::Lookup | Mode::Stream => {
            let info = format!("{} {}", source.offer.epoch(started), source.rights);
            lookup::Key::derive(secret, info.as_bytes()).map(Key::Lookup)
        }
    };
    key.map_err(invalid)
}

fn reply_to(question: &Signed<Question>, offer: &Offer, key: &Key, set: &EvaluatedSet) -> Reply {
    let (public_key, metadata) = match key {
        Key::Lookup(key) => (Some(hex::encode(key.public())), &offer.metadata[..]),
        Key::Count(_) => (None, &[][..]),
    };
    Reply {
        question: question.digest.clone(),
        public_key,
        metadata: metadata.iter().map(ToString::to_string).collect(),
        entries: set.entries(),
        entry_bytes: set.entry_bytes(),
        hash: set.hash().to_string(),
    }
}
