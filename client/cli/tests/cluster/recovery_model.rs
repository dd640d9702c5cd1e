//! Writes, bulk loads, backups, prunes, kills and restores in a random order, compared with a model.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use super::backups::Bucket;
use super::*;

const STATE: &str = "MATCH (n:N) RETURN count(n) AS n, sum(n.x) AS x";

struct World {
    bucket: Bucket,
    server: Member,
    dice: ChaCha8Rng,
    /// Instants, each with the number of nodes and their sum. The last one is the present.
    model: Vec<(String, u64, u64)>,
    /// Everything can be restored from this entry of the model on.
    restorable: usize,
}

impl World {
    fn below(&mut self, bound: usize) -> usize {
        self.dice.next_u32() as usize % bound
    }

    fn run(&self, arguments: &[&str]) -> Outcome {
        self.server.retrograph.run(arguments)
    }

    fn note(&mut self, nodes: u64, sum: u64) {
        let now = self
            .run(&[
                "query",
                "neo4j",
                "RETURN toString(datetime()) AS now",
                "--output",
                "csv",
            ])
            .success();
        let (_, before, total) = self.model.last().cloned().unwrap_or_default();
        self.model.push((
            now.lines().nth(1).unwrap().to_owned(),
            before + nodes,
            total + sum,
        ));
    }

    fn check(&self, at: &Retrograph, graph: &str, entry: usize) {
        let (time, nodes, sum) = &self.model[entry];
        assert_eq!(
            at.run(&["query", graph, STATE, "--output", "csv"])
                .success(),
            format!("n,x\n{nodes},{sum}\n"),
            "as of {time}"
        );
    }

    fn load(&mut self, step: usize) {
        let count = 1 + self.below(3_000) as u64;
        let rows: String = (1..=count).map(|x| format!("{step}-{x},{x},N\n")).collect();
        let file = self.bucket.files.file(
            &format!("{step}.csv"),
            &format!("id:ID,x:int,:LABEL\n{rows}"),
        );
        self.run(&[
            "import",
            "csv",
            "--graph",
            "neo4j",
            "--nodes",
            &file,
            "--job",
            &format!("job-{step}"),
        ])
        .success();
        self.note(count, count * (count + 1) / 2);
    }

    /// Kills the server, possibly in the middle of a job.
    fn kill(&mut self, step: usize) {
        let (url, into) = (self.bucket.url.clone(), format!("interrupted-{step}"));
        let jobs = [
            vec!["backup", "create", &url],
            vec!["restore", &url, "neo4j", "--into", &into],
            vec!["graph", "list"],
        ];
        let job = self.below(jobs.len());
        let mut command = self.server.retrograph.command(&jobs[job]);
        let mut job = command
            .args(["--server", &self.server.running().grpc])
            .spawn()
            .unwrap();
        thread::sleep(Duration::from_millis(self.below(400) as u64));
        self.server.kill();
        let _ = job.kill();
        job.wait().unwrap();
        self.server.start();
        if self.run(&["graph", "list"]).success().contains(&into) {
            self.check(&self.server.retrograph, &into, self.model.len() - 1);
            self.run(&["query", "system", &format!("DROP DATABASE `{into}`")])
                .success();
        }
    }

    fn restore_graph(&mut self) {
        let entry = self.below(self.model.len());
        let restore = [
            "restore",
            &self.bucket.url,
            "neo4j",
            "--into",
            "restored",
            "--as-of",
            &self.model[entry].0,
        ];
        self.run(&restore).success();
        self.check(&self.server.retrograph, "restored", entry);
        self.run(&["query", "system", "DROP DATABASE restored"])
            .success();
    }

    fn restore_everything(&mut self) {
        let entry = self.restorable + self.below(self.model.len() - self.restorable);
        let target = Retrograph::empty();
        // The archive may be an interval behind.
        eventually("it is archived", || {
            let restored =
                self.bucket
                    .run(&target, &["restore"], &["--as-of", &self.model[entry].0]);
            assert!(
                restored.code == 0 || restored.err.contains("only up to"),
                "{restored:?}"
            );
            (restored.code == 0).then_some(())
        });
        self.check(&target, "neo4j", entry);
    }

    fn step(&mut self, step: usize) {
        match self.below(12) {
            0..=2 => {
                self.run(&["query", "neo4j", &format!("CREATE (:N {{x: {step}}})")])
                    .success();
                self.note(1, step as u64);
            }
            3 | 4 => self.load(step),
            5 => {
                self.run(&["backup", "create", &self.bucket.url]).success();
                self.note(0, 0);
                if self.below(2) == 0 {
                    self.bucket
                        .run(
                            &self.bucket.files,
                            &["backup", "prune"],
                            &["--keep", "0s", "--grace", "0s"],
                        )
                        .success();
                    self.restorable = self.model.len() - 1;
                }
            }
            6 | 7 => self.kill(step),
            8 | 9 => self.restore_graph(),
            _ => self.restore_everything(),
        }
    }
}

fn explore(seed: u64, steps: usize) {
    let bucket = Bucket::new(None, "archive_interval = '100ms'");
    let mut server = bucket.member();
    server.flags.push("--no-auth".to_owned());
    server.start();
    bucket.await_backup_of("neo4j");
    let mut world = World {
        bucket,
        server,
        dice: ChaCha8Rng::seed_from_u64(seed),
        model: Vec::new(),
        restorable: 0,
    };
    world.note(0, 0);
    (1..=steps).for_each(|step| world.step(step));
    world.server.stop();
    let target = Retrograph::empty();
    world
        .bucket
        .run(&target, &["backup", "verify"], &["--deep"])
        .success();
    world.bucket.run(&target, &["restore"], &[]).success();
    world.check(&target, "neo4j", world.model.len() - 1);
}

#[test]
fn every_restore_agrees_with_the_model() {
    explore(1, 40);
}

#[test]
#[ignore = "slow"]
fn every_restore_agrees_with_the_model_for_many_seeds() {
    (2..12).for_each(|seed| explore(seed, 80));
}
