//! Commits batches of records, at the allowed rate, and finds the records of a batch that do not fit.

use std::num::NonZeroU64;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use retrograph_cypher::split_statements;
use retrograph_errors::ErrorCode;
use retrograph_graph::redaction::{REFUSES_ERASED, SUPPRESSED};
use retrograph_graph::value::{Map, Value};
use retrograph_ingest::{Place, Reject, json};

use crate::deletion::{DeletionsMax, Missing};
use crate::mapping::{Mapping, STREAM_MARK};
use crate::{AdapterError, Answer, Observer, Refusal, Target, fields, of_file};

/// A batch ends when the text of its records has so many bytes.
pub(crate) const BATCH_BYTES_MAX: usize = 2 << 20;

/// How a run writes.
#[derive(Clone, Copy)]
pub struct Options {
    /// The most records of one commit.
    pub batch: u64,
    /// The most records in a second.
    pub records_per_second: Option<NonZeroU64>,
    /// How many rejects are passed over.
    pub rejects_max: u64,
    /// How many records are deleted because an input lacks them.
    pub deletions_max: DeletionsMax,
    /// Whether records are deleted even if other sources have created them.
    pub adopts: bool,
}

/// What the commits of a run record, by which later runs recognise them.
pub(crate) struct Origin {
    /// The start of each source, such as `adapter ror`.
    pub feed: String,
    /// The start of each activity.
    pub licence: String,
}

/// What a run has done.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// The records that were read and written or rejected.
    pub records: u64,
    /// The records that an earlier run had done.
    pub resumed: u64,
    /// The records that were deleted, because the input says so or lacks them.
    pub deleted: u64,
    /// The records that were not deleted, because the stream has not written them.
    pub foreign: u64,
    /// The keys that several records of a delivery have.
    pub repeated_keys: u64,
    /// The file and line of the first record that repeats a key.
    pub first_repeat: Option<String>,
    /// The records that do not fit.
    pub rejects: u64,
    /// The complete streams of which nothing was deleted, because a reject has no key.
    pub with_gaps: u64,
    /// The same because it is not known that the tap has sent them to their end.
    pub uncertain_ends: u64,
    /// The records that were skipped, because they concern an erased subject.
    pub suppressed: u64,
    /// The version before the run.
    pub first_version: u64,
    /// The version after it.
    pub last_version: u64,
}

/// A record on its way to the graph.
#[derive(Clone)]
pub(crate) struct Pending {
    pub file: Arc<str>,
    pub line: u64,
    pub fields: Arc<Map>,
    pub is_deletion: bool,
}

pub(crate) struct Writer<'w> {
    pub target: &'w mut dyn Target,
    pub observer: &'w mut dyn Observer,
    pub tally: Tally,
    pub options: Options,
    origin: Origin,
    /// The file that is being read, or what stands in its place in the source of commits.
    pub input: Option<String>,
    /// Before this instant, the rate allows no more records.
    free_at: Instant,
}

/// Whether a statement may succeed without some of its records. It has been compiled, so a syntax error is about a text such as a date.
fn is_of_records(refusal: &Refusal) -> bool {
    use ErrorCode::{
        ArgumentError, ArithmeticError, ConstraintViolated, ElementNotFound, OutOfMemory,
        ProcedureCallFailed, SemanticError, SyntaxError, TypeError,
    };
    matches!(
        refusal.code,
        Some(
            ArgumentError
                | ArithmeticError
                | ConstraintViolated
                | ElementNotFound
                | OutOfMemory
                | ProcedureCallFailed
                | SemanticError
                | SyntaxError
                | TypeError
        )
    )
}

impl<'w> Writer<'w> {
    pub fn new(
        target: &'w mut dyn Target,
        observer: &'w mut dyn Observer,
        options: Options,
        origin: Origin,
    ) -> Result<Self, AdapterError> {
        target.describe(&origin.feed, Some(&origin.licence));
        let version = target.run("query", "RETURN 1", Map::new())?.version;
        let tally = Tally {
            first_version: version,
            last_version: version,
            ..Tally::default()
        };
        Ok(Self {
            target,
            observer,
            tally,
            options,
            origin,
            input: None,
            free_at: Instant::now(),
        })
    }

    /// The most records of a batch. Under a limit of the rate, a batch holds those of a quarter of a second.
    pub fn batch(&self) -> usize {
        let paced = self
            .options
            .records_per_second
            .map_or(u64::MAX, |rate| rate.get().div_ceil(4));
        usize::try_from(self.options.batch.min(paced)).unwrap_or(usize::MAX)
    }

    pub fn set_up(&mut self, script: &str) -> Result<(), AdapterError> {
        for statement in split_statements(script) {
            self.tally.last_version = self.target.run("setup", statement, Map::new())?.version;
        }
        Ok(())
    }

    /// Compiles a mapping, so that its mistakes are not taken for those of records.
    pub fn check(&mut self, mapping: &Mapping) -> Result<(), AdapterError> {
        for statement in [&mapping.upsert].into_iter().chain(&mapping.deletion) {
            self.apply(mapping, statement, &[])?;
        }

        Ok(())
    }

