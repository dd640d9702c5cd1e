//! The asker's side, where its set comes from a graph of this server. `retrograph psi run` calls these procedures, and
//! talks to the responder itself, so the server opens no connection to a partner.

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Effect, Needs, QueryError, Right};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::Value;
use retrograph_identity::{Action, Call, Entry, ForUsers, UserAuthorizer};
use retrograph_ledger::sha256;
use retrograph_psi::{Question, Reply, Signed, Statement as _};

use crate::access::require_flag;
use crate::history::{self, ASKER, COMPLETE};
use crate::history::{Asked, RunRecord};
use crate::{invalid, refused, sign};

const TAKING_PART: Needs = Needs::new(Right::Login, Effect::Administration);

/// The longest address of a peer.
const PEER_BYTES_MAX: usize = 300;

pub(crate) fn entries() -> Vec<Entry> {
    let begin = Signature::new(
        TAKING_PART,
        "psi.begin",
        "Records that the caller asks a `peer` about a set from a `graph`, and signs the `question`. `retrograph psi run` calls it.",
    );
    let begin = begin
        .takes("graph", Type::String)
        .takes("peer", Type::String)
        .takes("question", Type::String);
    let finish = Signature::new(
        TAKING_PART,
        "psi.finish",
        "Records the end of the caller's `run` with the responder's commitment and receipt, and returns the receipt of this side.",
    );
    let finish = finish
        .takes("run", Type::String)
        .takes("reply", Type::String)
        .takes("receipt", Type::Any)
        .takes("matches", Type::Integer);
    vec![
        begin
            .gives("commitment", Type::String)
            .rows(|call| Ok(vec![vec![Value::string(self::begin(call)?)]])),
        finish
            .gives("receipt", Type::Any)
            .rows(|call| Ok(vec![vec![Value::Bytes(self::finish(call)?.into())]])),
    ]
}

fn begin(call: &Call<'_, '_>) -> Result<String, QueryError> {
    let (user, graph, peer) = (
        call.user()?.principal()?,
        call.arguments.text(0)?,
        call.arguments.text(1)?,
    );
    if peer.len() > PEER_BYTES_MAX || !peer.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(call.arguments.wrong(1, "the address of a server"));
    }
    UserAuthorizer::new(&user, call.authenticator.directory(), graph.as_str().into())
        .require(&[Action::Read])?;
    let question = Question::from_json(&call.arguments.text(2)?).map_err(invalid)?;
    let (note, signed) = sign(call.directory.database(), &question)?;
    let (id, owner) = (&question.run, call.directory.tenant_of(&graph)?);
    call.directory.change_records(
        &call.actor(),
        &format!("begin PSI run {id} as the asker"),
        |records| {
            [&user.tenant, &owner]
                .into_iter()
                .try_for_each(|tenant| require_flag(records, tenant))?;
            match history::find::<Asked>(records, ASKER, id)? {
                Some((run, _)) => run.require_same(&signed, &user),
                None => {
                    let run = RunRecord::open(ASKER, &signed, &user, &peer, MachineClock.now());
                    run.save(
                        records,
                        &Asked {
                            graph: graph.as_str().into(),
                        },
                    )
                }
            }
        },
    )?;
    Ok(note)
}

fn finish(call: &Call<'_, '_>) -> Result<Vec<u8>, QueryError> {
    let (user, id) = (call.user()?.principal()?, call.arguments.text(0)?);
    let reply = Signed::<Reply>::read(&call.arguments.text(1)?).map_err(invalid)?;
    let (Value::Bytes(theirs), Value::Int(matches @ 0..)) =
        (call.arguments.value(2), call.arguments.value(3))
    else {
        return Err(call
            .arguments
            .wrong(2, "the bytes of a receipt, followed by a number of matches"));
    };
    let run = history::find(&call.directory.records()?, ASKER, &id)?;
    let run =
        run.filter(|(run, _)| run.user == user.id && *run.question == *reply.statement.question);
    let (run, Asked { graph }) =
        run.ok_or_else(|| refused("you have begun no run with this id that the reply answers"))?;
    let RunRecord {
        mode,
        offer,
        peer,
        question,
        ..
    } = &run;
    let activity = format!(
        "PSI run {id} is {COMPLETE}: {mode} of {} elements from graph `{graph}` by tenant `{}` in offer `{offer}` of {peer}; \
         the client reports {matches} matches; question {question}; reply {} signed by {}; responder's receipt {}",
        run.elements,
        run.tenant,
        reply.digest,
        reply.key,
        sha256(theirs)
    );
    let (_, version) = call
        .directory
        .change_records(&call.actor(), &activity, |records| {
            let fields = [
                ("state", COMPLETE.into()),
                ("reply", reply.digest.as_str().into()),
                ("finished", Value::Int(MachineClock.now().0)),
            ];
            history::update(records, ASKER, &id, Value::map(fields))
        })?;
    history::receipt(call.directory, version)
}
