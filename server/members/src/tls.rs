//! TLS between members: both show a certificate of the cluster's authority, and trust no other.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use rustls::client::Resumption;
use rustls::crypto::ring;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::version::TLS13;
use rustls::{
    AlertDescription, CertificateError, ClientConfig, Error, RootCertStore, ServerConfig,
};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::BufReader;
use tokio::net::TcpStream;

use crate::credentials::CredentialError;

/// What TLS runs over. It reads a few KiB at a time, which are better had from a buffer than from the system.
pub(crate) type Socket = BufReader<TcpStream>;

/// Prepares a connection for TLS: what is written is sent at once, and the system finds out when the other side is gone
/// without a word.
pub(crate) fn prepare(socket: TcpStream) -> Socket {
    const READ_BYTES: usize = 64 << 10;
    const ASK_PERIOD: Duration = Duration::from_secs(5);
    const ASK_COUNT: u32 = 3;
    // A socket that cannot do either is as good as it is.
    let _ = socket.set_nodelay(true);
    let asking = TcpKeepalive::new()
        .with_time(ASK_PERIOD)
        .with_interval(ASK_PERIOD)
        .with_retries(ASK_COUNT);
    let _ = SockRef::from(&socket).set_tcp_keepalive(&asking);
    BufReader::with_capacity(READ_BYTES, socket)
}

/// What a connection is for, as its sides agree when TLS begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Calls of gRPC.
    Calls,
    /// A stream of bytes.
    Stream,
}

impl Purpose {
    const ALL: [Purpose; 2] = [Purpose::Calls, Purpose::Stream];

    const fn protocol(self) -> &'static [u8] {
        match self {
            Purpose::Calls => b"h2",
            Purpose::Stream => b"retrograph-stream",
        }
    }

    /// What was agreed on, if it is anything that members do.
    pub(crate) fn agreed(protocol: Option<&[u8]>) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find(|purpose| Some(purpose.protocol()) == protocol)
    }
}

/// How a member speaks TLS with others.
#[derive(Debug)]
pub(crate) struct Tls {
    pub(crate) server: Arc<ServerConfig>,
    calls: Arc<ClientConfig>,
    stream: Arc<ClientConfig>,
}

impl Tls {
    /// With the chain and the key of a member, and the certificate of the authority.
    pub(crate) fn new(
        chain: Vec<CertificateDer<'static>>,
        key: PrivateKeyDer<'static>,
        authority: CertificateDer<'static>,
    ) -> Result<Self, CredentialError> {
        #[expect(deprecated, reason = "see docs/decisions/0011-tls.md")]
        let provider = Arc::new(ring::default_provider());
        let mut roots = RootCertStore::empty();
        roots.add(authority).map_err(CredentialError::Tls)?;
        let roots = Arc::new(roots);
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider))
                .build()
                .map_err(|error| CredentialError::Tls(Error::General(error.to_string())))?;
        if let Some((own, intermediates)) = chain.split_first() {
            match verifier.verify_client_cert(own, intermediates, UnixTime::now()) {
                Ok(_) => {}
                // That may change: by itself, or with the clock.
                Err(Error::InvalidCertificate(error)) if is_about_time(&error) => {}
                Err(error) => return Err(CredentialError::OtherAuthority(error)),
            }
        }
        let mut server = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&TLS13])
            .map_err(CredentialError::Tls)?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain.clone(), key.clone_key())
            .map_err(key_error)?;
        // A session that is taken up again would be one of a certificate that was verified long ago.
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        server.alpn_protocols = Purpose::ALL
            .map(|purpose| purpose.protocol().to_vec())
            .into();
        let mut client = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])
            .map_err(CredentialError::Tls)?
            .with_root_certificates(roots)
            .with_client_auth_cert(chain, key)
            .map_err(key_error)?;
        client.resumption = Resumption::disabled();
        let client_for = |purpose: Purpose| {
            let mut client = client.clone();
            client.alpn_protocols = vec![purpose.protocol().to_vec()];
            Arc::new(client)
        };
        Ok(Self {
            server: Arc::new(server),
            calls: client_for(Purpose::Calls),
            stream: client_for(Purpose::Stream),
        })
    }

    /// How a connection is made.
    pub(crate) fn client(&self, purpose: Purpose) -> Arc<ClientConfig> {
        Arc::clone(match purpose {
            Purpose::Calls => &self.calls,
            Purpose::Stream => &self.stream,
        })
    }
}

fn key_error(error: Error) -> CredentialError {
    match error {
        Error::InconsistentKeys(_) => CredentialError::OtherKey,
        error => CredentialError::Tls(error),
    }
}

fn is_about_time(error: &CertificateError) -> bool {
    use CertificateError::{Expired, ExpiredContext, NotValidYet, NotValidYetContext};
    matches!(
        error,
        Expired | ExpiredContext { .. } | NotValidYet | NotValidYetContext { .. }
    )
}

/// Why a connection to or from another program failed, which is "it" here.
pub(crate) fn explain(error: &io::Error) -> String {
    use CertificateError::{NotValidYet, NotValidYetContext, UnknownIssuer};
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref());
    let text = match inner {
        None if error.kind() == io::ErrorKind::UnexpectedEof => "it closed the connection",
        None => return error.to_string(),
        Some(Error::InvalidCertificate(NotValidYet | NotValidYetContext { .. })) => {
            "its certificate is not valid yet; one of the clocks may be wrong"
        }
        Some(Error::InvalidCertificate(error)) if is_about_time(error) => {
            "its certificate has expired"
        }
        Some(Error::InvalidCertificate(UnknownIssuer)) => "its certificate is of another cluster",
        Some(Error::NoCertificatesPresented) => "it shows no certificate",
        Some(Error::InvalidMessage(_)) => "it does not speak TLS",
        Some(Error::AlertReceived(AlertDescription::UnknownCA)) => {
            "it is of another cluster and refuses this member's certificate"
        }
        Some(Error::AlertReceived(AlertDescription::CertificateExpired)) => {
            "it refuses this member's certificate, which has expired or is not valid yet"
        }
        Some(Error::NoApplicationProtocol)
        | Some(Error::AlertReceived(AlertDescription::NoApplicationProtocol)) => {
            "it does not speak the protocol of members"
        }
        Some(error) => return format!("TLS failed: {error}"),
    };
    text.to_owned()
}
