//! Databases as members of a cluster: every graph is on all of them, whoever leads and whoever comes and goes.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, Weak};
use std::thread;
use std::time::Duration;

use retrograph_engine::{Collected, Output, Parameters, QueryError, RunOptions};
use retrograph_graph::CommitInfo;
use retrograph_graph::value::Value;
use retrograph_raft::{
    Answering, GroupId, GroupOptions, MemberId, Peer, Request, Transport, TransportError,
};
use retrograph_server::{
    Caches, CopyOrder, DataDirError, Database, DatabaseError, Leader, Member, MemberIdentity,
    OpenOptions, OtherMembers, Use,
};
use retrograph_testing::wait::eventually;
use tempfile::TempDir;
use tokio::runtime::Runtime;

/// The way between databases of one process.
#[derive(Clone, Default)]
struct Wires(Arc<Mutex<Ends>>);

#[derive(Default)]
struct Ends {
    databases: BTreeMap<MemberId, Weak<Database>>,
    cut: HashSet<MemberId>,
    /// Two members that do not reach each other.
    apart: Option<[MemberId; 2]>,
    /// Who gets no requests about the groups behind one.
    late: Option<(MemberId, GroupId)>,
}

struct Wire {
    wires: Wires,
    from: MemberId,
}

impl Transport for Wire {
    fn call(&self, to: Peer, group: GroupId, request: Request) -> Answering {
        let (wires, from) = (self.wires.clone(), self.from);
        let find = move || {
            let ends = wires.0.lock().unwrap();
            let is_late = |(member, last)| member == to.member && group > last;
            let is_cut = ends.cut.contains(&from)
                || ends.cut.contains(&to.member)
                || ends
                    .apart
                    .is_some_and(|pair| pair.contains(&from) && pair.contains(&to.member))
                || ends.late.is_some_and(is_late);
            let database = ends.databases.get(&to.member).and_then(Weak::upgrade);
            database
                .filter(|_| !is_cut)
                .ok_or_else(|| TransportError::Unreachable {
                    member: to.member,
                    reason: "it is cut off".to_owned(),
                })
        };
        Box::pin(async move {
            let answer = find()?.answer(group, request).await;
            // Its answer has to get through too.
            find().map(|_| answer)
        })
    }
}

struct Cluster {
    running: BTreeMap<MemberId, Arc<Database>>,
    directories: BTreeMap<MemberId, PathBuf>,
    wires: Wires,
    place: TempDir,
    runtime: Runtime,
}

fn caches() -> Caches {
    Caches::for_memory(256 << 20)
}

impl Cluster {
    /// One member, of a database that had a graph before.
    fn new() -> Self {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path().join("first");
        let database = Database::open(&directory, OpenOptions::creating()).unwrap();
        drop(database.create_graph("old").unwrap());
        run(
            &database,
            "old",
            "UNWIND range(1, 1000) AS i CREATE (:Old {i: i})",
        )
        .unwrap();
        drop(database);
        let options = OpenOptions::creating();
        let first = Database::found_cluster(&directory, options, "first:1").unwrap();
        let mut cluster = Self {
            running: BTreeMap::new(),
            directories: [(first.id, directory)].into(),
            wires: Wires::default(),
            place,
            runtime: tokio::runtime::Builder::new_multi_thread()
                .worker_threads(2)
                .enable_time()
                .build()
                .unwrap(),
        };
        cluster.start(first.id);
        assert!(cluster.running[&first.id].sets_up());
        cluster
    }

    fn start(&mut self, id: MemberId) {
        let options = OpenOptions {
            create: false,
            caches: caches(),
        };
        let wire = Wire {
            wires: self.wires.clone(),
            from: id,
        };
        let member = Member {
            id,
            transport: Arc::new(wire),
            runtime: self.runtime.handle().clone(),
            options: GroupOptions::default(),
        };
        let directory = &self.directories[&id];
        let database = eventually("its files are closed", || {
            match Database::open_member(directory, &options, member.clone()) {
                Err(DatabaseError::DataDir(DataDirError::InUse { .. })) => None,
                opened => Some(opened.unwrap()),
            }
        });
        let wires = self.wires.clone();
        database.hear_of_leaving_by(move |group| {
            let others: Vec<_> = {
                let ends = wires.0.lock().unwrap();
                ends.databases.values().filter_map(Weak::upgrade).collect()
            };
            others.iter().any(|other| other.goes_on_without(group, id))
        });
        let mut ends = self.wires.0.lock().unwrap();
        ends.databases.insert(id, Arc::downgrade(&database));
        ends.cut.remove(&id);
        self.running.insert(id, database);
    }

