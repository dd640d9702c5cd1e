//! A connection to a Neo4j: one query at a time, its rows as they come.

use std::fmt;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use retrograph_bolt::Value;
use retrograph_bolt::client::{Client, ClientError, anonymous};
use retrograph_bolt::message::request::{AuthToken, Extra, Mode, Portion, Request, Run};
use retrograph_bolt::message::response::Received;
use retrograph_ingest::SourceError;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use super::address::Address;
use crate::failure::chain;

/// Rows asked for at once. While a batch is committed here, the server need not hold more.
const PORTION_ROWS: u64 = 10_000;

/// A server that says nothing for so long is taken for gone.
const SILENCE_MAX: Duration = Duration::from_secs(600);

/// Which Neo4j is copied, and as whom.
pub struct Server {
    pub address: Address,
    /// A user and the password; none where the server asks nobody.
    pub login: Option<(String, String)>,
    /// Who vouches for the server, in PEM; none for those the system trusts.
    pub authority: Option<PathBuf>,
    /// The database; none for the server's default.
    pub database: Option<String>,
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Address { host, port, .. } = &self.address;
        write!(f, "neo4j:{host}:{port}")?;
        match &self.database {
            Some(database) => write!(f, "/{database}"),
            None => Ok(()),
        }
    }
}

trait Duplex: Read + Write + Send {}
impl<S: Read + Write + Send> Duplex for S {}

/// An open connection.
pub struct Connection {
    client: Client<Box<dyn Duplex>>,
    database: Option<String>,
}

impl Server {
    /// Connects and logs in.
    ///
    /// # Errors
    /// If the server cannot be reached, is not trusted, or does not let the user in.
    pub fn connect(&self) -> Result<Connection, SourceError> {
        self.open().map_err(|message| SourceError::Command {
            command: self.to_string(),
            message,
        })
    }

    fn open(&self) -> Result<Connection, String> {
        let Address { host, port, .. } = &self.address;
        let failed =
            |error: &(dyn std::error::Error + 'static)| format!("cannot connect: {}", chain(error));
        let stream = TcpStream::connect((host.as_str(), *port)).map_err(|error| failed(&error))?;
        let prepared = stream
            .set_nodelay(true)
            .and_then(|()| stream.set_read_timeout(Some(SILENCE_MAX)));
        prepared.map_err(|error| failed(&error))?;
        let stream: Box<dyn Duplex> = if self.address.is_encrypted {
            Box::new(self.encrypt(stream)?)
        } else {
            Box::new(stream)
        };
        let token = match &self.login {
            Some((user, password)) => AuthToken {
                scheme: "basic".to_owned(),
                principal: Some(user.clone()),
                credentials: Some(password.clone()),
                ..AuthToken::default()
            },
            None => anonymous(),
        };
        let agent = concat!("retrograph/", env!("CARGO_PKG_VERSION"));
        let client = Client::connect(stream, agent, token).map_err(|error| failed(&error))?;
        Ok(Connection {
            client,
            database: self.database.clone(),
        })
    }

    fn encrypt(
        &self,
        stream: TcpStream,
    ) -> Result<StreamOwned<ClientConnection, TcpStream>, String> {
        let host = &self.address.host;
        #[expect(deprecated, reason = "see docs/decisions/0011-tls.md")]
        let config =
            ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
                .with_safe_default_protocol_versions()
                .map_err(|error| chain(&error))?
                .with_root_certificates(trusted(self.authority.as_deref())?)
                .with_no_client_auth();
        let name = ServerName::try_from(host.clone())
            .map_err(|_| format!("`{host}` is not the name of a host"))?;
        let connection =
            ClientConnection::new(Arc::new(config), name).map_err(|error| chain(&error))?;
        Ok(StreamOwned::new(connection, stream))
    }
}

fn trusted(authority: Option<&Path>) -> Result<RootCertStore, String> {
    let mut roots = RootCertStore::empty();
    let Some(path) = authority else {
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        return Ok(roots);
    };
    let unreadable = |reason: String| format!("cannot read {}: {reason}", path.display());
    let certificates = CertificateDer::pem_file_iter(path)
        .and_then(Iterator::collect::<Result<Vec<_>, _>>)
        .map_err(|error| unreadable(error.to_string()))?;
    for certificate in certificates {
        let added = roots.add(certificate);
        added.map_err(|error| unreadable(error.to_string()))?;
    }
    if roots.is_empty() {
        return Err(unreadable("it holds no certificate in PEM".to_owned()));
    }
    Ok(roots)
}

impl Connection {
    /// Runs a query that only reads; [`Self::row`] gives its rows.
    ///
    /// # Errors
    /// If the server refuses it or is gone.
    pub fn run(&mut self, query: &str) -> Result<(), ClientError> {
        let run = Run {
            query: query.to_owned(),
            extra: Extra {
                mode: Mode::Read,
                database: self.database.clone(),
                ..Extra::default()
            },
            ..Run::default()
        };
        self.client.send(&[Request::Run(run), pull()])?;
        self.client.success().map(drop)
    }

    /// The next row of the query that runs; none at its end.
    ///
    /// # Errors
    /// If the query fails or the server is gone.
    pub fn row(&mut self) -> Result<Option<Vec<Value>>, ClientError> {
        loop {
            match self.client.receive_part()? {
                Received::Record(row) => return Ok(Some(row)),
                Received::Success(said) if said.get("has_more") == Some(&Value::Bool(true)) => {
                    self.client.send(&[pull()])?;
                }
                _ => return Ok(None),
            }
        }
    }

    /// All rows of a query.
    ///
    /// # Errors
    /// As [`Self::run`] and [`Self::row`].
    pub fn rows(&mut self, query: &str) -> Result<Vec<Vec<Value>>, ClientError> {
        self.run(query)?;
        let mut rows = Vec::new();
        while let Some(row) = self.row()? {
            rows.push(row);
        }
        Ok(rows)
    }
}

fn pull() -> Request {
    Request::Pull(Portion {
        rows: Some(PORTION_ROWS),
        result: None,
    })
}
