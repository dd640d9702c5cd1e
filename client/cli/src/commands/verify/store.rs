//! `retrograph verify --store`: all that a data directory holds, computed anew.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use retrograph_graph::ids::Version;
use retrograph_graph::kv::{RocksOptions, RocksStore};
use retrograph_graph::{Graph, GraphError};
use retrograph_ledger::verify_consistency;
use retrograph_receipt::{ReceiptId, Statement};
use retrograph_server::{Database, KeptOpening, ReplayError, Verdict, Withheld, check_openings};
use retrograph_verify::TreeHead;

use super::VerifyArguments;
use crate::failure::{Failure, Kind, chain};
use crate::{evidence, terminal};

/// What is known of a ledger from elsewhere.
struct Known {
    /// The name of the ledger.
    origin: String,
    head: TreeHead,
    /// How it is known.
    by: &'static str,
}

impl Known {
    fn read(path: &Path, arguments: &VerifyArguments) -> Result<Self, Failure> {
        let key = arguments.log_key.as_ref();
        let key = key.ok_or_else(|| Failure::of(Kind::Usage, "--head needs --log-key"))?;
        let witnesses = arguments.witness_key.as_deref();
        if witnesses.is_none() && retrograph_verify::stated(&evidence::read(path)?).is_ok() {
            let checked = evidence::receipt(path, key)?;
            return Ok(Self {
                origin: checked.statement.ledger.to_string(),
                head: checked.head,
                by: "receipt",
            });
        }
        let head = evidence::head(path, key, witnesses)?;
        Ok(Self {
            origin: head.head().origin().to_owned(),
            head: evidence::tree(head.head()),
            by: "tree head",
        })
    }

    fn is_of(&self, graph: &Graph) -> bool {
        let id = graph.identity().map(|identity| ReceiptId(identity.graph));
        id.is_some_and(|id| self.origin.ends_with(&id.to_string()))
    }

    /// Checks that the ledger of a graph goes on from it.
    fn check(&self, graph: &Graph) -> Result<(), String> {
        let ((size, root), TreeHead { size: older, .. }) = (graph.ledger_root(), self.head);
        if older > size {
            let by = self.by;
            return Err(format!(
                "the ledger has {size} leaves, and the {by} is of one with {older}: it was cut or replaced"
            ));
        }
        let proof = graph.ledger().consistency_proof(older, size);
        let proof = proof.map_err(|error| chain(&error))?;
        verify_consistency((older, &self.head.root), (size, &root), &proof)
            .map_err(|error| format!("the log was rewritten: {error}"))
    }
}

/// Recomputes what the stores hold, and compares it with a tree head from elsewhere if there is one.
pub fn verify_store(data: &Path, arguments: &VerifyArguments) -> Result<(), Failure> {
    let known = arguments
        .head
        .as_ref()
        .map(|path| Known::read(path, arguments));
    let known = known.transpose()?;
    let database = crate::session::open_to_read(data)?;
    let mut graphs = Vec::new();
    for info in database.stored_graphs()? {
        graphs.push((Arc::clone(&info.name), database.stored_graph(&info)?));
    }
    graphs.push(("system".into(), Arc::clone(database.system_graph())));
    for (name, graph) in &graphs {
        let wrong = |error: GraphError| Failure::new(format!("{name}: {}", chain(&error)));
        let found = graph.check_rows().map_err(wrong)?;
        let without_opening = check_openings(graph, &|| Ok(())).map_err(wrong)?;
        terminal::remark(&format!(
            "{name}: {}, {} and {} are right, and the ledger follows from them",
            terminal::count(found.commits, "commit"),
            terminal::count(found.statements, "statement"),
            terminal::count(found.rows, "index row"),
        ));
        for redaction in graph
            .redactions()
            .iter()
            .filter(|it| it.extent.removes_values())
        {
            terminal::remark(&format!(
                "{name}: version {} redacts {} for erasure {}, as the ledger says",
                redaction.version,
                terminal::count(redaction.erased().count() as u64, "element"),
                redaction.erasure
            ));
        }
        let limits = [
            (without_opening, "receipts whose opening is not kept here"),
            (
                found.before_horizon,
                "records up to the horizon, which no hash that is kept covers",
            ),
            (
                found.unknown_leaves,
                "leaves whose entries an older program did not keep",
            ),
        ];
        for (count, what) in limits.into_iter().filter(|(count, _)| *count > 0) {
            terminal::remark(&format!(
                "{name}: not proven: {what}: {}",
                terminal::number(count)
            ));
        }
    }
    let Some(known) = known else {
        terminal::remark(
            "only consistency was checked: a log rewritten as a whole shows against --head RECEIPT",
        );
        return Ok(());
    };
    let by = known.by;
    let found = graphs.iter().find(|(_, graph)| known.is_of(graph));
    let missing = || Failure::new(format!("no graph here is the one that the {by} is about"));
    let (name, graph) = found.ok_or_else(missing)?;
    let goes_on = known.check(graph);
    goes_on.map_err(|reason| Failure::new(format!("{name}: {reason}")))?;
    terminal::remark(&format!("{name}: the ledger goes on from that of the {by}"));
    match arguments.replay {
        true => replay_rebuilt(&database, (name, graph), &known.head),
        false => Ok(()),
    }
}

