//! Commits batches of records, at the allowed rate, and finds the records of a batch that do not fit.

use std::collections::HashSet;
use std::num::NonZeroU64;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use retrograph_cypher::split_statements;
use retrograph_errors::ErrorCode;
use retrograph_graph::value::{Map, Value};
use retrograph_ingest::{Place, Reject, json, records};

use crate::mapping::{KeyHash, Mapping};
use crate::{AdapterError, Observer, Refusal, Target, of_file};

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
}

/// What a run has done.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tally {
    /// The records that were read and written or rejected.
    pub records: u64,
    /// The records that an earlier run had done.
    pub resumed: u64,
    /// The records that were deleted, because the input says so or lacks them.
    pub deleted: u64,
    /// The records that do not fit.
    pub rejects: u64,
    /// The complete streams of which nothing was deleted, because a reject has no key.
    pub with_gaps: u64,
    /// The same because it is not known that the tap has sent them to their end.
    pub uncertain_ends: u64,
    /// The version before the run.
    pub first_version: u64,
    /// The version after it.
    pub last_version: u64,
}

/// A record on its way to the graph.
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
    options: Options,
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
    ) -> Result<Self, AdapterError> {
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
                let fields = if mapping.flattens {
                    Arc::new(records::flatten(&fields))
                } else {
                    fields
                };
                match mapping.missing_key(&fields) {
                    None => return Ok(Some(fields)),
                    Some(field) => format!("the key `{field}` has no value"),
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
            self.bisect(mapping, alike)?;
            self.tally.records += alike.len() as u64;
            self.observer.committed(&self.tally)?;
        }
        Ok(())
    }

    /// Deletes the records that the graph has and the input has not.
    pub fn delete_others(
        &mut self,
        mapping: &Mapping,
        present: &HashSet<KeyHash>,
    ) -> Result<(), AdapterError> {
        let Some(listing) = &mapping.listing else {
            return Ok(());
        };
        let wrong = |reason: String| {
            AdapterError::Invalid(format!(
                "the listing of the stream `{}` {reason}",
                mapping.stream
            ))
        };
        let (mut gone, file) = (Vec::new(), Arc::<str>::from("listing"));
        for row in self.target.run("listing", listing, Map::new())?.rows {
            let field = |name: &String| {
                let value = row
                    .get(name)
                    .ok_or_else(|| wrong(format!("has no column `{name}`")))?;
                Ok((name.as_str().into(), json::read(value).map_err(wrong)?))
            };
            let fields: Map = mapping
                .key
                .iter()
                .map(field)
                .collect::<Result<_, AdapterError>>()?;
            if mapping.missing_key(&fields).is_none()
                && !present.contains(&mapping.key_hash(&fields))
            {
                gone.push(Pending {
                    file: Arc::clone(&file),
                    line: 0,
                    fields: Arc::new(fields),
                    is_deletion: true,
                });
            }
        }
        for batch in gone.chunks(self.batch()) {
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
        let is_deletion = records.first().is_some_and(|first| first.is_deletion);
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
        let records = Value::List(
            records
                .iter()
                .map(|record| Value::Map(Arc::clone(&record.fields)))
                .collect(),
        );
        self.tally.last_version = self
            .target
            .run(
                &mapping.stream,
                statement,
                Map::from([("records".into(), records)]),
            )?
            .version;
        Ok(())
    }
}
