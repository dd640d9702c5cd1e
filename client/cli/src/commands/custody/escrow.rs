//! `retrograph escrow`. Sealing and opening happen here, so that neither content nor a private key reaches the server.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use retrograph_custody::{DEPOSIT_BYTES_MAX, deposit_activity};
use retrograph_escrow::{
    Custodian, Envelope, EscrowError, PrivateKey, PublicKey, Salt, SealedShare, commitment,
};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_verify::{Committed, check_commit};
use zeroize::Zeroizing;

use super::files::{NewFile, OpenArguments, OwnKeyArguments, open_envelope, public_key, two};
use super::{Locate, StepArguments, System, list};
use crate::evidence::{read, read_text, worthless};
use crate::failure::Failure;
use crate::moment::format_instant;
use crate::options::ListingArguments;
use crate::remote::{Place, served};
use crate::{evidence, terminal};

/// `retrograph escrow …`
#[derive(Debug, Subcommand)]
pub enum EscrowAction {
    /// Make a key pair for a custodian or a requester, without a server
    #[command(after_help = "Example: retrograph escrow keygen ana.key --passphrase-file phrase")]
    Keygen {
        /// The file of the private key. The public key is written beside it, with the extension .pub
        key: PathBuf,
        /// Encrypt the private key with the passphrase in this file
        #[arg(long, value_name = "FILE")]
        passphrase_file: Option<PathBuf>,
    },
    /// Become a custodian. Only the public key is sent
    #[command(after_help = "Example: retrograph escrow enrol ana.pub --credential ana.credential")]
    Enrol {
        /// Your public key
        key: PathBuf,
        #[command(flatten)]
        step: StepArguments,
    },
    /// List the custodians
    #[command(after_help = "Example: retrograph escrow custodians")]
    Custodians(ListingArguments),
    /// Seal a file to two custodians, and keep it on the server
    #[command(
        after_help = "Example: retrograph escrow deposit minutes.pdf --custodian ana --custodian ben --description 'Minutes, case 12' --receipt minutes.cose"
    )]
    Deposit(DepositArguments),
    /// List the deposits
    #[command(after_help = "Example: retrograph escrow list")]
    List(ListingArguments),
    /// Ask an ombudsperson to approve the release of a deposit to you
    #[command(
        after_help = "Example: retrograph escrow request 9c1f0a7e5b3d4c2a8e6f1b0d7a5c3e91 --key ida.pub --reason 'hearing on 3 March'"
    )]
    Request {
        /// The id of the deposit
        deposit: String,
        /// Your public key, to which the custodians will seal their shares
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// Why, for the ombudsperson and the custodians
        #[arg(long, value_name = "TEXT")]
        reason: String,
        /// After how many days the request expires
        #[arg(long, value_name = "NUMBER", default_value_t = 7)]
        days: u32,
        #[command(flatten)]
        step: StepArguments,
    },
    /// List the requests that you have made, or for which you are a custodian
    #[command(after_help = "Example: retrograph escrow requests")]
    Requests(ListingArguments),
    /// As a custodian, pass your share on to the requester of an approved request
    #[command(
        after_help = "Example: retrograph escrow unlock 3f9a1c07b2e4 --key ana.key --for ida.pub"
    )]
    Unlock {
        /// The id of the request
        request: String,
        #[command(flatten)]
        key: OwnKeyArguments,
        /// The requester's public key, from the requester. The request is refused if it names another
        #[arg(long = "for", value_name = "FILE")]
        recipient: Option<PathBuf>,
        #[command(flatten)]
        step: StepArguments,
    },
    /// As the requester, collect a deposit once both custodians have unlocked it. This works once
    #[command(
        after_help = "Example: retrograph escrow release 3f9a1c07b2e4 --key ida.key --to minutes.pdf"
    )]
    Release {
        /// The id of the request
        request: String,
        #[command(flatten)]
        key: OwnKeyArguments,
        /// The file to write, which must not exist
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        #[command(flatten)]
        step: StepArguments,
    },
    /// Open an envelope with the keys of both custodians, without a server
    #[command(
        after_help = "Example: retrograph escrow open minutes.escrow --key ana.key --key ben.key --to minutes.pdf"
    )]
    Open {
        #[command(flatten)]
        envelope: OpenArguments,
        /// The file to write, which must not exist
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
    /// Check without a server that a receipt is that of the deposit of a file
    #[command(
        after_help = "Example: retrograph escrow verify minutes.cose --file minutes.pdf --log-key signing.pub"
    )]
    Verify {
        /// The receipt of the deposit
        receipt: PathBuf,
        /// The file that is said to have been deposited
        #[arg(long, value_name = "FILE")]
        file: PathBuf,
        /// The salt that `deposit` wrote [default: beside the receipt]
        #[arg(long, value_name = "FILE")]
        salt: Option<PathBuf>,
        /// The file with the public keys that are trusted, one a line
        #[arg(long, value_name = "FILE")]
        log_key: PathBuf,
    },
}

