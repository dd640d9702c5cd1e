//! What a statement does not wait for, and what it does not hold while it waits.

use std::sync::{Arc, Barrier};
use std::thread;
use std::time::Duration;

use retrograph_admission::{Admission, Length, Settings};
use retrograph_engine::{
    AsOf, Collected, Control, Engine, EngineSettings, Parameters, QueryError, RowSink, RunOptions,
    Tickets as _, Views,
};
use retrograph_graph::Graph;
use retrograph_graph::apply::{ApplyObserver, Change};
use retrograph_graph::clock::{Clock as _, MachineClock};
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;

use crate::giver::Giver;

struct Fixture {
    engine: Engine,
    graph: Arc<Graph>,
    admission: Arc<Admission>,
}

impl Fixture {
    fn new() -> Self {
        Self {
            engine: Engine::new(EngineSettings::default()),
            graph: Graph::in_memory().unwrap(),
            admission: Admission::new(&Settings {
                slots: 8,
                wait_max: Duration::from_millis(1),
                ..Settings::default()
            }),
        }
    }

    fn runs_with(&self, text: &str, as_of: Option<AsOf>, sink: &mut dyn RowSink) -> bool {
        let options = RunOptions {
            tickets: Some(Arc::new(Giver(Arc::clone(&self.admission)))),
            as_of,
            ..RunOptions::default()
        };
        self.engine
            .run(&self.graph, text, &Parameters::new(), &options, sink)
            .is_ok()
    }

    fn runs(&self, text: &str) -> bool {
        self.runs_with(text, None, &mut Collected::default())
    }
}

/// Holds a commit while it is applied, from one meeting at the barrier to the next.
struct Held(Barrier);

impl ApplyObserver for Held {
    fn committed(&self, _: Version, _: &[Change<'_>]) {
        self.0.wait();
        self.0.wait();
    }

    fn ingested(&self, _: Version) {}
}

/// Comes to the barrier when its statement has a slot.
struct Begun<'b>(&'b Barrier);

impl RowSink for Begun<'_> {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        self.0.wait();
        Ok(())
    }

    fn row(&mut self, _: &[Value], _: &Views) -> Result<Control, QueryError> {
        Ok(Control::Continue)
    }
}

fn comes_true(condition: impl Fn() -> bool) -> bool {
    (0..6_000).any(|_| {
        thread::sleep(Duration::from_millis(10));
        condition()
    })
}

#[test]
fn a_commit_that_is_applied_holds_up_only_reads_of_later_instants_and_these_hold_no_slot() {
    let fixture = &Fixture::new();
    assert!(fixture.runs("CREATE (:A {n: 1})"));
    let (held, begun) = (Arc::new(Held(Barrier::new(2))), &Barrier::new(3));
    fixture.graph.observe(held.clone());
    thread::scope(|scope| {
        scope.spawn(|| assert!(fixture.runs("MATCH (a:A) SET a.n = 2")));
        held.0.wait();
        // A server asks who the graph is for the bookmark of each answer.
        let read = scope
            .spawn(|| fixture.runs("MATCH (a:A) RETURN a") && fixture.graph.identity().is_some());
        let is_read = comes_true(|| read.is_finished());
        let now = Some(AsOf::Time(MachineClock.now()));
        for (text, as_of) in [
            ("AS OF datetime() MATCH (a) RETURN a", None),
            ("RETURN 1", now),
        ] {
            scope.spawn(move || assert!(fixture.runs_with(text, as_of, &mut Begun(begun))));
        }
        begun.wait();
        let are_slots_free = comes_true(|| fixture.admission.load() == (0, 0));
        held.0.wait();
        assert_eq!([is_read, read.join().unwrap(), are_slots_free], [true; 3]);
    });
}

#[test]
fn only_a_statement_that_was_short_passes_long_ones() {
    let fixture = Fixture::new();
    let (short, long) = ("RETURN 1", "UNWIND range(1, 20000) AS i RETURN i");
    assert!(fixture.runs(long));
    // On a busy machine any one run may take long.
    let has_passed = (0..20).any(|_| {
        assert!(fixture.runs(short));
        let _running = [(); 6].map(|()| {
            let ticket = Giver(Arc::clone(&fixture.admission)).ticket().unwrap();
            ticket.begin(Length::Long, [None, None], None).unwrap();
            ticket
        });
        assert!(!fixture.runs(long) && !fixture.runs("RETURN 2 AS unknown"));
        fixture.runs(short)
    });
    assert!(has_passed);
}
