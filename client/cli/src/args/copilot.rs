//! The arguments of `retrograph ask` and `retrograph mcp`.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::{MomentArguments, ServerArguments};
use crate::output::Format;

/// `retrograph ask`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph ask films 'who directed the enemy below'")]
pub struct AskArguments {
    /// The graph
    pub graph: String,
    /// The question, of a kind that `copilot.define` has declared
    pub question: String,
    #[command(flatten)]
    pub moment: MomentArguments,
    /// How it is printed; json prints the whole reply as one object
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}

/// `retrograph mcp`
#[derive(Debug, Args)]
#[command(after_help = "Example: retrograph mcp harbor --credential ana.credential")]
pub struct McpArguments {
    /// The graph
    pub graph: String,
    /// Also offer a tool that runs any statement that the user may run
    #[arg(long)]
    pub write: bool,
    /// The most rows of a result
    #[arg(long, value_name = "COUNT", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    pub rows: u32,
    /// The most bytes of these rows
    #[arg(long, value_name = "COUNT", default_value_t = 65_536, value_parser = clap::value_parser!(u32).range(256..))]
    pub bytes: u32,
    /// Stop a statement after a time such as 500ms, 10s or 2m
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = retrograph_config::parse_duration)]
    pub timeout: Duration,
    /// Serve streamable HTTP on a loopback address such as 127.0.0.1:8765, in place of standard input and output
    #[arg(long, value_name = "ADDRESS", requires = "token_file")]
    pub http: Option<SocketAddr>,
    /// The file with the bearer token that HTTP clients must send. It is created if it is missing
    #[arg(long, value_name = "FILE", requires = "http")]
    pub token_file: Option<PathBuf>,
    #[command(flatten)]
    pub server: ServerArguments,
}
