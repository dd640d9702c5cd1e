//! `retrograph cluster`: make a cluster, join one, see how it is, and change who belongs to it and who leads.

use std::fs::{DirBuilder, OpenOptions};
use std::io::Write;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, io};

use clap::Subcommand;
use retrograph_daemon::member::{CREDENTIALS, FOLDER};
use retrograph_errors::ErrorCode;
use retrograph_members::{AskError, Authority, Credentials};
use retrograph_raft::MemberId;
use retrograph_server::{Database, MemberIdentity, OpenOptions as Opening};

use crate::failure::{Failure, Kind, chain};
use crate::moment::format_instant;
use crate::options::ServerArguments;
use crate::output::Format;
use crate::owner::act_as_owner_of;
use crate::past::literal;
use crate::query::QueryArguments;
use crate::remote::{Connection, Place, ask_member};
use crate::{query, terminal};

/// Who holds it can join.
const AUTHORITY: &str = "authority.pem";

/// The graph on which what is about all of them is asked.
const SYSTEM: &str = "system";

/// How long `join` waits for a member that is starting, and between its attempts.
const STARTING_TIME: Duration = Duration::from_secs(10);
const STARTING_PAUSE: Duration = Duration::from_millis(100);

/// `retrograph cluster …`
#[derive(Debug, Subcommand)]
pub enum ClusterAction {
    /// Make the first member of a new cluster of a data directory, which keeps what it has
    #[command(
        after_help = "No server may have the data directory open. Serve it then as ever.\n\n\
        Example: retrograph cluster init --data ./data --address 10.0.0.5:7690"
    )]
    Init {
        /// Where the other members will reach this one
        #[arg(long, value_name = "HOST:PORT")]
        address: String,
    },
    /// Make a new data directory a member of a cluster that runs
    #[command(
        after_help = "Bring the file cluster/authority.pem of another member's data directory to this machine \
        first.\n\n\
        Example: retrograph cluster join --data ./data --address 10.0.0.6:7690 --authority authority.pem 10.0.0.5:7690"
    )]
    Join {
        /// Where the other members will reach this one
        #[arg(long, value_name = "HOST:PORT")]
        address: String,
        /// The authority of the cluster, from the folder `cluster` of a member's data directory
        #[arg(long, value_name = "FILE")]
        authority: PathBuf,
        /// A member that runs
        #[arg(value_name = "HOST:PORT")]
        member: String,
    },
    /// Make a new cluster of this member when a majority is gone for good
    #[command(
        after_help = "Take the member that has most, as `cluster status` of the survivors tells, and no server may have its \
        data directory open. What the others acknowledged without it is lost: they must not run any more, and join as \
        new members with empty directories.\n\n\
        Example: retrograph cluster recover --data ./data"
    )]
    Recover,
    /// List the members: who leads, who is up, what each lacks
    #[command(after_help = "Example: retrograph cluster status --data ./data")]
    Status {
        /// How they are printed
        #[arg(long, value_enum)]
        output: Option<Format>,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Take a member out of the cluster, whether it runs or not
    #[command(after_help = "Example: retrograph cluster remove 3 --data ./data")]
    Remove {
        /// Its number, as `cluster status` lists it
        member: u64,
        /// Remove it although that leaves the cluster or a graph without a majority
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Have the only remaining holder of a graph go on with its copy
    #[command(
        after_help = "Remove the lost holders first. What they acknowledged without the survivor is lost.\n\n\
        Example: retrograph cluster recover-graph harbor --data ./data"
    )]
    RecoverGraph {
        /// The graph
        graph: String,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Have the member leave whose data directory this is
    #[command(after_help = "Example: retrograph cluster leave --data ./data")]
    Leave {
        /// Leave although that leaves the cluster or a graph without a majority
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Have a member do without clients, as before work on its machine: another one leads, and drivers use the others
    #[command(after_help = "Example: retrograph cluster drain 3 --data ./data")]
    Drain {
        /// Its number, as `cluster status` lists it
        member: u64,
        /// Have it serve clients again
        #[arg(long)]
        undo: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Compare the copies of a graph that the members have; one that differs from most is taken out of use
    #[command(after_help = "The members do so by themselves once a day.\n\n\
        Example: retrograph cluster compare harbor --data ./data")]
    Compare {
        /// The graph
        graph: String,
        /// How the result is printed
        #[arg(long, value_enum)]
        output: Option<Format>,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Have some members hold a graph, and no others
    #[command(
        after_help = "The graph is used meanwhile. It is done once `members` and `copies` of \
        `CALL cluster.graphs()` agree.\n\n\
        Example: retrograph cluster move-graph harbor 2 3 4 --data ./data"
    )]
    MoveGraph {
        /// Its name
        graph: String,
        /// Their numbers, as `cluster status` lists them
        #[arg(required_unless_present_any = ["all", "cancel"])]
        members: Vec<u64>,
        /// Have all members hold it, as those that were never moved
        #[arg(long, conflicts_with = "members")]
        all: bool,
        /// End a move that is under way; the graph stays on the members that vote on it
        #[arg(long, conflicts_with_all = ["members", "all"])]
        cancel: bool,
        #[command(flatten)]
        server: ServerArguments,
    },
    /// Have another member lead, as before the one that does is stopped
    #[command(after_help = "Example: retrograph cluster transfer-leader 2 --data ./data")]
    TransferLeader {
        /// Its number, as `cluster status` lists it
        member: u64,
        #[command(flatten)]
        server: ServerArguments,
    },
}

impl ClusterAction {
    /// The server that is asked, if one is.
    pub const fn server(&self) -> Option<&ServerArguments> {
        match self {
            Self::Init { .. } | Self::Join { .. } | Self::Recover => None,
            Self::Status { server, .. }
            | Self::Remove { server, .. }
            | Self::Leave { server, .. }
            | Self::RecoverGraph { server, .. }
            | Self::Drain { server, .. }
            | Self::Compare { server, .. }
            | Self::MoveGraph { server, .. }
            | Self::TransferLeader { server, .. } => Some(server),
        }
    }
}

/// Runs the action.
pub fn run(data: &Path, place: &Place, action: ClusterAction) -> Result<(), Failure> {
    match action {
        ClusterAction::Init { address } => init(data, &address),
        ClusterAction::Join {
            address,
            authority,
            member,
        } => join(data, &address, &authority, &member),
        ClusterAction::Recover => recover(data),
        ClusterAction::Status { output, .. } => {
            let text = "CALL cluster.members() YIELD id, address, bolt, role, isUp, clockOffsetMs, behind, version, isDrained";
            match ask(place, format!("{text}, archiveLagMs"), output) {
                // The leader answers, and during an upgrade it may not have that column yet.
                Err(failure) if failure.error_code == Some(ErrorCode::SyntaxError) => {
                    ask(place, text.to_owned(), output)
                }
                asked => asked,
            }
        }
        ClusterAction::RecoverGraph { graph, .. } => {
            ask(
                place,
                format!("CALL cluster.recoverGraph({})", literal(&graph)),
                None,
            )?;
            terminal::remark(&format!(
                "graph {graph} is recovered as a new incarnation; what its lost holders acknowledged without the survivor is lost"
            ));
            Ok(())
        }
        ClusterAction::Remove { member, force, .. } => {
            remove(place, member, force)?;
            say(&format!("member {member} leaves the cluster"));
            Ok(())
        }
        ClusterAction::Leave { force, .. } => {
            let Some(identity) = MemberIdentity::read(data)? else {
                return Err(Failure::new(format!(
                    "{} belongs to no cluster",
                    data.display()
                )));
            };
            let id = identity.id;
            remove(place, id.0, force)?;
            say(&format!(
                "member {id} leaves the cluster; stop its server once `retrograph cluster status` does not list it any \
                 more"
            ));
            Ok(())
        }
        ClusterAction::Drain { member, undo, .. } => {
            let (procedure, told) = match undo {
                false => ("drain", "does without clients"),
                true => ("undrain", "serves clients again"),
            };
            ask(place, format!("CALL cluster.{procedure}({member})"), None)?;
            say(&format!("member {member} {told}"));
            Ok(())
        }
        ClusterAction::Compare { graph, output, .. } => {
            let text = format!("CALL cluster.compare({})", literal(&graph));
            ask(place, text, output)
        }
        ClusterAction::MoveGraph {
            graph,
            cancel: true,
            ..
        } => {
            ask(
                place,
                format!("CALL cluster.cancelMove({})", literal(&graph)),
                None,
            )?;
            say(&format!("graph {graph} stays where it is"));
            Ok(())
        }
        ClusterAction::MoveGraph { graph, members, .. } => {
            let text = format!("CALL cluster.moveGraph({}, {members:?})", literal(&graph));
            ask(place, text, None)?;
            if matches!(members.len(), 1 | 2) {
                terminal::complain(&format!(
                    "warning: on fewer than three members, graph {graph} stops when one of them fails"
                ));
            }
            say(&format!(
                "graph {graph} is being moved; `CALL cluster.graphs()` tells who has it"
            ));
            Ok(())
        }
        ClusterAction::TransferLeader { member, .. } => {
            let text = format!("CALL cluster.transferLeader({member})");
            ask(place, text, None)?;
            say(&format!("member {member} is to lead"));
            Ok(())
        }
    }
}

/// Removes a member, and tells of the graphs that it leaves without a majority for good.
fn remove(place: &Place, member: u64, is_forced: bool) -> Result<(), Failure> {
    ask(
        place,
        format!("CALL cluster.remove({member}, {is_forced})"),
        None,
    )?;
    let Place::There(server) = place else {
        return Ok(());
    };
    let stranded = Connection::open(server).ok().and_then(|connection| {
        let query = connection
            .client()
            .graph(SYSTEM)
            .query("CALL cluster.graphs()")
            .read_only();
        connection.wait(query.fetch_all()).ok()
    });
    for row in stranded
        .into_iter()
        .flat_map(|(rows, _)| rows)
        .filter(|row| row.get("needsRecovery").unwrap_or(false))
    {
        let graph: String = row.get("graph").unwrap_or_default();
        terminal::complain(&format!(
            "warning: graph {graph} has no majority without that member; run `retrograph cluster recover-graph {graph}`"
        ));
    }
    Ok(())
}

fn init(data: &Path, address: &str) -> Result<(), Failure> {
    check_address(address)?;
    act_as_owner_of(data)?;
    if MemberIdentity::read(data)?.is_some() {
        return Err(Failure::new(format!(
            "{} belongs to a cluster already",
            data.display()
        )));
    }
    let authority = Authority::create().map_err(|error| Failure::new(chain(&error)))?;
    let credentials = authority.issue();
    let credentials = credentials.map_err(|error| Failure::new(chain(&error)))?;
    Database::notice_backup(data)?;
    // So that one that cannot be used is told of before anything is written.
    drop(Database::open(data, Opening::creating())?);
    leave(data, &authority, &credentials)?;
    let member = Database::found_cluster(data, Opening::default(), address)?;
    terminal::remark(&format!(
        "{} is member {} of a new cluster now, and keeps what it has. Start it with `retrograph serve`.\n\
         Others join with {}: keep it as you would a password, for whoever has it can join.",
        data.display(),
        member.id,
        path_of(data, AUTHORITY).display()
    ));
    Ok(())
}

fn recover(data: &Path) -> Result<(), Failure> {
    act_as_owner_of(data)?;
    let authority = Authority::create().map_err(|error| Failure::new(chain(&error)))?;
    let credentials = authority.issue();
    let credentials = credentials.map_err(|error| Failure::new(chain(&error)))?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .map_err(|error| Failure::new(format!("cannot start a thread: {error}")))?;
    let handle = runtime.handle().clone();
    let graphs = Database::recover_cluster(data, &Opening::default(), handle)?;
    // Those of the old cluster cannot reach it any more.
    leave(data, &authority, &credentials)?;
    let kept = graphs.iter().map(|it| {
        let state = match it.version.0 {
            0 => "empty".to_owned(),
            version => format!("up to version {version} of {}", format_instant(it.time)),
        };
        match it.dropped_entries {
            0 => format!("\n  {}: {state}", it.graph),
            count => format!("\n  {}: {state}, without {count} later log entries that are not known to be committed", it.graph),
        }
    });
    terminal::remark(&format!(
        "{} is the only member of a new cluster now. What was acknowledged later is lost:{}\n\
         The numbers of the lost versions are given again, so their bookmarks are refused, and the ledgers have new names.\n\
         Start it with `retrograph serve`; others join with its new {}.\n\
         Later revocations, legal holds and erasures may be lost too, so it admits only administrators until you have repeated them \
         and run `retrograph restore confirm`.",
        data.display(),
        kept.collect::<String>(),
        path_of(data, AUTHORITY).display()
    ));
    Ok(())
}

fn join(data: &Path, address: &str, authority: &Path, member: &str) -> Result<(), Failure> {
    check_address(address)?;
    check_address(member)?;
    if data.join("FORMAT").exists() {
        return Err(Failure::new(format!(
            "{} holds data already, and a new member gets that of the cluster: name an empty directory with --data",
            data.display()
        )));
    }
    let text = fs::read_to_string(authority)
        .map_err(|error| Failure::new(format!("cannot read {}: {error}", authority.display())))?;
    let authority = Authority::read(&text).map_err(|error| {
        let path = authority.display();
        Failure::new(format!("{path}: {}", chain(&error)))
    })?;
    let credentials = authority.issue();
    let credentials = credentials.map_err(|error| Failure::new(chain(&error)))?;
    act_as_owner_of(data)?;
    leave(data, &authority, &credentials)?;
    let id = ask_to_join(&credentials, member, address).map_err(|error| {
        let hint = match error {
            AskError::Unreachable(_) => {
                "; name the address that `cluster status` lists for a member, not its Bolt port"
            }
            _ => "",
        };
        Failure::of(
            Kind::Data,
            format!(
                "{member} does not let this member join: {}{hint}",
                chain(&error)
            ),
        )
    })?;
    let id = std::str::from_utf8(&id).ok().and_then(|id| id.parse().ok());
    let Some(id) = id.map(MemberId) else {
        return Err(Failure::new(format!(
            "{member} does not say which member this is"
        )));
    };
    let address = address.to_owned();
    MemberIdentity { id, address }.write(data)?;
    terminal::remark(&format!(
        "{} is member {id} of the cluster now. It gets its data when it is started: `retrograph serve`.",
        data.display()
    ));
    Ok(())
}

/// Asks a member for the number of a new one. A member that is just starting is waited for.
fn ask_to_join(
    credentials: &Credentials,
    member: &str,
    address: &str,
) -> Result<Vec<u8>, AskError> {
    let begun = Instant::now();
    let is_closed = || {
        TcpStream::connect(member)
            .is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
    };
    while begun.elapsed() < STARTING_TIME && is_closed() {
        std::thread::sleep(STARTING_PAUSE);
    }
    loop {
        match ask_member(credentials, member, "join", address.into()) {
            Err(error) if error.is_starting() && begun.elapsed() < STARTING_TIME => {
                std::thread::sleep(STARTING_PAUSE)
            }
            answer => return answer,
        }
    }
}

/// Whether others can be told an address.
fn check_address(address: &str) -> Result<(), Failure> {
    let is_address = address.rsplit_once(':').is_some_and(|(host, port)| {
        !host.is_empty()
            && !address.contains(char::is_whitespace)
            && port.parse::<u16>().is_ok_and(|port| port > 0)
    });
    match is_address {
        true => Ok(()),
        false => Err(Failure::of(
            Kind::Usage,
            format!("`{address}` is no address of a member; write it like 10.0.0.5:7690"),
        )),
    }
}

fn path_of(data: &Path, file: &str) -> PathBuf {
    data.join(FOLDER).join(file)
}

/// Leaves in the data directory what proves that it belongs to the cluster, for its owner to read.
fn leave(data: &Path, authority: &Authority, credentials: &Credentials) -> Result<(), Failure> {
    let written = || -> io::Result<()> {
        let mut folders = DirBuilder::new();
        folders.recursive(true);
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut folders, 0o700);
        folders.create(data.join(FOLDER))?;
        for (file, text) in [
            (AUTHORITY, authority.to_pem()),
            (CREDENTIALS, credentials.to_pem()),
        ] {
            let path = path_of(data, file);
            match fs::remove_file(&path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
            let mut options = OpenOptions::new();
            options.write(true).create_new(true);
            #[cfg(unix)]
            std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
            let mut file = options.open(path)?;
            file.write_all(text.as_bytes())?;
            file.sync_all()?;
        }
        Ok(())
    };
    written().map_err(|error| {
        let folder = data.join(FOLDER);
        Failure::new(format!("cannot write into {}: {error}", folder.display()))
    })
}

/// Has a member run a statement about the cluster.
fn ask(place: &Place, text: String, output: Option<Format>) -> Result<(), Failure> {
    if let Place::Here(data) = place {
        return Err(Failure::of(
            Kind::Data,
            format!(
                "no server has {} open; ask another member with --server",
                data.display()
            ),
        ));
    }
    let arguments = QueryArguments {
        graph: Some(SYSTEM.to_owned()),
        text: Some(text),
        output: output.unwrap_or_default(),
        ..QueryArguments::default()
    };
    query::run(place, arguments)
}

/// Tells whoever watches what was done.
fn say(text: &str) {
    if terminal::is_watched() {
        terminal::remark(text);
    }
}
