//! The messages of a Singer tap, and whether the tap has ended well.

use std::io::{self, BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};

use retrograph_ingest::records::{Record, read_line};

/// How many lines are parsed ahead.
const LINES_AHEAD: usize = 256;

/// A tap whose messages a thread reads, so that records can be committed while the tap is silent.
pub struct Tap {
    /// Each message with its text.
    pub(crate) lines: Receiver<io::Result<(Record, Vec<u8>)>>,
    process: Option<Child>,
}

impl Tap {
    /// A tap that somebody else has started. Its messages do not tell whether it has sent everything.
    ///
    /// # Errors
    /// No thread can be started.
    pub fn of(mut messages: impl BufRead + Send + 'static) -> io::Result<Self> {
        let (sender, lines) = mpsc::sync_channel(LINES_AHEAD);
        let read = move || {
            let (mut line, mut text) = (0, Vec::new());
            while let Some(read) = read_line(&mut messages, &mut line, &mut text).transpose() {
                let has_failed = read.is_err();
                if sender
                    .send(read.map(|record| (record, text.clone())))
                    .is_err()
                    || has_failed
                {
                    return;
                }
            }
        };
        std::thread::Builder::new()
            .name("singer".into())
            .spawn(read)
            .map(|_| Self {
                lines,
                process: None,
            })
    }

    /// Starts a tap, whose exit status tells that.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn start(command: &mut Command) -> io::Result<Self> {
        let mut process = command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut tap = Self::of(BufReader::with_capacity(
            1 << 16,
            process.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?,
        ))?;
        tap.process = Some(process);
        Ok(tap)
    }

    /// Waits for its end, and returns whether it is known to have sent everything.
    pub(crate) fn finish(&mut self) -> io::Result<bool> {
        match self.process.as_mut().map(Child::wait).transpose()? {
            Some(status) if !status.success() => Err(io::Error::other(format!(
                "it has failed ({status}); its records so far are committed"
            ))),
            status => Ok(status.is_some()),
        }
    }
}

impl Drop for Tap {
    fn drop(&mut self) {
        if let Some(process) = &mut self.process {
            // Both fail only if it has ended already.
            let _ = process.kill().and_then(|()| process.wait());
        }
    }
}
