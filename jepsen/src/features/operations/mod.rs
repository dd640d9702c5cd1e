//! The operations. Each one changes the model as it changes the database, and judges what it sees.

mod access;
mod copies;
mod custody;
mod data;
mod evidence;
mod faults;
mod sharing;

use anyhow::Result;
use rand::RngExt as _;

pub(super) use self::evidence::Evidence;
pub(super) use self::sharing::Spending;
use super::script::Operation;
use super::world::World;

impl World {
    pub(super) fn perform(&mut self, operation: Operation) -> Result<()> {
        match operation {
            Operation::Write => self.on_any_graph(Self::change_items),
            Operation::WriteValidTime => self.on_any_graph(Self::set_fee),
            Operation::AddPerson => self.on_any_graph(|world, at| world.add_person(at).map(drop)),
            Operation::AddSecret => self.on_any_graph(|world, at| world.add_note(at).map(drop)),
            Operation::Import => self.on_any_graph(Self::import),
            Operation::Feed => self.on_any_graph(Self::feed),
            Operation::Schema => self.on_any_graph(Self::change_schema),
            Operation::View => self.on_any_graph(Self::change_view),
            Operation::Refactor => self.on_any_graph(Self::refactor),
            Operation::Undo => self.on_any_graph(Self::undo),
            Operation::ReadPast => self.read_any_past(),
            Operation::Fork => self.fork().map(drop),
            Operation::Alias => self.switch_alias(),
            Operation::Release => self.release(),
            Operation::Backup => self.back_up(),
            Operation::RestoreGraph => self.restore_graph(),
            Operation::RestoreAll => self.restore_all(),
            Operation::Drop => self.drop_and_restore(),
            Operation::Compare => self.compare_copies(),
            Operation::Retain => self.retain(),
            Operation::MoveCold => self.move_cold(),
            Operation::Hold => self.hold_or_release(),
            Operation::Erase => self.erase(),
            Operation::Deny => self.deny_any(),
            Operation::Probe => self.probe(),
            Operation::Revoke => {
                let at = self.any_own_graph();
                self.revoke(at, |_| Ok(None))
            }
            Operation::Users => self.change_users(),
            Operation::Tenants => self.share_graph().and_then(|()| self.fork_theirs()),
            Operation::Private => self.ask_privately(),
            Operation::Psi => self.intersect(),
            Operation::Receipt => self.take_receipt(),
            Operation::Replay => self.replay(),
            Operation::Audit => self.audit(),
            Operation::PassDays => self.pass_days(),
            Operation::Kill => self.end_member("KILL"),
            Operation::Restart => self.end_member("TERM"),
            Operation::Pause => self.pause_member(),
            Operation::ChangeLeader => self.change_leader(),
            Operation::Isolate => self.isolate(),
            Operation::CutLink => self.cut_link(),
            Operation::FillDisk => self.fill_disk(),
            Operation::LoseStore => self.lose_store(),
        }
    }

    /// Changes one of the graphs, and compares it with the model.
    fn on_any_graph(&mut self, change: impl FnOnce(&mut Self, usize) -> Result<()>) -> Result<()> {
        let at = self.dice.random_range(0..self.graphs.len());
        change(self, at)?;
        self.observe(at)
    }

    /// Judges everything once more, when the last fault has ended.
    pub(super) fn finish(&mut self) -> Result<()> {
        self.site.note("the end");
        self.settle()?;
        self.follow_erasures()?;
        for at in 0..self.graphs.len() {
            self.observe(at)?;
            for snapshot in self.graphs[at].past.clone() {
                self.read_past(at, &snapshot)?;
            }
            self.probe_graph(at)?;
        }
        self.check_budget()?;
        self.check_all_evidence()?;
        self.check_stores()?;
        self.check()
    }
}
