//! Archiving a page and sending it.
//!
//! ```text
//! ARCHIVE/acme/2027-W01/report.html, page.json    the page, which later runs send as it is
//!                       total.jsonl, .cose, .open the rows of each query, with its receipt and opening
//!                       sent-ID                   one for each recipient who has it
//! ```

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_report::{Channel, Mail, Page, ReportError};
use serde::Deserialize;
use serde_json::Value as Json;
use sha2::{Digest as _, Sha256};
use url::Url;

use super::asking::System;
use super::outside::{agent, check_protected, with_retries};
use super::period;
use crate::evidence::{read_text, write_file};
use crate::failure::{Failure, Kind, chain};
use crate::options::ServerArguments;
use crate::remote::Locate;
use crate::{evidence, terminal};

/// Which week a page is about, and where it goes. Without a destination it is printed.
#[derive(Debug, Args)]
pub struct DeliveryArguments {
    /// An ISO week, such as 2027-W01 [default: the last whole week]
    #[arg(long)]
    pub week: Option<String>,
    /// Write the page to this file
    #[arg(long, value_name = "FILE")]
    pub to: Option<PathBuf>,
    /// Keep the page with the rows and receipts of its queries in this folder, and send it to nobody twice
    #[arg(long, value_name = "DIR")]
    pub archive: Option<PathBuf>,
    /// Send it to this address; may be repeated
    #[arg(long, value_name = "ADDRESS")]
    pub mail: Vec<String>,
    /// The sender of the mail
    #[arg(long, value_name = "ADDRESS")]
    pub mail_from: Option<String>,
    /// The mail server, such as smtps://host or smtp://host:587?tls=required [default: $RETROGRAPH_SMTP, which may hold a password]
    #[arg(long, value_name = "URL")]
    pub smtp: Option<String>,
    /// Post it to this address, signed as Standard Webhooks says
    #[arg(long, value_name = "URL", requires = "webhook_secret")]
    pub webhook: Option<Url>,
    /// The file with the secret of the webhook: whsec_ and Base64
    #[arg(long, value_name = "FILE")]
    pub webhook_secret: Option<PathBuf>,
    /// Post its summary to this incoming webhook of Slack
    #[arg(long, value_name = "URL")]
    pub slack: Option<Url>,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// Who gets a page.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Recipients {
    #[serde(default)]
    mail: Vec<String>,
    webhook: Option<String>,
    pub webhook_secret: Option<PathBuf>,
    slack: Option<String>,
}

impl Recipients {
    pub(super) fn of(arguments: &DeliveryArguments) -> Self {
        let text = |url: &Option<Url>| url.as_ref().map(Url::to_string);
        Self {
            mail: arguments.mail.clone(),
            webhook: text(&arguments.webhook),
            webhook_secret: arguments.webhook_secret.clone(),
            slack: text(&arguments.slack),
        }
    }
}

impl From<ReportError> for Failure {
    fn from(error: ReportError) -> Self {
        Self::new(chain(&error))
    }
}

/// A recipient.
struct Destination {
    /// What tells it from the others. It may hold a secret.
    key: String,
    shown: String,
    channel: Channel,
}

/// Makes and sends the pages of one week.
pub(super) struct Sender<'a> {
    pub system: System,
    arguments: &'a DeliveryArguments,
    week: String,
    is_over: bool,
}

fn wrong(message: &str) -> Failure {
    Failure::of(Kind::Usage, message)
}

fn url(text: &str) -> Result<Url, Failure> {
    text.parse()
        .map_err(|error| wrong(&format!("an address cannot be read: {error}")))
}

impl<'a> Sender<'a> {
    pub(super) fn open(
        locate: Locate<'_>,
        arguments: &'a DeliveryArguments,
    ) -> Result<Self, Failure> {
        let ((period, week), mut system) = (
            period::week(arguments.week.as_deref())?,
            System::open(locate, &arguments.server)?,
        );
        system.with(period::parameters(&period));
        if arguments.archive.is_some() {
            system.ask_for_receipts();
        }
        Ok(Self {
            system,
            arguments,
            week,
            is_over: period.end <= MachineClock.now(),
        })
    }

    fn mail(&self) -> Result<Mail, Failure> {
        let server = self
            .arguments
            .smtp
            .clone()
            .or_else(|| std::env::var("RETROGRAPH_SMTP").ok());
        let (server, from) = server
            .zip(self.arguments.mail_from.as_ref())
            .ok_or_else(|| wrong("mail needs --mail-from, and --smtp or $RETROGRAPH_SMTP"))?;
        let parsed = url(&server)?;
        let is_encrypted = parsed.scheme() == "smtps"
            || parsed
                .query_pairs()
                .any(|(key, value)| key == "tls" && value == "required");
        check_protected(&parsed, is_encrypted, self.arguments.server.allow_plaintext)?;
        Ok(Mail::new(&server, from)?)
    }

    fn destinations(&self, recipients: &Recipients) -> Result<Vec<Destination>, Failure> {
        let mut all = Vec::new();
        for address in &recipients.mail {
            all.push(Destination {
                key: address.clone(),
                shown: address.clone(),
                channel: Channel::mail(self.mail()?, address)?,
            });
        }
        for (address, is_slack) in [(&recipients.webhook, false), (&recipients.slack, true)] {
            let Some(address) = address else { continue };
            let parsed = url(address)?;
            let agent = agent(&parsed, None, self.arguments.server.allow_plaintext)?;
            let channel = match (is_slack, &recipients.webhook_secret) {
                (true, _) => Channel::slack(agent, address),
                (false, Some(secret)) => Channel::webhook(agent, address, &read_text(secret)?)?,
                (false, None) => return Err(wrong("a webhook needs `webhookSecret`")),
            };
            all.push(Destination {
                key: address.clone(),
                shown: format!("the webhook at {}", parsed.host_str().unwrap_or_default()),
                channel,
            });
        }
        Ok(all)
    }

