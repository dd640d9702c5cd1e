//! The arguments of `retrograph console`.

use std::path::PathBuf;

use clap::Args;

/// `retrograph console`
#[derive(Debug, Args)]
#[command(
    after_help = "If no server has the data directory open, this command serves it on loopback addresses until it is \
    interrupted. The browser is logged in by a code that works once, within two minutes.\n\n\
    Example: retrograph console harbor --data ./demo-data"
)]
pub struct ConsoleArguments {
    /// The graph to show first
    pub graph: Option<String>,
    /// Open the console of the server with this HTTP address, such as https://db1:7474
    #[arg(long, value_name = "URL")]
    pub url: Option<String>,
    /// Print the address, and open no browser
    #[arg(long)]
    pub no_browser: bool,
    /// The port of the console, if this command serves it [default: 7474, or else a free one]
    #[arg(long, conflicts_with = "url")]
    pub port: Option<u16>,
    /// Log in with what this file holds: user:password or an API key [default: $RETROGRAPH_API_KEY, else
    /// $RETROGRAPH_USER and $RETROGRAPH_PASSWORD, else admin.credential of the data directory]
    #[arg(long, value_name = "FILE")]
    pub credential: Option<PathBuf>,
    /// Trust the servers that these authorities vouch for, in PEM [default: $RETROGRAPH_CA, else those the
    /// system trusts]
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
}