/// `retrograph escrow deposit`
#[derive(Debug, Args)]
pub struct DepositArguments {
    /// The document, the opening of a receipt, or the key
    pub file: PathBuf,
    /// The name of a custodian, and the file with the public key that the custodian must have enrolled. Give it twice
    #[arg(long = "custodian", value_name = "USER[=FILE]", required = true)]
    pub custodians: Vec<String>,
    /// What it is. Custodians, ombudspersons and auditors can read this
    #[arg(long, value_name = "TEXT")]
    pub description: String,
    /// Write the receipt to this file, and beside it the salt, with the extension .salt
    #[arg(long, value_name = "FILE")]
    pub receipt: PathBuf,
    /// Also write the sealed envelope to this file. Both custodians together can open that copy without an approval
    #[arg(long, value_name = "FILE")]
    pub envelope: Option<PathBuf>,
    #[command(flatten)]
    pub listing: ListingArguments,
}

fn place(locate: Locate<'_>, listing: &ListingArguments) -> Result<Place, Failure> {
    served(locate, &listing.server).map(Place::There)
}

fn connect(locate: Locate<'_>, listing: &ListingArguments) -> Result<System, Failure> {
    System::open(&place(locate, listing)?)
}

fn refused(error: EscrowError) -> Failure {
    Failure::new(error.to_string())
}

/// `retrograph escrow …`
pub fn run(locate: Locate<'_>, action: &EscrowAction) -> Result<(), Failure> {
    let listed =
        |text, listing: &ListingArguments| list(&place(locate, listing)?, text, listing.output);
    match action {
        EscrowAction::Keygen {
            key,
            passphrase_file,
        } => keygen(key, passphrase_file.as_deref()),
        EscrowAction::Custodians(listing) => {
            listed("CALL escrow.custodians() YIELD name, fingerprint", listing)
        }
        EscrowAction::List(listing) => listed("CALL escrow.list()", listing),
        EscrowAction::Requests(listing) => listed("CALL escrow.requests()", listing),
        EscrowAction::Enrol { key, step } => {
            let key = [("key", Value::string(public_key(key)?.to_pem()))];
            let row = connect(locate, &step.listing)?.call(
                "CALL escrow.enrol($key)",
                key,
                &["fingerprint", "receipt"],
            )?;
            row.finish(step.listing.output, step.receipt.as_deref())
        }
        EscrowAction::Deposit(arguments) => deposit(locate, arguments),
        EscrowAction::Request {
            deposit,
            key,
            reason,
            days,
            step,
        } => {
            let parameters = [
                ("deposit", deposit.as_str().into()),
                ("key", Value::string(public_key(key)?.to_pem())),
                ("reason", reason.as_str().into()),
                ("days", Value::Int((*days).into())),
            ];
            let text = "CALL escrow.request($deposit, $key, $reason, $days)";
            let row =
                connect(locate, &step.listing)?.call(text, parameters, &["request", "receipt"])?;
            row.finish(step.listing.output, step.receipt.as_deref())
        }
        EscrowAction::Unlock {
            request,
            key,
            recipient,
            step,
        } => unlock(locate, request, (key, recipient.as_deref()), step),
        EscrowAction::Release {
            request,
            key,
            to,
            step,
        } => release(locate, request, (key, to), step),
        EscrowAction::Open { envelope, to } => {
            NewFile::create(to)?.write(&open_envelope(envelope)?)
        }
        EscrowAction::Verify {
            receipt,
            file,
            salt,
            log_key,
        } => verify(
            receipt,
            file,
            &salt
                .clone()
                .unwrap_or_else(|| receipt.with_extension("salt")),
            log_key,
        ),
    }
}

