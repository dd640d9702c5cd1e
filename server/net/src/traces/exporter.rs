//! Spans on their way to the collector: OTLP over gRPC.

use std::env;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::sleep;
use std::time::{Duration, Instant};

use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_client::TraceServiceClient;
use opentelemetry_proto::transform::common::tonic::ResourceAttributesWithSchema;
use opentelemetry_proto::transform::trace::tonic::group_spans_by_resource_and_scope;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::{OTelSdkError, OTelSdkResult};
use opentelemetry_sdk::trace::SpanData;
use retrograph_errors::chain;
use retrograph_runtime::Backoff;
use tonic::metadata::{AsciiMetadataKey, AsciiMetadataValue, MetadataMap};
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};
use tonic::{Code, Request, Status};
use tracing::{info, warn};

/// How long a batch may take, unless `OTEL_EXPORTER_OTLP_TIMEOUT` says.
const TIME_MAX: Duration = Duration::from_secs(10);

/// How often a batch is sent again that could not be taken, and how long is waited before the first time; then twice
/// as long each.
const REPEATS: u32 = 3;
const PAUSES: Backoff = Backoff {
    first: Duration::from_millis(200),
    max: Duration::from_secs(2),
};

/// Traces cannot be told to a collector.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CollectorError {
    /// Its address or the certificates cannot be used.
    #[error("the connection cannot be set up")]
    Connection(#[from] tonic::transport::Error),
    /// A file that the environment names cannot be read.
    #[error("cannot read {}, which {variable} names", path.display())]
    File {
        /// The variable.
        variable: String,
        /// The file.
        path: PathBuf,
        /// Why not.
        #[source]
        source: std::io::Error,
    },
}

/// What came of spans.
#[derive(Debug, Default)]
pub(super) struct Outcome {
    pub(super) sent: AtomicU64,
    pub(super) lost: AtomicU64,
}

/// Sends spans. That nobody takes them is said once, and once that somebody does again.
#[derive(Debug)]
pub(super) struct Exporter {
    client: TraceServiceClient<Channel>,
    /// What every request carries, such as a key for the collector.
    headers: MetadataMap,
    time_max: Duration,
    resource: ResourceAttributesWithSchema,
    endpoint: String,
    outcome: Arc<Outcome>,
    fails: AtomicBool,
}

impl Exporter {
    /// Sends to a collector; it need not be there yet.
    ///
    /// Variables of the environment that OpenTelemetry knows are read for what the settings do not say: headers,
    /// the time for a batch, certificates.
    pub(super) fn new(endpoint: &str, outcome: Arc<Outcome>) -> Result<Self, CollectorError> {
        let time_max = variable("TIMEOUT").and_then(|(_, text)| text.trim().parse().ok());
        let time_max = time_max.map_or(TIME_MAX, Duration::from_millis);
        let mut channel = Endpoint::from_shared(endpoint.to_owned())?.timeout(time_max);
        if endpoint.starts_with("https:") {
            channel = channel.tls_config(tls()?)?;
        }
        let headers = variable("HEADERS").map(|(_, text)| headers(&text));
        Ok(Self {
            client: TraceServiceClient::new(channel.connect_lazy()),
            headers: headers.unwrap_or_default(),
            time_max,
            resource: ResourceAttributesWithSchema::default(),
            endpoint: endpoint.to_owned(),
            outcome,
            fails: AtomicBool::new(false),
        })
    }

    /// Sends a batch, again if that may help; returns how many spans were not accepted.
    async fn send(&self, batch: Vec<SpanData>) -> Result<u64, Status> {
        let began = Instant::now();
        let resource_spans = group_spans_by_resource_and_scope(batch, &self.resource);
        let message = ExportTraceServiceRequest { resource_spans };
        let mut repeats = 0;
        loop {
            let mut request = Request::new(message.clone());
            *request.metadata_mut() = self.headers.clone();
            let status = match self.client.clone().export(request).await {
                Ok(answer) => {
                    let partial = answer.into_inner().partial_success;
                    let rejected = partial.map_or(0, |partial| partial.rejected_spans);
                    return Ok(u64::try_from(rejected).unwrap_or_default());
                }
                Err(status) => status,
            };
            let pause = PAUSES.pause(repeats + 1);
            let is_late = began.elapsed() + pause >= self.time_max;
            if repeats == REPEATS || is_late || !may_pass(status.code()) {
                return Err(status);
            }
            repeats += 1;
            // On the thread of the SDK, where nobody waits but further spans.
            sleep(pause);
        }
    }

