//! A run of an adapter on files.

use std::collections::HashSet;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_errors::chain;
use retrograph_graph::value::Value;
use retrograph_ingest::expand_files;
use retrograph_ingest::records::{Record, flatten};
use sha2::{Digest, Sha256};

use crate::adapter::Stream;
use crate::files::Records;
use crate::job::Job;
use crate::mapping::{KeyHash, Mapping};
use crate::writer::{BATCH_BYTES_MAX, Pending, Writer};
use crate::{Adapter, AdapterError, Observer, Options, Tally, Target, of_file};

/// Writes the records of the files in a folder, stream by stream. An adapter with one stream may be given a file instead.
///
/// # Errors
/// The input cannot be read, the graph refuses, or there are too many rejects. The same call then goes on where this one ended.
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
    let licence = adapter.licence.recorded();
    target.describe(&format!("adapter {}", adapter.name), Some(&licence));
    let mut writer = Writer::new(target, observer, options)?;
    writer.set_up(&adapter.setup)?;
    adapter
        .streams
        .iter()
        .try_for_each(|stream| writer.check(&stream.mapping))?;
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
    for (stream, files) in streams {
        // None once a record has no key: what it stands for must not be deleted.
        let mut present = stream.is_complete.then(HashSet::new);
        for path in &files {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            run.writer
                .target
                .describe(&format!("adapter {}: {name}", adapter.name), Some(&licence));
            run.file(&stream.mapping, path, &mut present)?;
        }
        match present {
            Some(keys) if keys.is_empty() => {
                return Err(AdapterError::Invalid(format!(
                    "the stream `{}` is complete and has no records; nothing was deleted",
                    stream.mapping.stream
                )));
            }
            Some(keys) => run.writer.delete_others(&stream.mapping, &keys)?,
            None => run.writer.tally.with_gaps += u64::from(stream.is_complete),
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
    fn file(
        &mut self,
        mapping: &Mapping,
        path: &Path,
        present: &mut Option<HashSet<KeyHash>>,
    ) -> Result<(), AdapterError> {
        let (mut records, file) = (
            Records::open(path).map_err(of_file(path))?,
            Arc::<str>::from(path.display().to_string()),
        );
        let (mut batch, mut bytes) = (Vec::new(), 0);
        while let Some(Record { line, value }) = records.read().map_err(of_file(path))? {
            self.read += 1;
            if let Some(keys) = present {
                match key_of(mapping, &value) {
                    Some(key) => _ = keys.insert(key),
                    None => *present = None,
                }
            }
            if self.read <= self.writer.tally.resumed {
                continue;
            }
            let fields = self
                .writer
                .admit(mapping, (&file, line), value, || records.text())?;
            batch.extend(fields.map(|fields| Pending {
                file: Arc::clone(&file),
                line,
                fields,
                is_deletion: false,
            }));
            bytes += records.bytes();
            if batch.len() >= self.writer.batch() || bytes >= BATCH_BYTES_MAX {
                self.commit(mapping, &std::mem::take(&mut batch))?;
                bytes = 0;
            }
        }
        self.commit(mapping, &batch)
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

fn key_of(mapping: &Mapping, record: &Result<Value, String>) -> Option<KeyHash> {
    let Ok(Value::Map(fields)) = record else {
        return None;
    };
    let flat = mapping.flattens.then(|| flatten(fields));
    let fields = flat.as_ref().unwrap_or(fields);
    mapping
        .missing_key(fields)
        .is_none()
        .then(|| mapping.key_hash(fields))
}