    /// Makes the page of a subject from the rows of some queries, unless the archive has it, and sends it to those who lack it.
    pub(super) fn publish<const N: usize>(
        &self,
        subject: &str,
        recipients: &Recipients,
        queries: [(&str, &str); N],
        make: impl FnOnce(&str, [&[Json]; N]) -> Page,
    ) -> Result<(), Failure> {
        let destinations = self.destinations(recipients)?;
        // The page of a week that is not over must not stand in for the final one.
        let edition = if self.is_over {
            self.week.clone()
        } else {
            format!("{}-unfinished", self.week)
        };
        let folder = self
            .arguments
            .archive
            .as_ref()
            .map(|archive| archive.join(subject).join(&edition));
        let kept = folder
            .as_ref()
            .map(|folder| folder.join("page.json"))
            .filter(|path| path.exists());
        let page = match kept {
            Some(path) => serde_json::from_str(&read_text(&path)?)
                .map_err(|error| Failure::new(format!("{}: {error}", path.display())))?,
            None => self.make(folder.as_deref(), queries, make)?,
        };
        match &self.arguments.to {
            Some(path) => write_file(path, page.to_html()?.as_bytes())?,
            None if destinations.is_empty() && folder.is_none() => {
                terminal::results().write_all(page.to_html()?.as_bytes())?
            }
            None => {}
        }
        if destinations.is_empty() {
            return Ok(());
        }
        // Receivers drop repeated ids, so those of another database, and of another page of an unfinished week, must differ.
        let mut identity = String::from_utf8_lossy(
            &self
                .system
                .answer("CALL db.info() YIELD id, creationDate")?
                .lines,
        )
        .into_owned();
        identity.extend((!self.is_over).then(|| page.to_html()).transpose()?);
        let mut failures = Vec::new();
        for Destination {
            key,
            shown,
            channel,
        } in &destinations
        {
            let id = hex::encode(&Sha256::digest([subject, &edition, key].join("\n"))[..16]);
            let message_id = hex::encode(&Sha256::digest(format!("{id}\n{identity}"))[..16]);
            let mark = folder
                .as_ref()
                .map(|folder| folder.join(format!("sent-{id}")));
            if mark.as_ref().is_some_and(|mark| mark.exists()) {
                terminal::remark(&format!("{shown} has {subject}, {edition}, already"));
                continue;
            }
            // A mark that could not be written after the sending would cause a duplicate.
            let pending = mark.as_ref().map(|mark| mark.with_extension("pending"));
            pending
                .iter()
                .try_for_each(|pending| write_file(pending, shown.as_bytes()))?;
            match with_retries(
                |error: &ReportError| error.is_transient().then_some(Duration::ZERO),
                || channel.send(&message_id, &page),
            ) {
                Ok(()) => pending
                    .zip(mark)
                    .map_or(Ok(()), |(pending, mark)| rename(&pending, &mark))?,
                Err(error) => failures.push(format!("{shown}: {}", chain(&error))),
            }
        }
        if failures.is_empty() {
            Ok(())
        } else {
            Err(Failure::new(failures.join("; ")))
        }
    }

    fn make<const N: usize>(
        &self,
        folder: Option<&Path>,
        queries: [(&str, &str); N],
        make: impl FnOnce(&str, [&[Json]; N]) -> Page,
    ) -> Result<Page, Failure> {
        if let Some(folder) = folder {
            std::fs::create_dir_all(folder).map_err(|error| {
                Failure::new(format!("cannot make {}: {error}", folder.display()))
            })?;
        }
        let (mut rows, mut receipts) = (Vec::new(), Vec::new());
        for (name, text) in queries {
            let answer = self.system.answer(text)?;
            if let Some((folder, proof)) = folder.zip(answer.proof.as_ref()) {
                write_file(&folder.join(format!("{name}.jsonl")), &answer.lines)?;
                evidence::write(&folder.join(format!("{name}.cose")), proof)?;
                receipts.extend(
                    retrograph_verify::stated(&proof.receipt)
                        .map(|statement| format!("{name} {}", statement.id)),
                );
            }
            rows.push(answer.rows()?);
        }
        let mut page = make(&self.week, std::array::from_fn(|place| &rows[place][..]));
        page.notes
            .extend((!self.is_over).then(|| "The week is not over yet.".to_owned()));
        if let Some(folder) = folder {
            page.notes.push(format!(
                "The receipts of the queries are: {}.",
                receipts.join(", ")
            ));
            write_file(&folder.join("report.html"), page.to_html()?.as_bytes())?;
            if self.is_over {
                let pending = folder.join("page.pending");
                let json =
                    serde_json::to_vec(&page).map_err(|error| Failure::new(chain(&error)))?;
                write_file(&pending, &json)?;
                rename(&pending, &folder.join("page.json"))?;
            }
        }
        Ok(page)
    }
}

fn rename(from: &Path, to: &Path) -> Result<(), Failure> {
    std::fs::rename(from, to)
        .map_err(|error| Failure::new(format!("cannot write {}: {error}", to.display())))
}