/// Builds a graph anew from its commits up to a tree head, and runs the queries of the receipts under that head there.
fn replay_rebuilt(
    database: &Database,
    (name, graph): (&str, &Arc<Graph>),
    head: &TreeHead,
) -> Result<(), Failure> {
    let folder = tempfile::tempdir()?;
    let store = RocksStore::open(folder.path(), &RocksOptions::default());
    let (rebuilt, how) = if graph.horizon() > Version(0) {
        (
            Arc::clone(graph),
            "history was given up, so it is not built anew but asked as it is".to_owned(),
        )
    } else {
        // A value that was redacted later can be checked only with the leaf of its redaction.
        let (size, root) = match graph.redactions().is_empty() {
            true => (head.size, head.root),
            false => graph.ledger_root(),
        };
        let rebuilt = graph.rebuild((size, &root), Arc::new(store.map_err(GraphError::from)?));
        let rebuilt = rebuilt.map_err(|error| {
            Failure::new(format!("{name} cannot be built anew: {}", chain(&error)))
        })?;
        let how = format!(
            "built anew from {}",
            terminal::count(rebuilt.latest().0, "commit")
        );
        (rebuilt, how)
    };
    let mut verdicts: BTreeMap<&str, u64> = BTreeMap::new();
    let mut wrong = None;
    graph.statements([[0; 16], [0xff; 16]], |stated| {
        let is_covered = graph
            .statement(&stated.id)?
            .is_some_and(|leaf| leaf.index < head.size);
        // Records are no answers.
        let Some(statement) = Statement::decode(stated.public).ok().filter(|_| is_covered) else {
            return Ok(true);
        };
        let replayed = match KeptOpening::read(graph, &statement, stated.private) {
            Ok(KeptOpening::Whole(opening)) => {
                Some(database.replay(&rebuilt, &statement, &opening, None))
            }
            Ok(KeptOpening::Withheld(_, Withheld::Erased)) => Some(Err(ReplayError::Erased)),
            Ok(_) | Err(_) => None,
        };
        let verdict = match replayed.map(|replayed| replayed.map(|replayed| replayed.verdict)) {
            None => "without an opening",
            Some(Ok(Verdict::Identical)) => "identical",
            Some(Ok(Verdict::NotReplayable)) => "not replayable",
            Some(Ok(Verdict::Differs)) => {
                wrong.get_or_insert_with(|| format!("receipt {} differs", statement.id));
                "different"
            }
            Some(Err(ReplayError::OtherSemantics(_))) => "of other semantics",
            Some(Err(ReplayError::Pruned(_))) => "pruned",
            Some(Err(ReplayError::Erased)) => "erased",
            Some(Err(error)) => {
                wrong.get_or_insert_with(|| format!("receipt {}: {}", statement.id, chain(&error)));
                "failed"
            }
        };
        *verdicts.entry(verdict).or_default() += 1;
        Ok::<_, GraphError>(true)
    })?;
    let counts = verdicts
        .iter()
        .map(|(verdict, count)| format!(", {count} {verdict}"));
    terminal::remark(&format!(
        "{name}: {how}; {}{}",
        terminal::count(verdicts.values().sum(), "answer"),
        counts.collect::<String>(),
    ));
    wrong.map_or(Ok(()), |wrong| Err(Failure::new(wrong)))
}
