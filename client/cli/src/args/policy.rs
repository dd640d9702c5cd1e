//! The arguments of `retrograph policy`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::ServerArguments;
use crate::output::Format;

/// `retrograph policy …`
#[derive(Debug, Subcommand)]
pub enum PolicyAction {
    /// Check that a server would accept policies, without a server
    #[command(
        after_help = "Example: retrograph policy validate policies/*.cedar policies/harbor.cypher"
    )]
    Validate {
        /// Policies in Cedar (.cedar), or scripts of GRANT, DENY and CREATE POLICY (.cypher)
        #[arg(required = true)]
        files: Vec<PathBuf>,
        /// How to print the result
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
    },
    /// Run the queries of test files as their users, on sample data and without a server
    #[command(after_help = "Example: retrograph policy test policies/harbor.toml")]
    Test {
        /// Test files (.toml), which name policies, sample data, users and cases
        #[arg(required = true)]
        files: Vec<PathBuf>,
        /// How to print the result
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
    },
    /// Tell which rule hides an element from whom
    #[command(
        after_help = "Example: retrograph policy why harbor --query 'MATCH (a:Account {id: \"A-1177\"}) RETURN a' --for ana"
    )]
    Why(Box<WhyArguments>),
}

/// `retrograph policy why`
#[derive(Debug, Args)]
pub struct WhyArguments {
    /// A graph of a server, or a test file (.toml)
    #[arg(value_name = "GRAPH|FILE")]
    pub subject: String,
    /// A query that returns the nodes or relationships to explain, in one column
    #[arg(long)]
    pub query: String,
    /// The user to explain them for [default: every user]
    #[arg(long = "for", value_name = "USER")]
    pub for_user: Option<String>,
    /// The purpose that the user would claim
    #[arg(long)]
    pub purpose: Option<String>,
    /// How to print the result
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub output: Format,
    #[command(flatten)]
    pub server: ServerArguments,
}
