//! Finds what would keep a server from starting, without starting it.

use std::net::{SocketAddr, TcpListener};

use retrograph_config::{Loaded, Problem, Settings};
use retrograph_errors::chain;
use retrograph_identity::read_issuers;
use retrograph_net::Protection;
use retrograph_net::client_certificate::ClientCertificates;
use retrograph_server::Database;

use crate::DaemonError;
use crate::database::{disabled_rules, import_folder};
use crate::options::{client_certificates, http_options, tls_files};

/// What is wrong with the files, directories and addresses that settings name. Those that a `running` server
/// holds are not tried.
#[must_use]
pub fn surroundings(settings: &Settings, loaded: &Loaded, running: bool) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut judge = |key: &str, result: Result<(), String>| {
        if let Err(message) = result {
            problems.push(Problem::new(loaded.place(key), message));
        }
    };
    let rules = disabled_rules(&settings.engine).map(drop);
    judge(
        "engine.disabled_rules",
        rules.map_err(|error| error.to_string()),
    );
    let files = tls_files(settings);
    if let Some(files) = &files {
        let checked = files.check();
        let key = match &checked {
            Err(error) if files.is_of_key(error) => "tls.key",
            _ => "tls.certificate",
        };
        judge(key, checked.map_err(|error| chain(&error)));
    }
    if let Some(clients) = client_certificates(settings) {
        let trusted = ClientCertificates {
            revocations: None,
            ..clients.clone()
        };
        let trusted = trusted.check();
        if trusted.is_ok() {
            let lists = clients.check().map_err(|error| chain(&error));
            judge("tls.client_revocations", lists);
        }
        judge(
            "tls.client_authorities",
            trusted.map_err(|error| chain(&error)),
        );
    }
    if let Some(folder) = &settings.general.import_dir {
        let readable = import_folder(folder).map(drop);
        judge("import_dir", readable.map_err(|error| chain(&error)));
    }
    if settings.general.import_hosts.is_some() {
        let usable = crate::database::import_hosts(&settings.general).map(drop);
        judge("import_hosts", usable.map_err(|error| chain(&error)));
    }
    if let Some(path) = &settings.access.token_issuers {
        let described = read_issuers(path).map(drop);
        judge(
            "access.token_issuers",
            described.map_err(|error| chain(&error)),
        );
    }
    judge(
        "backup.repository",
        crate::not_built::check_repository(&settings.backup).map_err(|error| chain(&error)),
    );
    for (key, address) in clients(settings) {
        let checked = protection(settings).check(address);
        judge(key, checked.map_err(|error| chain(&error)));
    }
    if !running {
        for (key, address) in addresses(settings) {
            judge(key, can_be_had(address));
        }
        let usable = Database::check(&settings.general.data);
        judge("data", usable.map_err(|error| chain(&error)));
    }
    problems
}

/// Whether a server can listen as its settings say: looked at before anything is made for it.
pub(crate) fn listeners(settings: &Settings) -> Result<(), DaemonError> {
    for (_, address) in clients(settings) {
        let checked = protection(settings).check(address);
        checked.map_err(|error| DaemonError::Listen(error.into()))?;
    }
    if let Some(files) = tls_files(settings) {
        files
            .check()
            .map_err(|error| DaemonError::Listen(error.into()))?;
    }
    for (_, address) in addresses(settings) {
        can_be_had(address).map_err(|message| DaemonError::Listen(message.into()))?;
    }
    Ok(())
}

fn protection(settings: &Settings) -> Protection {
    Protection {
        asks_nobody: settings.access.open,
        has_tls: tls_files(settings).is_some(),
        is_plaintext_exposed: settings.access.plaintext,
    }
}

/// Where clients connect.
fn clients(settings: &Settings) -> impl Iterator<Item = (&'static str, SocketAddr)> {
    let bolt = ("bolt.listen", settings.bolt.listen);
    let grpc = settings.grpc.listen.map(|address| ("grpc.listen", address));
    let console = http_options(&settings.http)
        .listen
        .filter(|_| settings.http.console);
    let console = console.map(|address| ("http.listen", address));
    std::iter::once(bolt).chain(grpc).chain(console)
}

/// All addresses that are listened on, each once.
fn addresses(settings: &Settings) -> impl Iterator<Item = (&'static str, SocketAddr)> {
    let http = http_options(&settings.http).listen;
    let metrics = settings
        .http
        .metrics
        .filter(|address| Some(*address) != http);
    let probes = http.filter(|_| !settings.http.console);
    clients(settings)
        .chain(probes.map(|address| ("http.listen", address)))
        .chain(metrics.map(|address| ("http.metrics", address)))
}

fn can_be_had(address: SocketAddr) -> Result<(), String> {
    match TcpListener::bind(address) {
        Ok(_) => Ok(()),
        Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => Err(format!(
            "cannot listen on {address}: another program does; stop it, or name another address"
        )),
        Err(error) => Err(format!("cannot listen on {address}: {error}")),
    }
}
