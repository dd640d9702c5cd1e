//! A run of an adapter on files.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_errors::chain;
use retrograph_ingest::expand_files;
use retrograph_ingest::records::Record;
use sha2::{Digest, Sha256};

use crate::adapter::Stream;
use crate::files::Records;
use crate::job::Job;
use crate::mapping::Mapping;
use crate::survey::Survey;
use crate::writer::{BATCH_BYTES_MAX, Pending, Writer};
use crate::{Adapter, AdapterError, Observer, Options, Tally, Target, of_file};

/// The most bytes of records that wait for a later record with their key. Beyond that they are written at once.
const HELD_BYTES_MAX: usize = 64 << 20;

/// The files of a stream in which each key is expected once: all files of a complete stream, and otherwise one file.
struct Delivery<'a> {
    stream: &'a Stream,
    files: &'a [PathBuf],
    survey: Survey,
}

/// Writes the records of the files in a folder, stream by stream. An adapter with one stream may be given a file instead.
///
/// # Errors
/// The input cannot be read, lacks a field or too many records, the graph refuses, or there are too many rejects. The same call
/// then goes on where this one ended.
pub fn run(
    adapter: &Adapter,
    input: &Path,
    options: Options,
    target: &mut dyn Target,
    observer: &mut dyn Observer,
) -> Result<Tally, AdapterError> {
    let streams = adapter
        .streams
        .iter()
        .map(|stream| Ok((stream, files_of(adapter, stream, input)?)));
    let streams: Vec<_> = streams.collect::<Result<_, AdapterError>>()?;
    let mut subject = Sha256::new_with_prefix(&adapter.digest);
    for path in streams.iter().flat_map(|(_, files)| files) {
        subject.update(digest_of(path).map_err(of_file(path))?);
    }
    let mut deliveries = Vec::new();
    for (stream, files) in &streams {
        for files in files.chunks(if stream.is_complete { usize::MAX } else { 1 }) {
            let survey = Survey::of(stream, files)?;
            deliveries.push(Delivery {
                stream,
                files,
                survey,
            });
        }
    }
    let mut writer = Writer::new(target, observer, options, adapter.origin())?;
    writer.set_up(&adapter.setup)?;
    adapter
        .streams
        .iter()
        .try_for_each(|stream| writer.check(&stream.mapping))?;
    // A file that was cut off may end within a record, so nothing of it is written.
    for Delivery { stream, survey, .. } in &deliveries {
        if let Some(keys) = &survey.present {
            let missing = writer.find_missing(&stream.mapping, keys, None)?;
            writer.check_share(&stream.mapping, &missing)?;
            if let Some(file) = &survey.unterminated {
                writer.check_unterminated(file, &missing)?;
            }
        }
    }
    let job = Job::open(
        writer.target,
        &adapter.name,
        hex::encode(subject.finalize()),
    )?;
    writer.tally.resumed = job.done;
    let mut run = Run {
        writer,
        job,
        read: 0,
        rejects_stepped: 0,
    };
    for delivery in deliveries {
        run.write(&delivery)?;
        let (mapping, survey, writer) =
            (&delivery.stream.mapping, delivery.survey, &mut run.writer);
        writer.tally.repeated_keys += survey.last_of_repeated.len() as u64;
        writer.tally.first_repeat = writer.tally.first_repeat.take().or(survey.first_repeat);
        match &survey.present {
            Some(keys) => {
                let missing = writer.find_missing(mapping, keys, None)?;
                writer.check_share(mapping, &missing)?;
                writer.delete(mapping, &missing)?;
            }
            None => writer.tally.with_gaps += u64::from(delivery.stream.is_complete),
        }
    }
    run.job.step(run.writer.target, run.read, true)?;
    Ok(run.writer.tally)
}

fn files_of(
    adapter: &Adapter,
    stream: &Stream,
    input: &Path,
) -> Result<Vec<PathBuf>, AdapterError> {
    let invalid = AdapterError::Invalid;
    match (&stream.files, input.is_file()) {
        (_, true) if adapter.streams.len() == 1 => Ok(vec![input.to_owned()]),
        (_, true) => Err(invalid(format!(
            "{} is a file; an adapter with several streams reads a folder",
            input.display()
        ))),
        (Some(files), false) => {
            expand_files(&input.join(files)).map_err(|error| invalid(chain(&error)))
        }
        (None, false) => Err(invalid(format!(
            "the stream `{}` names no `files`",
            stream.mapping.stream
        ))),
    }
}

