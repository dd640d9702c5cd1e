//! Which server a command is about, and as whom it logs in.
//!
//! Credentials are never on the command line, where everybody on the machine can read them. They come from the
//! first of these that is there:
//!
//! 1. the file that `--credential` names: `user:password` or an API key, on one line;
//! 2. the environment: `RETROGRAPH_API_KEY`, or `RETROGRAPH_USER` with `RETROGRAPH_PASSWORD`;
//! 3. the certificate that `--client-certificate` or `RETROGRAPH_CLIENT_CERTIFICATE` names: who shows it is whom it
//!    is of, and nothing else is sent;
//! 4. of a server on this machine, the file `admin.credential` of the data directory.

use std::path::{Path, PathBuf};

use retrograph_client::{Client, ClientBuilder};
use retrograph_daemon::address_file;
use retrograph_identity::{Credentials, read_credential};

use crate::failure::{Failure, Kind, chain};
use crate::options::{PeerArguments, ServerArguments};
use crate::terminal;

/// The environment variable that names the server.
const SERVER_VARIABLE: &str = "RETROGRAPH_SERVER";
const KEY_VARIABLE: &str = "RETROGRAPH_API_KEY";
const USER_VARIABLE: &str = "RETROGRAPH_USER";
const PASSWORD_VARIABLE: &str = "RETROGRAPH_PASSWORD";

/// Whom to trust, and what to show within TLS.
const CA_VARIABLE: &str = "RETROGRAPH_CA";
const CERTIFICATE_VARIABLE: &str = "RETROGRAPH_CLIENT_CERTIFICATE";
const CERTIFICATE_KEY_VARIABLE: &str = "RETROGRAPH_CLIENT_KEY";

/// Where the graphs of a command are.
pub enum Place {
    /// In a data directory, which this process opens.
    Here(PathBuf),
    /// At a server.
    There(Server),
}

impl Place {
    /// What the command line and the environment say. A data directory that is named explicitly wins over a
    /// server that only the environment names.
    pub fn of(arguments: &ServerArguments, data: PathBuf, is_data_named: bool) -> Self {
        let named = arguments.server.clone();
        let endpoint = named.or_else(|| {
            let named = std::env::var(SERVER_VARIABLE).ok();
            named.filter(|endpoint| !endpoint.is_empty() && !is_data_named)
        });
        match endpoint {
            Some(endpoint) => Self::There(Server {
                endpoint,
                data: Some(data),
                credential: arguments.credential.clone(),
                ca: authorities(&arguments.ca),
                certificate: file(&arguments.client_certificate, CERTIFICATE_VARIABLE),
                key: file(&arguments.client_key, CERTIFICATE_KEY_VARIABLE),
                is_plaintext_allowed: arguments.allow_plaintext,
            }),
            None => Self::Here(data),
        }
    }

    /// The server that has the data directory open, if one has: it cannot be opened twice.
    pub fn or_its_server(self, arguments: &ServerArguments) -> Self {
        let data = match self {
            Self::Here(data) => data,
            there @ Self::There(_) => return there,
        };
        let Some(endpoint) = address_file::find(&data) else {
            return Self::Here(data);
        };
        if terminal::is_watched() {
            let place = data.display();
            terminal::remark(&format!("{place} is served at {endpoint}; asking there"));
        }
        Self::There(Server {
            endpoint,
            data: Some(data),
            credential: arguments.credential.clone(),
            // It speaks plain text there.
            ca: None,
            certificate: None,
            key: None,
            is_plaintext_allowed: false,
        })
    }
}

/// A server, and what to know about it to connect.
#[derive(Clone)]
pub struct Server {
    endpoint: String,
    /// The data directory. A partner's server has none, and is sent no credentials but those that are named for it.
    data: Option<PathBuf>,
    credential: Option<PathBuf>,
    ca: Option<PathBuf>,
    certificate: Option<PathBuf>,
    key: Option<PathBuf>,
    is_plaintext_allowed: bool,
}

impl Server {
    /// The server of a partner.
    pub fn of_peer(arguments: &PeerArguments) -> Self {
        Self {
            endpoint: arguments.url.clone(),
            data: None,
            credential: arguments.peer_credential.clone(),
            ca: arguments.peer_ca.clone(),
            certificate: arguments.peer_client_certificate.clone(),
            key: arguments.peer_client_key.clone(),
            is_plaintext_allowed: false,
        }
    }