    /// Stops a member without a word to the others.
    fn stop(&mut self, id: MemberId) {
        self.wires.0.lock().unwrap().cut.insert(id);
        drop(self.running.remove(&id).expect("it runs"));
    }

    fn join(&mut self) -> MemberId {
        let address = format!("m{}:1", self.directories.len());
        let id = self.leader().1.add_member(&address).unwrap();
        let directory = self.place.path().join(id.to_string());
        MemberIdentity { id, address }.write(&directory).unwrap();
        self.directories.insert(id, directory);
        self.start(id);
        id
    }

    /// Three members that all vote.
    fn of_three() -> Self {
        let mut cluster = Self::new();
        for _ in 0..2 {
            cluster.join();
        }
        let all: Vec<_> = cluster.running.keys().copied().collect();
        cluster.until_voters(&all);
        cluster
    }

    /// Waits until all members know that these are the voters.
    fn until_voters(&self, expected: &[MemberId]) {
        eventually("they all vote", || {
            let knows = |database: &Arc<Database>| {
                let graphs = ["system", "old"].map(|graph| database.voters_of(graph));
                graphs
                    .iter()
                    .all(|voters| voters.as_deref() == Some(expected))
            };
            self.running.values().all(knows).then_some(())
        });
    }

    fn leader(&self) -> (MemberId, &Arc<Database>) {
        eventually("a member leads all graphs", || {
            let mut running = self.running.iter();
            let found = running.find(|(_, database)| {
                let graphs = database.graphs().unwrap().into_iter();
                let mut graphs = graphs.map(|info| database.graph(&info.name).unwrap());
                database.leads() && graphs.all(|graph| database.leader(&graph) == Leader::Here)
            });
            found.map(|(id, database)| (*id, database))
        })
    }

    /// Runs a statement where it can write, until it is acknowledged.
    fn write(&self, graph: &str, text: &str) {
        eventually("a write is acknowledged", || {
            run(self.leader().1, graph, text).ok()
        });
    }

    /// Checks what a query gives on every member, after each has caught up.
    fn check(&self, graph: &str, text: &str, expected: i64) {
        for (id, database) in &self.running {
            let found = eventually("it catches up", || {
                let found = database.graph(graph).ok()?;
                database.catch_up(&found).ok()?;
                run(database, graph, text).ok()
            });
            assert_eq!(
                found,
                Some(Output::Value(Value::Int(expected))),
                "member {id}"
            );
        }
    }
}

fn run(database: &Database, graph: &str, text: &str) -> Result<Option<Output>, QueryError> {
    let graph = database.graph(graph).expect("there is one");
    let mut found = Collected::default();
    let options = RunOptions::default();
    let engine = database.engine();
    engine.run(&graph, text, &Parameters::new(), &options, &mut found)?;
    let first = found.rows.into_iter().next();
    Ok(first.and_then(|row| row.into_iter().next()))
}

#[test]
fn what_is_acknowledged_survives_every_member() {
    let mut cluster = Cluster::of_three();
    cluster.check("old", "MATCH (n:Old) RETURN count(n)", 1_000);
    drop(cluster.leader().1.create_graph("new").unwrap());
    let mut written = 0;
    for _ in 0..3 {
        for _ in 0..20 {
            cluster.write("new", "CREATE (:New)");
            written += 1;
        }
        cluster.check("new", "MATCH (n:New) RETURN count(n)", written);
        let (leader, _) = cluster.leader();
        cluster.stop(leader);
        cluster.write("new", "CREATE (:New)");
        written += 1;
        cluster.start(leader);
        cluster.check("new", "MATCH (n:New) RETURN count(n)", written);
    }
    cluster.check("old", "MATCH (n:Old) RETURN count(n)", 1_000);
}

