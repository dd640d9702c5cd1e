//! `retrograph serve`: the data directory, open to clients until it is interrupted.

use std::path::Path;

use clap::Args;
use retrograph_config::Settings;
use retrograph_daemon::{Daemon, OpenedDaemon};

use crate::failure::Failure;
use crate::interrupt::interruptible;
use crate::settings::SettingArguments;
use crate::{log, terminal};

/// `retrograph serve`
#[derive(Debug, Args)]
#[command(
    after_help = "Every setting has a flag, a variable of the environment and a key in the file: see \
    docs/reference/configuration.md. Users log in. At the first start there is one, admin, whose password \
    is in the file admin.credential of the data directory, readable by its owner only.\n\n\
    Example: retrograph serve --data ./demo-data --graph harbor"
)]
pub struct ServeArguments {
    #[command(flatten)]
    pub settings: SettingArguments,
}

/// Serves until interrupted; then everything is made durable, so that the next start is quick.
pub fn run(data: Option<&Path>, arguments: &ServeArguments) -> Result<(), Failure> {
    let settings = arguments.settings.settings(data)?;
    log::start(&settings.log);
    let opened = OpenedDaemon::open(&settings)?;
    if let Some(path) = opened.new_credential() {
        terminal::remark(&format!(
            "the password of the user `admin` is in {}; only its owner can read it",
            path.display()
        ));
    }
    let daemon = opened.listen()?;
    let stop = daemon.server().stop();
    let _interruptible = interruptible(move || stop.stop());
    tell_addresses(&daemon, &settings);
    Ok(daemon.run()?)
}

fn tell_addresses(daemon: &Daemon, settings: &Settings) {
    let server = daemon.server();
    let encrypted = if settings.tls.certificate.is_some() {
        "+s"
    } else {
        ""
    };
    let asks = if settings.access.open {
        " without authentication"
    } else {
        ""
    };
    for (scheme, address) in [
        ("bolt", server.bolt_address()),
        ("grpc", server.grpc_address()),
    ] {
        if let Some(address) = address {
            terminal::remark(&format!(
                "listening on {scheme}{encrypted}://{address}{asks}"
            ));
        }
    }
    if let Some(address) = server.local_address() {
        terminal::remark(&format!(
            "listening on grpc://{address} for commands on this machine"
        ));
    }
    if let Some((id, address)) = daemon.member() {
        terminal::remark(&format!("member {id} listens on {address} for the others"));
    }
    for address in server.http_addresses() {
        terminal::remark(&format!("listening on http://{address}"));
    }
    if let Some(url) = daemon.console_url() {
        terminal::remark(&format!("the console is at {url}/console/"));
    }
}