fn keygen(path: &Path, passphrase_file: Option<&Path>) -> Result<(), Failure> {
    let (key, public_path) = (PrivateKey::generate(), path.with_extension("pub"));
    let text = match passphrase_file
        .map(retrograph_daemon::read_passphrase)
        .transpose()?
    {
        Some(passphrase) => Zeroizing::new(
            passphrase
                .encrypt_key(&key.to_pem())
                .map_err(|error| Failure::new(error.to_string()))?,
        ),
        None => key.to_pem(),
    };
    let (private, public) = (NewFile::create(path)?, NewFile::create(&public_path)?);
    private.write(text.as_bytes())?;
    public.write(key.public().to_pem().as_bytes())?;
    terminal::remark(&format!(
        "{} is the private key, which stays with you; {} is the public key, with the fingerprint {}",
        path.display(),
        public_path.display(),
        key.public().fingerprint()
    ));
    Ok(())
}

/// The content of a file that can be deposited. A larger one is not read to its end.
fn content_of(path: &Path) -> Result<Zeroizing<Vec<u8>>, Failure> {
    let mut content = Zeroizing::new(Vec::new());
    let read = File::open(path).and_then(|file| {
        file.take(DEPOSIT_BYTES_MAX as u64 + 1)
            .read_to_end(&mut content)
    });
    match read.map_err(|error| Failure::new(format!("cannot read {}: {error}", path.display())))?
        <= DEPOSIT_BYTES_MAX
    {
        true => Ok(content),
        false => Err(Failure::new(format!(
            "{} has more than the {} MiB of a deposit; encrypt it, and deposit its key",
            path.display(),
            DEPOSIT_BYTES_MAX >> 20
        ))),
    }
}

/// The custodian that `USER` or `USER=FILE` names.
fn custodian(system: &mut System, given: &str) -> Result<Custodian, Failure> {
    let (name, expected) = match given.split_once('=') {
        Some((name, file)) => (name, Some(public_key(Path::new(file))?)),
        None => (given, None),
    };
    let row = system.call(
        "CALL escrow.custodians($name)",
        [("name", name.into())],
        &["key"],
    )?;
    let key = PublicKey::from_pem(&row.text("key")).map_err(refused)?;
    if expected.is_some_and(|expected| expected != key) {
        return Err(Failure::new(format!(
            "{name} has enrolled another key, with the fingerprint {}; nothing was deposited",
            key.fingerprint()
        )));
    }
    terminal::remark(&format!(
        "sealing to {name}, whose key has the fingerprint {}",
        key.fingerprint()
    ));
    Ok(Custodian {
        name: name.to_owned(),
        key,
    })
}

fn deposit(locate: Locate<'_>, arguments: &DepositArguments) -> Result<(), Failure> {
    let ([first, second], content) = (
        two(&arguments.custodians, "--custodian")?,
        content_of(&arguments.file)?,
    );
    let (receipt, salt_file) = (
        NewFile::create(&arguments.receipt)?,
        NewFile::create(&arguments.receipt.with_extension("salt"))?,
    );
    let copy = arguments
        .envelope
        .as_deref()
        .map(NewFile::create)
        .transpose()?;
    let mut system = connect(locate, &arguments.listing)?;
    let custodians = [
        custodian(&mut system, first)?,
        custodian(&mut system, second)?,
    ];
    let (envelope, salt) = Envelope::seal(
        &hex::encode(rand::random::<[u8; 16]>()),
        &custodians,
        &content,
    )
    .map_err(refused)?;
    let parameters = [
        ("envelope", Value::Bytes(envelope.encode().into())),
        ("description", arguments.description.as_str().into()),
    ];
    let row = system.call(
        "CALL escrow.deposit($envelope, $description)",
        parameters,
        &["id", "receipt"],
    )?;
    row.print(arguments.listing.output)?;
    salt_file.write(format!("{}\n", hex::encode(salt)).as_bytes())?;
    copy.map_or(Ok(()), |copy| copy.write(&envelope.encode()))?;
    receipt.write(&row.bytes("receipt")?)
}