    fn tell_failure(&self, reason: &str) {
        if !self.fails.swap(true, Ordering::Relaxed) {
            warn!(
                endpoint = self.endpoint,
                reason, "traces are not taken and get lost"
            );
        }
    }
}

impl opentelemetry_sdk::trace::SpanExporter for Exporter {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let count = batch.len() as u64;
        let (sent, lost) = (&self.outcome.sent, &self.outcome.lost);
        match self.send(batch).await {
            Ok(rejected) => {
                let rejected = rejected.min(count);
                sent.fetch_add(count - rejected, Ordering::Relaxed);
                lost.fetch_add(rejected, Ordering::Relaxed);
                if rejected > 0 {
                    self.tell_failure("the collector rejects spans");
                } else if self.fails.swap(false, Ordering::Relaxed) {
                    info!(endpoint = self.endpoint, "traces are taken again");
                }
                Ok(())
            }
            Err(status) => {
                lost.fetch_add(count, Ordering::Relaxed);
                // Not the message: a collector may repeat in it what it was sent, keys too.
                let mut reason = format!("{:?}", status.code());
                if let Some(cause) = std::error::Error::source(&status) {
                    reason = format!("{reason}: {}", chain(cause));
                }
                self.tell_failure(&reason);
                Err(OTelSdkError::InternalFailure(reason))
            }
        }
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.resource = resource.into();
    }
}

/// Whether a batch that failed so may be taken later, as the protocol says.
const fn may_pass(code: Code) -> bool {
    matches!(
        code,
        Code::Cancelled
            | Code::DeadlineExceeded
            | Code::Aborted
            | Code::OutOfRange
            | Code::Unavailable
            | Code::DataLoss
    )
}

/// What the environment says about traces, or else about everything that OpenTelemetry sends.
fn variable(name: &str) -> Option<(String, String)> {
    ["TRACES_", ""].iter().find_map(|of| {
        let variable = format!("OTEL_EXPORTER_OTLP_{of}{name}");
        let text = env::var(&variable).ok().filter(|text| !text.is_empty())?;
        Some((variable, text))
    })
}

/// A file that a variable names.
fn file(name: &str) -> Result<Option<Vec<u8>>, CollectorError> {
    let Some((variable, path)) = variable(name) else {
        return Ok(None);
    };
    let path = PathBuf::from(path);
    match std::fs::read(&path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(source) => Err(CollectorError::File {
            variable,
            path,
            source,
        }),
    }
}

/// Trusts the authorities of the system, or those that the environment names in their place.
fn tls() -> Result<ClientTlsConfig, CollectorError> {
    let mut tls = ClientTlsConfig::new();
    tls = match file("CERTIFICATE")? {
        Some(authorities) => tls.ca_certificate(Certificate::from_pem(authorities)),
        None => tls.with_native_roots(),
    };
    if let (Some(certificate), Some(key)) = (file("CLIENT_CERTIFICATE")?, file("CLIENT_KEY")?) {
        tls = tls.identity(Identity::from_pem(certificate, key));
    }
    Ok(tls)
}

/// Reads `name=value,name=value`, where values may have `%20` and the like. What is no header is passed over.
fn headers(text: &str) -> MetadataMap {
    let mut headers = MetadataMap::new();
    for (name, value) in text.split(',').filter_map(|pair| pair.split_once('=')) {
        let name = AsciiMetadataKey::from_bytes(name.trim().to_ascii_lowercase().as_bytes());
        let value = AsciiMetadataValue::try_from(decoded(value.trim()));
        if let (Ok(name), Ok(mut value)) = (name, value) {
            value.set_sensitive(true);
            headers.insert(name, value);
        }
    }
    headers
}

fn decoded(text: &str) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let Some((&byte, after)) = rest.split_first() {
        let digits = after.get(..2).filter(|_| byte == b'%');
        let digits = digits.and_then(|digits| std::str::from_utf8(digits).ok());
        match digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
            Some(decoded) => {
                bytes.push(decoded);
                rest = &after[2..];
            }
            None => {
                bytes.push(byte);
                rest = after;
            }
        }
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_are_read_as_opentelemetry_writes_them() {
        let headers = headers("Authorization=Bearer%20a%3Db, x-scope = main ,nothing,(=1");
        let told = |name| headers.get(name).and_then(|value| value.to_str().ok());
        assert_eq!(told("authorization"), Some("Bearer a=b"));
        assert_eq!(told("x-scope"), Some("main"));
        assert_eq!(headers.len(), 2);
    }
}