#[test]
fn graphs_come_and_go_on_all_members() {
    let mut cluster = Cluster::of_three();
    let (leader, _) = cluster.leader();
    let down = *cluster.running.keys().find(|id| **id != leader).unwrap();
    cluster.stop(down);
    let database = cluster.leader().1;
    drop(database.create_graph("kept").unwrap());
    drop(database.create_graph("dropped").unwrap());
    cluster.write("kept", "CREATE (:N)");
    let database = cluster.leader().1;
    database.rename_graph("kept", "renamed").unwrap();
    database.drop_graph("dropped").unwrap();
    cluster.start(down);
    cluster.check("renamed", "MATCH (n:N) RETURN count(n)", 1);
    for database in cluster.running.values() {
        let system = database.graph("system").unwrap();
        eventually("it catches up", || database.catch_up(&system).ok());
        let names: Vec<_> = database
            .graphs()
            .unwrap()
            .into_iter()
            .map(|graph| graph.name)
            .collect();
        assert_eq!(names, ["old".into(), "renamed".into()] as [Arc<str>; 2]);
    }
}

#[test]
fn a_fork_is_on_all_members() {
    let mut cluster = Cluster::of_three();
    cluster.write("old", "MATCH (n:Old) WHERE n.i <= 500 DELETE n");
    let (leader, database) = cluster.leader();
    let graph = database.graph("old").unwrap();
    let before = Value::Int(i64::try_from(graph.latest().0).unwrap() - 1);
    drop(graph);
    for (name, moment) in [("now", None), ("then", Some(&before))] {
        let by = CommitInfo::default();
        drop(database.fork_graph_by("old", name, moment, by).unwrap());
    }
    let taken = database.fork_graph_by("old", "now", None, CommitInfo::default());
    assert!(matches!(taken, Err(DatabaseError::GraphExists { .. })));
    // What was acknowledged outlives who made it.
    cluster.stop(leader);
    cluster.write("now", "CREATE (:Old)");
    cluster.check("now", "MATCH (n:Old) RETURN count(n)", 501);
    cluster.check("then", "MATCH (n:Old) RETURN count(n)", 1_000);
    let compared = "CALL graph.compare('old', 'then') YIELD change RETURN count(*)";
    cluster.check("system", compared, 500);
    cluster.write("system", "CALL graph.drop('then')");
    cluster.start(leader);
    cluster.check("now", "MATCH (n:Old) RETURN count(n)", 501);
    cluster.check("old", "MATCH (n:Old) RETURN count(n)", 500);
    // Three are left: `system`, `old` and `now`.
    let groups = cluster.directories[&leader].join("groups");
    eventually("its files are gone, too", || {
        let there = std::fs::read_dir(&groups).unwrap();
        let there = there.map(|entry| entry.unwrap().path());
        // Beside each is a folder for images.
        let there = there.filter(|path| path.extension().is_none());
        (there.count() == 3).then_some(())
    });
}

/// What happens to a member between the order to copy a graph and the listing of the fork.
#[derive(Clone, Copy, Debug)]
enum Mishap {
    Restart,
    KillWhileCopying,
    OtherEntries,
}

#[test]
fn a_member_gets_a_fork_whatever_became_of_its_own_copy() {
    let cluster = Cluster::of_three();
    let (leader, database) = cluster.leader();
    let database = Arc::clone(database);
    let follower = *cluster.running.keys().find(|id| **id != leader).unwrap();
    let groups = cluster.directories[&follower].join("groups");
    let cluster = Arc::new(Mutex::new(cluster));
    let mishap = Arc::new(Mutex::new(None));
    let (shared, next) = (Arc::downgrade(&cluster), Arc::clone(&mishap));
    database.tell_others_by(move |order| {
        let (Some(mishap), Some(cluster)) = (next.lock().unwrap().take(), shared.upgrade()) else {
            return;
        };
        let mut order = order.clone();
        let CopyOrder::Make { to, last, .. } = &mut order else {
            panic!("the first order makes the copy");
        };
        let store = groups.join(to.to_string());
        let mut cluster = cluster.lock().unwrap();
        if matches!(mishap, Mishap::OtherEntries) {
            last.1 += 1;
            cluster.running[&follower].follow_order(&order).unwrap_err();
            return;
        }
        eventually("it has the entries", || {
            cluster.running[&follower].follow_order(&order).ok()
        });
        cluster.stop(follower);
        if matches!(mishap, Mishap::KillWhileCopying) {
            std::fs::write(store.with_extension("left"), "").unwrap();
            std::fs::write(store.join("CURRENT"), "").unwrap();
        }
        cluster.start(follower);
        eventually("it removes the copy", || (!store.exists()).then_some(()));
    });
    for it in [
        Mishap::Restart,
        Mishap::KillWhileCopying,
        Mishap::OtherEntries,
    ] {
        let name = format!("{it:?}").to_lowercase();
        *mishap.lock().unwrap() = Some(it);
        let made = database.fork_graph_by("old", &name, None, CommitInfo::default());
        drop(made.unwrap());
        let cluster = cluster.lock().unwrap();
        cluster.check(&name, "MATCH (n:Old) RETURN count(n)", 1_000);
    }
}

