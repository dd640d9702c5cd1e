//! `retrograph cluster`: make a cluster, join one, see how it is, and change who belongs to it and who leads.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use retrograph_daemon::member::{CREDENTIALS, FOLDER};
use retrograph_members::{Authority, Credentials, ask_once};
use retrograph_raft::MemberId;
use retrograph_server::{Database, MemberIdentity, OpenOptions as Opening};

use crate::args::{ClusterAction, QueryArguments};
use crate::commands::query;
use crate::failure::{Failure, Kind, chain};
use crate::moment::format_instant;
use crate::past::literal;
use crate::remote::Place;
use crate::terminal;

/// Who holds it can join.
const AUTHORITY: &str = "authority.pem";

/// The graph on which what is about all of them is asked.
const SYSTEM: &str = "system";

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
            let text = "CALL cluster.members() YIELD id, address, bolt, role, isUp, clockOffsetMs, behind, version";
            ask(place, text.to_owned(), output)
        }
        ClusterAction::Remove { member, .. } => {
            ask(place, format!("CALL cluster.remove({member})"), None)?;
            say(&format!("member {member} leaves the cluster"));
            Ok(())
        }
        ClusterAction::Leave { .. } => {
            let Some(identity) = MemberIdentity::read(data)? else {
                return Err(Failure::new(format!(
                    "{} belongs to no cluster",
                    data.display()
                )));
            };
            let id = identity.id;
            ask(place, format!("CALL cluster.remove({id})"), None)?;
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
        ClusterAction::MoveGraph { graph, members, .. } => {
            let text = format!("CALL cluster.moveGraph({}, {members:?})", literal(&graph));
            ask(place, text, None)?;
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

fn init(data: &Path, address: &str) -> Result<(), Failure> {
    check_address(address)?;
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
    let kept = graphs.iter().map(|(name, version, time)| match version.0 {
        0 => format!("\n  {name}: empty"),
        _ => format!(
            "\n  {name}: up to version {version} of {}",
            format_instant(*time)
        ),
    });
    terminal::remark(&format!(
        "{} is the only member of a new cluster now. What was acknowledged later is lost:{}\n\
         The numbers of the lost versions are given again, so their bookmarks are refused, and the ledgers have new names.\n\
         Start it with `retrograph serve`; others join with its new {}.",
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
    leave(data, &authority, &credentials)?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::new(format!("cannot start a thread: {error}")))?;
    let question = address.to_owned().into();
    let id = runtime
        .block_on(ask_once(&credentials, member, "join", question))
        .map_err(|error| {
            let message = format!("{member} does not let this member join: {}", chain(&error));
            Failure::of(Kind::Data, message)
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
fn ask(place: &Place, text: String, output: Option<crate::output::Format>) -> Result<(), Failure> {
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
