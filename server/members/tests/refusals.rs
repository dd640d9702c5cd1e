//! Who is not let in is told why, and logged once; the others go on.

use std::fs::File;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use retrograph_members::{AskError, Authority, Credentials, ask_once};
use retrograph_testing::process::run_alone;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::fixture::{expired, member, peer};

/// Connects as a program that knows the cluster and keeps to no rules.
async fn connect(
    address: SocketAddr,
    shown: &Credentials,
    cluster: &Authority,
    protocol: &str,
) -> io::Result<TlsStream<TcpStream>> {
    let (shown, trusted) = (shown.to_pem(), cluster.to_pem());
    let certificates = CertificateDer::pem_slice_iter(shown.as_bytes());
    let own = certificates.take(1).collect::<Result<_, _>>();
    let key = PrivateKeyDer::from_pem_slice(shown.as_bytes()).expect("a key");
    let mut roots = RootCertStore::empty();
    let trusted = CertificateDer::from_pem_slice(trusted.as_bytes()).expect("a certificate");
    roots.add(trusted).expect("an authority");
    #[expect(deprecated, reason = "see docs/decisions/0011-tls.md")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_root_certificates(roots)
        .with_client_auth_cert(own.expect("a certificate"), key)
        .expect("they go together");
    config.alpn_protocols = vec![protocol.into()];
    let socket = TcpStream::connect(address).await?;
    let name = ServerName::try_from("member.retrograph.internal").expect("a name");
    TlsConnector::from(Arc::new(config))
        .connect(name, socket)
        .await
}

/// Makes a call; returns the status and the message with it.
async fn call(
    socket: TlsStream<TcpStream>,
    method: &str,
    introduction: &str,
    body: &'static [u8],
) -> (String, String) {
    let builder = http2::Builder::new(TokioExecutor::new());
    let connection = builder.handshake(TokioIo::new(socket)).await;
    let (mut requests, connection) = connection.expect("HTTP/2");
    tokio::spawn(connection);
    let uri = format!("https://m/retrograph.members.v1.Members/{method}");
    let request = hyper::Request::post(uri)
        .header("content-type", "application/grpc")
        .header("retrograph-call", introduction)
        .body(Full::new(Bytes::from_static(body)));
    let response = requests.send_request(request.expect("a request"));
    let (head, body) = response.await.expect("an answer").into_parts();
    let trailers = body.collect().await.expect("an answer").trailers().cloned();
    let told = trailers.unwrap_or(head.headers);
    let header = |name: &str| {
        let value = told.get(name).and_then(|value| value.to_str().ok());
        value.unwrap_or_default().replace("%20", " ")
    };
    (header("grpc-status"), header("grpc-message"))
}

#[test]
fn strangers_are_told_why_and_logged_once() {
    let name = "refusals::strangers_are_told_why_and_logged_once";
    run_alone(name, &[], refuse_strangers);
}