#[test]
fn a_fork_is_acknowledged_once_all_members_vote_that_are_up() {
    let mut cluster = Cluster::of_three();
    let (leader, database) = cluster.leader();
    let database = Arc::clone(database);
    let late = *cluster.running.keys().find(|id| **id != leader).unwrap();
    let voters = |name| database.voters_of(name).map(|voters| voters.len());
    let fork = |name| {
        let made = database.fork_graph_by("old", name, None, CommitInfo::default());
        made.map(|_| voters(name)).unwrap()
    };
    let wires = cluster.wires.clone();
    wires.0.lock().unwrap().late = Some((late, database.group_named("old").unwrap()));
    thread::scope(|scope| {
        scope.spawn(|| {
            eventually("two vote", || voters("slow").filter(|count| *count >= 2));
            wires.0.lock().unwrap().late = None;
        });
        assert_eq!(fork("slow"), Some(3));
    });
    cluster.stop(late);
    assert_eq!(fork("without"), Some(2));
}

#[test]
fn a_graph_moves_away_from_a_member_and_back() {
    let mut cluster = Cluster::of_three();
    let (leader, database) = cluster.leader();
    let all: BTreeSet<_> = cluster.running.keys().copied().collect();
    let holders: BTreeSet<_> = all.iter().copied().filter(|id| *id != leader).collect();
    let nobody = BTreeSet::from([MemberId(99)]);
    let refused = database.move_graph_by("old", &nobody, CommitInfo::default());
    assert!(matches!(refused, Err(DatabaseError::NoSuchMember { .. })));
    let moved = database.move_graph_by("old", &holders, CommitInfo::default());
    moved.unwrap();

    let is_moved = |cluster: &Cluster| {
        let has_left = matches!(
            cluster.running[&leader].graph("old"),
            Err(DatabaseError::Elsewhere { .. })
        );
        let expected: Vec<_> = holders.iter().copied().collect();
        let vote = |id: &MemberId| cluster.running[id].voters_of("old").as_ref() == Some(&expected);
        (has_left && holders.iter().all(vote)).then_some(())
    };
    eventually("the others hold it alone", || is_moved(&cluster));
    let write = |cluster: &Cluster| {
        eventually("who leads the graph writes", || {
            let mut running = holders.iter().map(|id| &cluster.running[id]);
            running.find_map(|database| run(database, "old", "CREATE (:Old)").ok())
        });
    };
    write(&cluster);
    let folder = cluster.directories[&leader].join("groups");
    let group = cluster.running[&leader].group_named("old").unwrap();
    assert!(
        !folder.join(group.to_string()).exists(),
        "its files are removed"
    );

    // It is remembered.
    for id in &all {
        cluster.stop(*id);
        cluster.start(*id);
    }
    eventually("it is so after a restart", || is_moved(&cluster));
    write(&cluster);

    // Back, with a member that has had the graph before, and knows its vote of then.
    eventually("it is moved back", || {
        let mut running = cluster.running.values();
        let database = running.find(|database| database.leads())?;
        let moved = database.move_graph_by("old", &BTreeSet::new(), CommitInfo::default());
        moved.ok()
    });
    let all: Vec<_> = all.into_iter().collect();
    cluster.until_voters(&all);
    cluster.write("old", "CREATE (:Old)");
    cluster.check("old", "MATCH (n:Old) RETURN count(n)", 1_003);
}