    /// Its address.
    pub fn endpoint(&self) -> &str {
        &self.endpoint
    }

    /// Refuses options that are about a data directory of this process.
    pub fn refuse_local(
        &self,
        actor: &Option<String>,
        import_dir: &Option<PathBuf>,
    ) -> Result<(), Failure> {
        let option = match (actor, import_dir) {
            (Some(_), _) => "--actor is for data directories: a server records who logged in",
            (_, Some(_)) => {
                "--import-dir is for data directories: a server is started with its own"
            }
            _ => return Ok(()),
        };
        Err(Failure::new(option))
    }

    /// A client that is ready to connect.
    pub(super) fn builder(&self) -> Result<ClientBuilder, Failure> {
        let mut builder = Client::builder().endpoint(&self.endpoint);
        let read = |path: &Path| std::fs::read(path).map_err(|error| unreadable(path, &error));
        if let Some(path) = &self.ca {
            builder = builder.ca_certificate(read(path)?);
        }
        match (&self.certificate, &self.key) {
            (Some(certificate), key) => {
                let key = key.as_ref().unwrap_or(certificate);
                builder = builder.client_certificate(read(certificate)?, read(key)?);
            }
            (None, Some(_)) => {
                return Err(Failure::of(
                    Kind::Data,
                    "the key of a client's certificate is given, the certificate is not: name it by \
                     --client-certificate",
                ));
            }
            (None, None) => {}
        }
        if self.is_plaintext_allowed {
            builder = builder.allow_plaintext();
        }
        self.log_in(builder)
    }

    fn log_in(&self, builder: ClientBuilder) -> Result<ClientBuilder, Failure> {
        if self.data.is_none() && self.credential.is_none() {
            return Ok(builder);
        }
        // The password of this machine's administrator is nothing for another machine, nor for somebody who has a
        // certificate of their own.
        let is_own = builder.is_local() && self.certificate.is_none();
        let data = self.data.as_deref().filter(|_| is_own);
        Ok(match credentials(self.credential.as_deref(), data)? {
            Some(Credentials::Basic { user, secret }) => builder.user(user, secret.expose()),
            Some(Credentials::Bearer(key)) => builder.api_key(key.expose()),
            _ => builder,
        })
    }
}

/// The credentials in a file, or else in the environment, or else those of a data directory's administrator.
pub fn credentials(
    file: Option<&Path>,
    data: Option<&Path>,
) -> Result<Option<Credentials>, Failure> {
    let basic = |user: &str, password: &str| Credentials::Basic {
        user: user.to_owned(),
        secret: password.into(),
    };
    if let Some(path) = file {
        let text =
            retrograph_textfile::read_to_string(path).map_err(|error| unreadable(path, &error))?;
        return match text.trim_end().split_once(':') {
            Some((user, password)) => Ok(Some(basic(user, password))),
            None if !text.trim().is_empty() => Ok(Some(Credentials::Bearer(text.trim().into()))),
            None => Err(Failure::of(
                Kind::Data,
                format!("{} holds no credentials", path.display()),
            )),
        };
    }
    let variable = |name| std::env::var(name).ok().filter(|text| !text.is_empty());
    if let Some(key) = variable(KEY_VARIABLE) {
        return Ok(Some(Credentials::Bearer(key.into())));
    }
    match (variable(USER_VARIABLE), variable(PASSWORD_VARIABLE), data) {
        (Some(user), Some(password), _) => Ok(Some(basic(&user, &password))),
        (Some(_), None, _) => Err(Failure::of(
            Kind::Data,
            format!("{USER_VARIABLE} is set, {PASSWORD_VARIABLE} is not"),
        )),
        (None, _, None) => Ok(None),
        (None, _, Some(data)) => {
            read_credential(data).map_err(|error| Failure::of(Kind::Data, chain(&error)))
        }
    }
}

/// The file of the authorities to trust: the one on the command line, or else the one in the environment.
pub fn authorities(argument: &Option<PathBuf>) -> Option<PathBuf> {
    file(argument, CA_VARIABLE)
}

/// A file that is named on the command line, or else by a variable of the environment.
fn file(argument: &Option<PathBuf>, variable: &str) -> Option<PathBuf> {
    let named = std::env::var_os(variable).filter(|path| !path.is_empty());
    argument.clone().or_else(|| named.map(PathBuf::from))
}

fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::of(
        Kind::Data,
        format!("cannot read {}: {error}", path.display()),
    )
}