fn unlock(
    locate: Locate<'_>,
    request: &str,
    (key, expected): (&OwnKeyArguments, Option<&Path>),
    step: &StepArguments,
) -> Result<(), Failure> {
    let (key, expected) = (key.read()?, expected.map(public_key).transpose()?);
    let mut system = connect(locate, &step.listing)?;
    let own = system.call(
        "CALL escrow.share($request)",
        [("request", request.into())],
        &["deposit", "custodian", "key", "share", "recipient"],
    )?;
    let recipient = PublicKey::from_pem(&own.text("recipient")).map_err(refused)?;
    if expected.is_some_and(|expected| expected != recipient) {
        return Err(Failure::new(format!(
            "the request is for another key, with the fingerprint {}; nothing was passed on",
            recipient.fingerprint()
        )));
    }
    let malformed = |_| refused(EscrowError::Damaged);
    let share = SealedShare {
        name: own.text("custodian"),
        key: own.bytes("key")?[..].try_into().map_err(malformed)?,
        share: own.bytes("share")?[..].try_into().map_err(malformed)?,
    };
    let passed = share
        .pass_on(&own.text("deposit"), &key, &recipient)
        .map_err(refused)?;
    let parameters = [
        ("request", request.into()),
        ("share", Value::Bytes(passed.into())),
    ];
    let row = system.call(
        "CALL escrow.unlock($request, $share)",
        parameters,
        &["waitsFor", "receipt"],
    )?;
    terminal::remark(&format!(
        "your share of deposit {} is sealed to the key {}",
        own.text("deposit"),
        recipient.fingerprint()
    ));
    row.finish(step.listing.output, step.receipt.as_deref())
}

fn release(
    locate: Locate<'_>,
    request: &str,
    (key, to): (&OwnKeyArguments, &Path),
    step: &StepArguments,
) -> Result<(), Failure> {
    let (key, file) = (key.read()?, NewFile::create(to)?);
    let parameters = [
        ("request", request.into()),
        ("key", Value::string(key.public().to_pem())),
    ];
    let row = connect(locate, &step.listing)?.call(
        "CALL escrow.release($request, $key)",
        parameters,
        &["envelope", "shares", "receipt"],
    )?;
    let envelope = Envelope::decode(&row.bytes("envelope")?).map_err(refused)?;
    let content = match &row.value("shares") {
        Value::List(shares) if let [Value::Bytes(first), Value::Bytes(second)] = &shares[..] => {
            envelope.open_released([first, second], &key)
        }
        _ => Err(EscrowError::Damaged),
    };
    file.write(&content.map_err(refused)?)?;
    terminal::remark(&format!("deposit {} is in {}", envelope.id, to.display()));
    step.receipt.as_deref().map_or(Ok(()), |path| {
        evidence::write_file(path, &row.bytes("receipt")?)
    })
}

fn verify(receipt: &Path, file: &Path, salt_path: &Path, keys: &Path) -> Result<(), Failure> {
    let keys = evidence::keys(keys)?;
    let Committed { header, ledger, .. } =
        check_commit(&read(receipt)?, &keys, &keys).map_err(worthless(receipt))?;
    // Clients can name the activity of their own commits, but the server names no source and asserts no time.
    if header.is_asserted || header.source.is_some() {
        return Err(worthless(receipt)(
            "it is the receipt of a client's commit, not of a deposit",
        ));
    }
    let salt = hex::decode(read_text(salt_path)?.trim())
        .ok()
        .and_then(|salt| Salt::try_from(salt).ok());
    let salt = salt.ok_or_else(|| {
        Failure::new(format!(
            "{} is not the salt of a deposit",
            salt_path.display()
        ))
    })?;
    let activity = header.activity.unwrap_or_default();
    let id = activity.split(' ').nth(1).unwrap_or_default();
    if activity != deposit_activity(id, &commitment(&salt, &content_of(file)?)) {
        return Err(Failure::new(format!(
            "{} is not the receipt of a deposit of {} with this salt",
            receipt.display(),
            file.display()
        )));
    }
    terminal::remark(&format!(
        "the user {} had {} on {}, and made it deposit {id} according to the ledger {ledger}",
        header.actor,
        file.display(),
        format_instant(SystemTime(header.time))
    ));
    Ok(())
}