#[test]
fn a_member_that_stops_while_it_lets_a_graph_go_is_done_with_it_later() {
    let mut cluster = Cluster::of_three();
    let (leader, database) = cluster.leader();
    let leaver = *cluster.running.keys().find(|id| **id != leader).unwrap();
    let holders = cluster.running.keys().copied();
    let holders: BTreeSet<_> = holders.filter(|id| *id != leaver).collect();
    let group = database.group_named("old").unwrap();
    database
        .move_graph_by("old", &holders, CommitInfo::default())
        .unwrap();
    cluster.stop(leaver);
    // As if it had begun to remove its copy.
    let note = cluster.directories[&leaver]
        .join("groups")
        .join(format!("{group}.left"));
    eventually("the others go on without it", || {
        let voters = cluster.running[&leader].voters_of("old")?;
        (voters.len() == 2).then_some(())
    });
    std::fs::write(&note, "").unwrap();
    cluster.start(leaver);
    eventually("it has no copy", || {
        let found = cluster.running[&leaver].graph("old");
        (matches!(found, Err(DatabaseError::Elsewhere { .. })) && !note.exists()).then_some(())
    });
    cluster.write("old", "CREATE (:Old)");
}

/// The state of `system` that it finds at its start may be from before the move.
#[test]
fn a_member_that_has_removed_its_copy_and_forgotten_why_keeps_none() {
    let mut cluster = Cluster::of_three();
    let (leader, database) = cluster.leader();
    let leaver = *cluster.running.keys().find(|id| **id != leader).unwrap();
    let holders = cluster.running.keys().copied();
    let holders: BTreeSet<_> = holders.filter(|id| *id != leaver).collect();
    let group = database.group_named("old").unwrap();
    cluster.stop(leaver);
    let moved = cluster.running[&leader].move_graph_by("old", &holders, CommitInfo::default());
    moved.unwrap();
    eventually("the others go on without it", || {
        let leader = &cluster.running[&leader];
        leader.goes_on_without(group, leaver).then_some(())
    });
    let groups = cluster.directories[&leaver].join("groups");
    std::fs::write(groups.join(format!("{group}.left")), "").unwrap();
    cluster.start(leaver);
    eventually("it has no copy", || {
        let found = cluster.running[&leaver].graph("old");
        matches!(found, Err(DatabaseError::Elsewhere { .. })).then_some(())
    });
}

#[test]
fn all_members_give_up_the_same_history() {
    let cluster = Cluster::of_three();
    cluster.write("old", "MATCH (n:Old) WHERE n.i <= 500 DELETE n");
    let (_, leader) = cluster.leader();
    let horizon = leader.graph("old").unwrap().latest();
    leader.graph("old").unwrap().retain_from(horizon).unwrap();
    for database in cluster.running.values() {
        eventually("it has heard of the horizon", || {
            (database.graph("old").unwrap().horizon() == horizon).then_some(())
        });
        let read = |version: u64| {
            let text = format!("AS OF VERSION {version} MATCH (n) RETURN count(n)");
            run(database, "old", &text)
        };
        assert!(read(horizon.0).is_ok());
        let refused = read(horizon.0 - 1).unwrap_err().to_string();
        assert!(refused.contains("before the history"), "{refused}");
    }
    cluster.check("old", "MATCH (n:Old) RETURN count(n)", 500);
}

#[test]
fn a_member_that_is_gone_for_good_is_replaced() {
    let mut cluster = Cluster::of_three();
    let (gone, _) = cluster.leader();
    cluster.stop(gone);
    let (_, database) = cluster.leader();
    database.remove_member(gone, CommitInfo::default()).unwrap();
    let left: Vec<_> = cluster.running.keys().copied().collect();
    // Whoever is told that it is removed may stop it.
    assert_eq!(database.voters_of("old"), Some(left.clone()));
    cluster.until_voters(&left);
    let new = cluster.join();
    assert!(new > gone && !left.contains(&new));
    let all: Vec<_> = cluster.running.keys().copied().collect();
    cluster.until_voters(&all);
    cluster.write("old", "CREATE (:Old)");
    cluster.check("old", "MATCH (n:Old) RETURN count(n)", 1_001);
}