#[tokio::main]
async fn refuse_strangers() {
    let log = tempfile::NamedTempFile::new().expect("a file");
    let writer = File::options()
        .append(true)
        .open(log.path())
        .expect("opened");
    tracing_subscriber::fmt()
        .with_ansi(false)
        .with_writer(Arc::new(writer))
        .init();
    let ours = Authority::create().expect("an authority");
    let theirs = Authority::create().expect("an authority");
    let (first, second) = (member(&ours, 1), member(&ours, 2));
    let address = first.address();
    let good = ours.issue().expect("credentials");
    let foreign = theirs.issue().expect("credentials");
    let to = peer(&first, 1);
    // Each is tried twice, and logged once. The good member is answered in between.
    let mut reasons = Vec::new();
    for _ in 0..2 {
        reasons.clear();
        let goes_on = || async {
            let answer = second.ask(&to, "places", Bytes::new()).await;
            assert_eq!(answer, Ok(Bytes::from_static(b"2 places 0")));
        };
        goes_on().await;

        let mut socket = TcpStream::connect(address).await.expect("it listens");
        let garbage = b"GET / HTTP/1.1\r\nHost: example.org\r\n\r\n";
        socket.write_all(garbage).await.expect("written");
        let mut answer = Vec::new();
        let _ = socket.read_to_end(&mut answer).await;
        assert!(answer.len() < 16, "an alert at most: {answer:?}");
        reasons.push("it does not speak TLS");
        goes_on().await;

        // Another cluster: both sides see it.
        let error = ask_once(&foreign, &to.address, "join", Bytes::new()).await;
        let error = error.expect_err("another cluster").to_string();
        assert!(
            error.contains("its certificate is of another cluster"),
            "{error}"
        );
        reasons.push("it is of another cluster and refuses this member's certificate");
        let socket = connect(address, &foreign, &ours, "h2").await;
        let read = socket.expect("its part is done").read_u8().await;
        let error = read.expect_err("another cluster").to_string();
        assert!(error.contains("UnknownCA"), "{error}");
        reasons.push("its certificate is of another cluster");

        let error = ask_once(&expired(&ours), &to.address, "join", Bytes::new()).await;
        let error = error.expect_err("expired").to_string();
        assert!(error.contains("certificate, which has expired"), "{error}");
        reasons.push("its certificate has expired");
        goes_on().await;

        let stranger = || connect(address, &good, &ours, "h2");
        let introduction = format!("1 {} 2 1", ours.cluster());
        let newer = introduction.replacen('1', "2", 1);
        let refused = call(stranger().await.expect("TLS"), "Raft", &newer, b"").await;
        let reason = "the caller speaks version 2 of the protocol between members";
        assert!(
            refused.0 == "9" && refused.1.contains(reason),
            "{refused:?}"
        );
        reasons.push(reason);
        let other = format!("1 {} 2 1", theirs.cluster());
        let refused = call(stranger().await.expect("TLS"), "Ask", &other, b"").await;
        assert_eq!(refused.0, "7", "{refused:?}");
        reasons.push("the caller belongs to another cluster");
        let refused = call(stranger().await.expect("TLS"), "Ask", "hello", b"").await;
        assert_eq!(refused.0, "16", "{refused:?}");
        reasons.push("the caller does not introduce itself");

        // A message of 17 MiB, of which only the beginning comes; and one that is none.
        let large = b"\0\x01\x10\0\0abc";
        let refused = call(stranger().await.expect("TLS"), "Ask", &introduction, large).await;
        assert!(
            refused.0 == "11" && refused.1.contains("too large"),
            "{refused:?}"
        );
        reasons.push("message length too large");
        let garbage = b"\0\0\0\0\x03\xff\xff\xff";
        let refused = call(
            stranger().await.expect("TLS"),
            "Raft",
            &introduction,
            garbage,
        )
        .await;
        assert_eq!(refused.0, "13", "{refused:?}");
        reasons.push("failed to decode");
        let large = vec![0; 17 << 20];
        let refused = second.ask(&to, "places", large.into()).await;
        assert!(matches!(refused, Err(AskError::Refused(_))), "{refused:?}");
        goes_on().await;

        let stream = connect(address, &good, &ours, "retrograph-stream").await;
        let mut stream = stream.expect("TLS");
        assert_eq!(stream.read_u8().await.expect("its version"), 1);
        stream
            .write_all(b"\xff\xff\xff\xff")
            .await
            .expect("written");
        stream.read_u8().await.expect_err("it is closed");
        reasons.push("it sends 4294967295 bytes where");
        connect(address, &good, &ours, "http/1.1")
            .await
            .expect_err("no such protocol");
        reasons.push("it does not speak the protocol of members");
        goes_on().await;
    }
    let log = std::fs::read_to_string(log.path()).expect("read");
    for reason in &reasons {
        let lines = log.lines().filter(|line| line.contains(reason));
        let lines: Vec<_> = lines.collect();
        assert_eq!(lines.len(), 1, "{reason}: {log}");
        assert!(lines[0].contains("WARN") && lines[0].contains("address=127.0.0.1:"));
    }
    assert_eq!(log.lines().count(), reasons.len(), "{log}");
}
