//! Sending a report. Its id is the same at each attempt, so a receiver can drop a report that it has already.

use std::time::{Duration, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit as _, Mac as _};
use lettre::message::{Mailbox, MultiPart};
use lettre::transport::smtp::extension::ClientId;
use lettre::{Message, SmtpTransport, Transport as _};
use serde_json::json;
use sha2::Sha256;
use ureq::http::Response;
use ureq::{Agent, Body};
use url::Url;

use crate::{Page, ReportError};

const SMTP_TIME: Duration = Duration::from_secs(30);

/// A mail server, and the sender of the reports.
#[derive(Clone)]
pub struct Mail {
    transport: SmtpTransport,
    from: Mailbox,
}

fn mailbox(address: &str) -> Result<Mailbox, ReportError> {
    address
        .parse()
        .ok()
        .filter(|_| !address.contains(char::is_control))
        .ok_or_else(|| ReportError::Address(address.escape_debug().to_string()))
}

impl Mail {
    /// The server of a URL such as `smtps://user:password@host` or `smtp://host:587?tls=required`.
    ///
    /// # Errors
    /// The URL or the address is wrong.
    pub fn new(server: &str, from: &str) -> Result<Self, ReportError> {
        let (mut builder, from) = (
            SmtpTransport::from_url(server)?.timeout(Some(SMTP_TIME)),
            mailbox(from)?,
        );
        // The path of the URL can name the client. Some servers refuse the library's default, which is a loopback address.
        if Url::parse(server).is_ok_and(|url| url.path().trim_matches('/').is_empty()) {
            builder = builder.hello_name(ClientId::Domain(from.email.domain().to_owned()));
        }
        Ok(Self {
            transport: builder.build(),
            from,
        })
    }
}

/// A redirection is not followed, so it has delivered nothing.
fn check_taken(response: Response<Body>) -> Result<(), ReportError> {
    match response.status() {
        status if status.is_success() => Ok(()),
        status => Err(ureq::Error::StatusCode(status.as_u16()).into()),
    }
}

/// A way to one recipient.
pub struct Channel(Way);

enum Way {
    Mail(Box<Mail>, Mailbox),
    Webhook(Agent, String, Vec<u8>),
    Slack(Agent, String),
}

impl Channel {
    /// Mail to an address.
    ///
    /// # Errors
    /// The address is wrong.
    pub fn mail(mail: Mail, to: &str) -> Result<Self, ReportError> {
        Ok(Self(Way::Mail(Box::new(mail), mailbox(to)?)))
    }

    /// A webhook that is signed as Standard Webhooks says.
    ///
    /// # Errors
    /// The secret is wrong.
    pub fn webhook(agent: Agent, url: &str, secret: &str) -> Result<Self, ReportError> {
        let key = secret
            .trim()
            .strip_prefix("whsec_")
            .and_then(|key| STANDARD.decode(key).ok());
        Ok(Self(Way::Webhook(
            agent,
            url.to_owned(),
            key.filter(|key| key.len() >= 24)
                .ok_or(ReportError::Secret)?,
        )))
    }

    /// An incoming webhook of Slack, which gets the summary.
    #[must_use]
    pub fn slack(agent: Agent, url: &str) -> Self {
        Self(Way::Slack(agent, url.to_owned()))
    }

    /// Sends a page once. `id` has only letters and digits.
    ///
    /// # Errors
    /// The receiver cannot be reached, or refuses.
    pub fn send(&self, id: &str, page: &Page) -> Result<(), ReportError> {
        match &self.0 {
            Way::Mail(mail, to) => {
                let message = Message::builder()
                    .from(mail.from.clone())
                    .to(to.clone())
                    .subject(page.title.replace(char::is_control, " "));
                let message =
                    message.message_id(Some(format!("<{id}@{}>", mail.from.email.domain())));
                mail.transport
                    .send(&message.multipart(MultiPart::alternative_plain_html(
                        page.to_text(),
                        page.to_html()?,
                    ))?)?;
            }
            Way::Webhook(agent, url, key) => {
                let body = json!({"type": "retrograph.report", "data": {"title": page.title, "summary": page.summary, "html": page.to_html()?}}).to_string();
                let time = UNIX_EPOCH
                    .elapsed()
                    .unwrap_or_default()
                    .as_secs()
                    .to_string();
                let mac = Hmac::<Sha256>::new_from_slice(key)
                    .map_err(|_| ReportError::Secret)?
                    .chain_update(format!("{id}.{time}.{body}"));
                let request = agent
                    .post(url)
                    .content_type("application/json")
                    .header("webhook-id", id)
                    .header("webhook-timestamp", time);
                request
                    .header(
                        "webhook-signature",
                        format!("v1,{}", STANDARD.encode(mac.finalize().into_bytes())),
                    )
                    .send(body)
                    .map_err(ReportError::from)
                    .and_then(check_taken)?;
            }
            Way::Slack(agent, url) => {
                let text = page
                    .to_text()
                    .replace('&', "&amp;")
                    .replace('<', "&lt;")
                    .replace('>', "&gt;");
                agent
                    .post(url)
                    .content_type("application/json")
                    .send(json!({"text": text, "mrkdwn": false}).to_string())
                    .map_err(ReportError::from)
                    .and_then(check_taken)?;
            }
        }
        Ok(())
    }
}
