//! `retrograph config`: what is wrong with the configuration of a server, and what is in effect.

use std::io::Write;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;

use retrograph_config::{CertificateName, Loaded, Origin, Presence, Problem, Settings};
use retrograph_identity::read_issuers;
use retrograph_ingest::ImportFolder;
use retrograph_net::Protection;
use retrograph_net::client_certificate::{ClientCertificates, UserName};
use retrograph_net::tls::TlsFiles;
use retrograph_server::Database;

use crate::args::ConfigAction;
use crate::failure::{Failure, Kind, chain};
use crate::session::disabled_rules;
use crate::settings::SettingArguments;
use crate::terminal;

/// Runs the action.
pub fn run(data: Option<&Path>, action: &ConfigAction) -> Result<(), Failure> {
    match action {
        ConfigAction::Check { running, settings } => check(data, settings, *running),
        ConfigAction::Show { settings } => show(data, settings),
    }
}

/// Tells every problem; fails if there is one.
fn check(data: Option<&Path>, arguments: &SettingArguments, running: bool) -> Result<(), Failure> {
    let loaded = arguments.load(data);
    let mut problems = loaded.problems.clone();
    if let Some(settings) = &loaded.settings {
        problems.extend(surroundings(settings, &loaded, running));
    }
    for warning in &loaded.warnings {
        terminal::complain(&format!("warning: {warning}"));
    }
    for problem in &problems {
        terminal::complain(&format!("error: {problem}"));
    }
    match problems.len() {
        0 => {
            writeln!(terminal::results(), "nothing is wrong")?;
            Ok(())
        }
        count => {
            let found = terminal::count(count as u64, "problem");
            Err(Failure::of(
                Kind::Usage,
                format!("{found} with the configuration"),
            ))
        }
    }
}

/// What is wrong with the files, directories and addresses that settings name.
fn surroundings(settings: &Settings, loaded: &Loaded, running: bool) -> Vec<Problem> {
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
        let readable = ImportFolder::new(folder).map(drop);
        let unusable = |error| format!("cannot use {} as import folder: {error}", folder.display());
        judge("import_dir", readable.map_err(unusable));
    }
    if let Some(path) = &settings.access.token_issuers {
        let described = read_issuers(path).map(drop);
        judge(
            "access.token_issuers",
            described.map_err(|error| chain(&error)),
        );
    }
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
pub fn check_listeners(settings: &Settings) -> Result<(), Failure> {
    for (_, address) in clients(settings) {
        let checked = protection(settings).check(address);
        checked.map_err(|error| Failure::new(chain(&error)))?;
    }
    if let Some(files) = tls_files(settings) {
        files.check().map_err(|error| Failure::new(chain(&error)))?;
    }
    for (_, address) in addresses(settings) {
        can_be_had(address).map_err(Failure::new)?;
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
    std::iter::once(bolt).chain(grpc)
}

/// All addresses that are listened on, each once.
fn addresses(settings: &Settings) -> impl Iterator<Item = (&'static str, SocketAddr)> {
    let http = settings.http.listen;
    let metrics = settings
        .http
        .metrics
        .filter(|address| Some(*address) != http);
    clients(settings)
        .chain(http.map(|address| ("http.listen", address)))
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

/// The files of the certificate, if connections are to be encrypted.
pub fn tls_files(settings: &Settings) -> Option<TlsFiles> {
    let (certificate, key) = (settings.tls.certificate.clone(), settings.tls.key.clone());
    certificate
        .zip(key)
        .map(|(certificate, key)| TlsFiles { certificate, key })
}

/// How clients are asked for certificates, if they are.
pub fn client_certificates(settings: &Settings) -> Option<ClientCertificates> {
    let tls = &settings.tls;
    let authorities = tls.client_authorities.clone()?;
    Some(ClientCertificates {
        authorities,
        revocations: tls.client_revocations.clone(),
        is_required: tls.client_certificates == Presence::Required,
        user: match tls.client_user {
            CertificateName::CommonName => UserName::CommonName,
            CertificateName::Email => UserName::Email,
            CertificateName::Dns => UserName::Dns,
            CertificateName::Uri => UserName::Uri,
        },
    })
}

/// Prints the settings in effect as a file that says the same.
fn show(data: Option<&Path>, arguments: &SettingArguments) -> Result<(), Failure> {
    let loaded = arguments.load(data);
    let mut out = terminal::results();
    let mut section = "";
    for effective in &loaded.effective {
        let declaration = effective.declaration;
        if declaration.section != section {
            section = declaration.section;
            writeln!(out, "\n[{section}]")?;
        }
        let origin = match &effective.origin {
            Origin::Default => "default".to_owned(),
            origin => format!("from {origin}"),
        };
        let line = match &effective.value {
            Some(value) => format!("{} = {value}", declaration.name),
            None => format!("# {} is not set", declaration.name),
        };
        writeln!(out, "{line:<44} # {origin}")?;
    }
    out.flush()?;
    drop(out);
    arguments.settings(data).map(drop)
}