    /// The fields of a record as its mapping sees them; none if it is a reject.
    pub fn admit(
        &mut self,
        mapping: &Mapping,
        (file, line): (&Arc<str>, u64),
        value: Result<Value, String>,
        text: impl FnOnce() -> String,
    ) -> Result<Option<Arc<Map>>, AdapterError> {
        let reason = match value {
            Ok(Value::Map(fields)) => {
                let mut fields = mapping.shaped(fields);
                match mapping.missing_key(&fields) {
                    Some(field) => format!("the key `{field}` has no value"),
                    None => match fields::convert(&mapping.fields, &mut fields) {
                        Ok(()) => return Ok(Some(fields)),
                        Err(reason) => reason,
                    },
                }
            }
            Ok(_) => "a record must be a JSON object".to_owned(),
            Err(reason) => reason,
        };
        self.tally.records += 1;
        self.reject(
            (file, line),
            format!("stream `{}`: {reason}", mapping.stream),
            text(),
        )
        .map(|()| None)
    }

    pub fn reject(
        &mut self,
        (file, line): (&Arc<str>, u64),
        reason: String,
        text: String,
    ) -> Result<(), AdapterError> {
        let reject = Reject {
            place: Place {
                file: Arc::clone(file),
                line,
                column: 0,
            },
            reason,
            text,
        };
        self.observer
            .reject(&reject)
            .map_err(of_file(Path::new("the file of rejects")))?;
        self.tally.rejects += 1;
        match self.tally.rejects > self.options.rejects_max {
            true => Err(AdapterError::Rejects(reject)),
            false => Ok(()),
        }
    }

    /// Commits records in their order.
    pub fn write(&mut self, mapping: &Mapping, records: &[Pending]) -> Result<(), AdapterError> {
        for alike in records.chunk_by(|one, other| one.is_deletion == other.is_deletion) {
            self.pace(alike.len());
            if alike[0].is_deletion {
                let (own, foreign) = self.own_among(mapping, alike, None)?;
                self.tally.foreign += foreign as u64;
                self.bisect(mapping, &own)?;
            } else {
                self.bisect(mapping, alike)?;
            }
            self.tally.records += alike.len() as u64;
            self.observer.committed(&self.tally)?;
        }
        Ok(())
    }

    /// Deletes the stream's own records that an input lacks.
    pub fn delete(&mut self, mapping: &Mapping, missing: &Missing) -> Result<(), AdapterError> {
        self.tally.foreign += missing.foreign as u64;
        for batch in missing.own.chunks(self.batch()) {
            self.pace(batch.len());
            self.bisect(mapping, batch)?;
            self.observer.committed(&self.tally)?;
        }
        Ok(())
    }

    /// Waits until so many more records keep to the rate. Time in which nothing was written is not made up for.
    fn pace(&mut self, count: usize) {
        if let Some(rate) = self.options.records_per_second {
            let now = Instant::now();
            self.free_at =
                now.max(self.free_at + Duration::from_secs_f64(count as f64 / rate.get() as f64));
            std::thread::sleep(self.free_at - now);
        }
    }

    /// Writes records of one kind. If some do not fit, each half is tried by itself.
    fn bisect(&mut self, mapping: &Mapping, records: &[Pending]) -> Result<(), AdapterError> {
        let Some(&Pending { is_deletion, .. }) = records.first() else {
            return Ok(());
        };
        let applied = match (is_deletion, &mapping.deletion) {
            (false, _) => self.apply(mapping, &mapping.upsert, records),
            (true, Some(deletion)) => self.apply(mapping, deletion, records),
            (true, None) => Err(Refusal {
                message: "the record is deleted, and the stream has no `deletion`".to_owned(),
                code: Some(ErrorCode::ArgumentError),
            }),
        };
        match (applied, records) {
            (Ok(()), _) => self.tally.deleted += if is_deletion { records.len() as u64 } else { 0 },
            (Err(refusal), _) if !is_of_records(&refusal) => return Err(refusal.into()),
            (Err(refusal), [_]) if refusal.message.contains(SUPPRESSED) => {
                self.tally.suppressed += 1
            }
            (Err(refusal), [only]) => {
                let text = json::write(&Value::Map(Arc::clone(&only.fields))).to_string();
                self.reject(
                    (&only.file, only.line),
                    format!("stream `{}`: {refusal}", mapping.stream),
                    text,
                )?;
            }
            (Err(_), _) => records
                .chunks(records.len().div_ceil(2))
                .try_for_each(|half| self.bisect(mapping, half))?,
        }
        Ok(())
    }

    fn apply(
        &mut self,
        mapping: &Mapping,
        statement: &str,
        records: &[Pending],
    ) -> Result<(), Refusal> {
        self.tally.last_version = self.query(mapping, statement, records)?.version;
        Ok(())
    }

    /// Runs a statement of a stream on some records.
    pub fn query(
        &mut self,
        mapping: &Mapping,
        statement: &str,
        records: &[Pending],
    ) -> Result<Answer, Refusal> {
        let Origin { feed, licence } = &self.origin;
        let source = self
            .input
            .as_ref()
            .map_or_else(|| feed.clone(), |input| format!("{feed}: {input}"));
        self.target.describe(
            &source,
            Some(&format!("{licence}{STREAM_MARK}{}", mapping.stream)),
        );
        let records = records
            .iter()
            .map(|record| Value::Map(Arc::clone(&record.fields)));
        let parameters = Map::from([
            ("records".into(), Value::List(records.collect())),
            ("source".into(), Value::string(format!("{feed}:"))),
            ("stream".into(), mapping.stream.as_str().into()),
            (REFUSES_ERASED.into(), Value::Bool(true)),
        ]);
        self.target.run(&mapping.stream, statement, parameters)
    }
}