#[test]
fn graphs_that_sleep_have_another_leader_when_theirs_is_gone() {
    let mut cluster = Cluster::of_three();
    for graph in ["a", "b", "c"] {
        drop(cluster.leader().1.create_graph(graph).unwrap());
        cluster.write(graph, "CREATE (:N)");
    }
    // They do after two seconds; if they do not yet, this is no less true.
    thread::sleep(Duration::from_secs(4));
    let (leader, _) = cluster.leader();
    cluster.stop(leader);
    for graph in ["a", "b", "c"] {
        cluster.write(graph, "CREATE (:N)");
        cluster.check(graph, "MATCH (n:N) RETURN count(n)", 2);
    }
    cluster.start(leader);
    cluster.check("a", "MATCH (n:N) RETURN count(n)", 2);
}

#[test]
fn the_backup_of_a_member_is_the_first_of_a_new_cluster() {
    let cluster = Cluster::of_three();
    cluster.write("old", "CREATE (:Old)");
    cluster.check("old", "MATCH (n:Old) RETURN count(n)", 1_001);
    let (leader, _) = cluster.leader();
    let mut running = cluster.running.iter();
    let (_, follower) = running.find(|(id, _)| **id != leader).unwrap();
    let target = cluster.place.path().join("backup");
    follower.back_up(&target).unwrap();

    let first = Database::found_cluster(&target, OpenOptions::default(), "new:1").unwrap();
    assert!(cluster.running.keys().all(|old| *old < first.id));
    let mut restored = Cluster {
        running: BTreeMap::new(),
        directories: [(first.id, target)].into(),
        wires: Wires::default(),
        place: tempfile::tempdir().unwrap(),
        runtime: Runtime::new().unwrap(),
    };
    restored.start(first.id);
    assert!(restored.running[&first.id].sets_up());
    let second = restored.join();
    restored.until_voters(&[first.id, second]);
    restored.write("old", "CREATE (:Old)");
    restored.check("old", "MATCH (n:Old) RETURN count(n)", 1_002);
    cluster.check("old", "MATCH (n:Old) RETURN count(n)", 1_001);
}

#[test]
fn the_directory_of_a_member_is_opened_as_nothing_else() {
    let mut cluster = Cluster::new();
    let (id, directory) = cluster.directories.pop_first().unwrap();
    cluster.wires.0.lock().unwrap().cut.insert(id);
    drop(cluster.running.remove(&id));
    let refused = eventually("it is closed", || {
        Database::open(&directory, OpenOptions::default()).err()
    });
    assert!(
        refused.to_string().contains("member of a cluster"),
        "{refused}"
    );
    assert!(Database::found_cluster(&directory, OpenOptions::default(), "again:1").is_err());
}

#[test]
fn a_member_that_loses_the_leader_of_the_cluster_authorizes_nothing_and_gives_up_its_graphs() {
    let cluster = Cluster::of_three();
    let (first, leader) = cluster.leader();
    let others = Vec::from_iter(cluster.running.iter().filter(|(id, _)| **id != first));
    let [(&cut_off, database), (&third, _)] = others[..] else {
        panic!("there are three")
    };
    let (group, graph) = (
        database.group_named("old").unwrap(),
        database.graph("old").unwrap(),
    );
    leader.note_others(OtherMembers {
        delegated: [(group, cut_off)].into(),
        ..OtherMembers::default()
    });
    database.note_others(OtherMembers {
        in_touch: [first, third].into(),
        all_await_leases: true,
        ..OtherMembers::default()
    });
    let hand_over = |_| {
        leader
            .hand_over(group, cut_off)
            .map_err(|error| error.to_string())
    };
    eventually("the graph is delegated", || {
        database.confirm_rules(Use::Write).ok()?;
        database.accept_delegation(group, hand_over).ok()
    });

    cluster.wires.0.lock().unwrap().apart = Some([first, cut_off]);
    leader.note_others(OtherMembers::default());
    eventually("its lease ends", || {
        (!database.are_rules_current(Use::Read)).then_some(())
    });
    database.trust_stale_users(true);
    assert!(
        database.confirm_rules(Use::Read).is_ok() && database.confirm_rules(Use::Write).is_err()
    );
    eventually("it gives the graph up", || {
        (!graph.is_leading()).then_some(())
    });
    eventually("the others take writes", || {
        run(leader, "old", "CREATE (:New)").ok()
    });

    cluster.wires.0.lock().unwrap().apart = None;
    eventually("it has the rules again", || {
        database.confirm_rules(Use::Write).ok()
    });
}