fn digest_of(path: &Path) -> io::Result<impl AsRef<[u8]>> {
    let (mut file, mut digest) = (
        BufReader::with_capacity(1 << 18, File::open(path)?),
        Sha256::new(),
    );
    loop {
        let count = file.fill_buf().inspect(|bytes| digest.update(bytes))?.len();
        if count == 0 {
            return Ok(digest.finalize());
        }
        file.consume(count);
    }
}

struct Run<'w> {
    writer: Writer<'w>,
    job: Job,
    /// The records of all streams so far.
    read: u64,
    rejects_stepped: u64,
}

impl Run<'_> {
    /// Records with the same key are committed together, so that the history does not show the earlier ones as changes.
    fn write(&mut self, delivery: &Delivery<'_>) -> Result<(), AdapterError> {
        let (mapping, repeated) = (&delivery.stream.mapping, &delivery.survey.last_of_repeated);
        // The records that wait, and their bytes, by the number of the last record with their key.
        let mut held = BTreeMap::<u64, (Vec<Pending>, usize)>::new();
        let (first, mut held_bytes) = (self.read, 0);
        for path in delivery.files {
            let mut records =
                Records::open(path, delivery.stream.encoding).map_err(of_file(path))?;
            let file = Arc::<str>::from(path.display().to_string());
            self.writer.input = path
                .file_name()
                .map(|name| name.to_string_lossy().into_owned());
            let (mut batch, mut bytes) = (Vec::new(), 0);
            while let Some(Record { line, value }) = records.read().map_err(of_file(path))? {
                self.read += 1;
                let key = value
                    .as_ref()
                    .ok()
                    .filter(|_| !repeated.is_empty())
                    .and_then(|it| mapping.key_of(it));
                let last = key
                    .and_then(|key| repeated.get(&key))
                    .map_or(self.read, |last| first + last);
                if last <= self.writer.tally.resumed {
                    continue;
                }
                let fields = self
                    .writer
                    .admit(mapping, (&file, line), value, || records.text())?;
                let pending = fields.map(|fields| Pending {
                    file: Arc::clone(&file),
                    line,
                    fields,
                    is_deletion: false,
                });
                if last > self.read {
                    let (group, group_bytes) = held.entry(last).or_default();
                    group.extend(pending);
                    *group_bytes += records.bytes();
                    held_bytes += records.bytes();
                } else {
                    let (group, group_bytes) = held.remove(&last).unwrap_or_default();
                    batch.extend(group.into_iter().chain(pending));
                    (bytes, held_bytes) = (
                        bytes + group_bytes + records.bytes(),
                        held_bytes - group_bytes,
                    );
                }
                if held_bytes > HELD_BYTES_MAX
                    && let Some((_, (group, group_bytes))) = held.pop_last()
                {
                    batch.extend(group);
                    (bytes, held_bytes) = (bytes + group_bytes, held_bytes - group_bytes);
                }
                if batch.len() >= self.writer.batch() || bytes >= BATCH_BYTES_MAX {
                    self.commit(mapping, &std::mem::take(&mut batch))?;
                    bytes = 0;
                }
            }
            self.commit(mapping, &batch)?;
        }
        Ok(())
    }

    /// A step follows rejects at once, so that a run which is resumed seldom reports them again.
    fn commit(&mut self, mapping: &Mapping, batch: &[Pending]) -> Result<(), AdapterError> {
        self.writer.write(mapping, batch)?;
        let has_rejects = std::mem::replace(&mut self.rejects_stepped, self.writer.tally.rejects)
            < self.writer.tally.rejects;
        if self.read > self.job.done && (has_rejects || self.job.is_due() || self.job.done == 0) {
            self.job.step(self.writer.target, self.read, false)?;
        }
        Ok(())
    }
}
