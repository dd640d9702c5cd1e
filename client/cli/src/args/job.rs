//! The arguments of `retrograph job`.

use clap::Subcommand;

use super::{ManifestForm, ServerArguments};
use crate::output::Format;

/// `retrograph job …`
#[derive(Debug, Subcommand)]
pub enum JobAction {
    /// List transactions that run, indexes that are being built, imports, exports, long queries and verifications
    #[command(after_help = "Example: retrograph job list harbor")]
    List {
        /// The graph [default: all]
        graph: Option<String>,
        /// How it is printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Show one job
    #[command(after_help = "Example: retrograph job show import:harbor:people")]
    Show {
        /// Its id
        id: String,
        /// How it is printed
        #[arg(long, value_enum, default_value_t = Format::Table)]
        output: Format,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Wait for a job to end, and show its progress meanwhile
    #[command(after_help = "Example: retrograph job watch index:harbor:names")]
    Watch {
        /// Its id
        id: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Print the manifest of a job while the job runs, until it ends
    #[command(
        after_help = "Example: retrograph job manifest import:harbor:people > people.manifest"
    )]
    Manifest {
        /// Its id
        id: String,
        /// How it is written
        #[arg(long = "as", value_enum, default_value_t = ManifestForm::Lines)]
        form: ManifestForm,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Check all that a graph stores while it is served; if that is stopped, the same command goes on with it
    #[command(after_help = "Example: retrograph job verify harbor january")]
    Verify {
        /// The graph
        graph: String,
        /// The name of the job
        job: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// End a job: a transaction is terminated, an index is dropped, the others stop behind the step that they are at
    #[command(after_help = "Example: retrograph job cancel import:harbor:people")]
    Cancel {
        /// Its id
        id: String,
        #[command(flatten)]
        server: ServerArguments,
    },
}

impl JobAction {
    /// The server that is asked.
    pub const fn server(&self) -> &ServerArguments {
        match self {
            Self::List { server, .. }
            | Self::Show { server, .. }
            | Self::Watch { server, .. }
            | Self::Manifest { server, .. }
            | Self::Verify { server, .. }
            | Self::Cancel { server, .. } => server,
        }
    }
}
