//! One question in several spellings: they have one answer, and ought to cost about the same.
//!
//! Each spelling is timed beside the quickest of its question in the same run, so that the ratios hold from machine
//! to machine.

use std::sync::Arc;

use anyhow::Context as _;
use retrograph_engine::{Engine, Parameters, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::value::Value;

use crate::draw::Draw;
use crate::limit::Answer;
use crate::measure::{Cap, Times};

/// A question.
pub struct Question {
    /// Its name.
    pub name: &'static str,
    /// The ways to ask it.
    pub texts: &'static [&'static str],
}

/// All questions. Every person has the label, and only people have relationships.
pub const QUESTIONS: &[Question] = &[
    Question {
        name: "edge scan",
        texts: &[
            "MATCH ()-[k:KNOWS]->() WHERE k.since > $since RETURN count(*) AS n",
            "MATCH (:Person)-[k:KNOWS]->(:Person) WHERE k.since > $since RETURN count(k) AS n",
            "MATCH (:Person)<-[k:KNOWS]-(:Person) WHERE k.since > $since RETURN count(k) AS n",
            "MATCH (a:Person)-[k:KNOWS WHERE k.since > $since]->(b) RETURN count(k) AS n",
            "MATCH (a)-[k:KNOWS]->(b) WHERE a:Person AND b:Person AND $since < k.since RETURN count(*) AS n",
            "MATCH (a:Person)-[k:KNOWS]->(b:Person) WITH k WHERE k.since > $since RETURN count(k) AS n",
        ],
    },
    Question {
        name: "same city",
        texts: &[
            "MATCH (a)-[:KNOWS]->(b) WHERE a.city = b.city RETURN count(*) AS n",
            "MATCH (a:Person)-[:KNOWS]->(b:Person) WHERE a.city = b.city RETURN count(*) AS n",
            "MATCH (b:Person)<-[:KNOWS]-(a:Person) WHERE b.city = a.city RETURN count(*) AS n",
            "MATCH (a:Person)-[:KNOWS]->(b:Person {city: a.city}) RETURN count(*) AS n",
            "MATCH (a:Person)-[:KNOWS]->(b) WITH a.city AS one, b.city AS other WHERE one = other RETURN count(*) AS n",
        ],
    },
    Question {
        name: "top degree",
        texts: &[
            "MATCH (p:Person)-[:KNOWS]->() WITH p, count(*) AS degree \
             RETURN p.id AS id, degree ORDER BY degree DESC, id LIMIT 10",
            "MATCH (q)<-[k:KNOWS]-(p:Person) WITH p, count(k) AS degree \
             RETURN p.id AS id, degree ORDER BY degree DESC, id LIMIT 10",
            "MATCH (p:Person) OPTIONAL MATCH (p)-[:KNOWS]->(q) WITH p, count(q) AS degree \
             RETURN p.id AS id, degree ORDER BY degree DESC, id LIMIT 10",
            "MATCH (p:Person) WITH p, COUNT { (p)-[:KNOWS]->() } AS degree \
             RETURN p.id AS id, degree ORDER BY degree DESC, id LIMIT 10",
            "MATCH (q:Person)<-[:KNOWS]-(p:Person) WITH p, count(q) AS degree \
             RETURN p.id AS id, degree ORDER BY degree DESC, id LIMIT 10",
            "MATCH (p)-[:KNOWS]->(q) WITH p, count(q) AS degree \
             RETURN p.id AS id, degree ORDER BY degree DESC, id LIMIT 10",
            "MATCH (p:Person) WITH p, size([(p)-[:KNOWS]->(q:Person) | q]) AS degree \
             RETURN p.id AS id, degree ORDER BY degree DESC, id LIMIT 10",
            "MATCH (p:Person) CALL (p) { MATCH (p)-[:KNOWS]->(q:Person) RETURN count(q) AS degree } \
             RETURN p.id AS id, degree ORDER BY degree DESC, id LIMIT 10",
            "MATCH (p:Person)-[:KNOWS]->(q:Person) \
             RETURN p.id AS id, count(q) AS degree ORDER BY degree DESC, id LIMIT 10",
        ],
    },
    Question {
        name: "who knows somebody",
        texts: &[
            "MATCH (p:Person) WHERE (p)-[:KNOWS]->() RETURN count(*) AS n",
            "MATCH (p:Person) WHERE EXISTS { (p)-[:KNOWS]->(:Person) } RETURN count(*) AS n",
            "MATCH (p:Person)-[:KNOWS]->(:Person) RETURN count(DISTINCT p) AS n",
            "MATCH (:Person)<-[:KNOWS]-(p:Person) WITH DISTINCT p RETURN count(*) AS n",
        ],
    },
    Question {
        name: "who knows nobody",
        texts: &[
            "MATCH (p:Person) WHERE NOT (p)-[:KNOWS]->() RETURN count(*) AS n",
            "MATCH (p:Person) OPTIONAL MATCH (p)-[:KNOWS]->(q) WITH p, q WHERE q IS NULL RETURN count(*) AS n",
        ],
    },
    Question {
        name: "age of acquaintances",
        texts: &[
            "MATCH (p:Person)-[:KNOWS]->(q) RETURN sum(q.age) AS n",
            "MATCH (p:Person) OPTIONAL MATCH (p)-[:KNOWS]->(q) RETURN sum(q.age) AS n",
        ],
    },
    Question {
        name: "sum of relationships",
        texts: &[
            "MATCH ()-[k:KNOWS]->() RETURN sum(k.since) AS n",
            "MATCH (:Person)-[k:KNOWS]->() RETURN sum(k.since) AS n",
            "MATCH (:Person)<-[k:KNOWS]-(:Person) RETURN sum(k.since) AS n",
        ],
    },
    Question {
        name: "sum by person",
        texts: &[
            "MATCH (:Person)-[k:KNOWS]->(q:Person) WITH q, sum(k.since) AS n RETURN max(n) AS n",
            "MATCH (:Person)-[k:KNOWS]->(q:Person) WITH q.id AS id, sum(k.since) AS n RETURN max(n) AS n",
            "MATCH (:Person)-[k:KNOWS]->(q:Person) WITH q.id AS id, q.name AS name, sum(k.since) AS n RETURN max(n) AS n",
        ],
    },
    Question {
        name: "who knows twice",
        texts: &[
            "MATCH (a)-[k:KNOWS]->(b), (a)-[l:KNOWS]->(b) WHERE id(k) < id(l) WITH DISTINCT a, b RETURN count(*) AS n",
            "MATCH (a)-[k:KNOWS]->(b) WITH a, b, count(k) AS times WHERE times > 1 RETURN count(*) AS n",
            "MATCH (a:Person)-[k:KNOWS]->(b:Person) WITH a, b, collect(k) AS all WHERE size(all) > 1 RETURN count(*) AS n",
        ],
    },
    Question {
        name: "common acquaintances",
        texts: &[
            "MATCH (b:Person) WITH COUNT { (b)<-[:KNOWS]-() } AS known RETURN sum(known * (known - 1)) AS n",
            "MATCH (:Person)-[:KNOWS]->()<-[:KNOWS]-(:Person) RETURN count(*) AS n",
        ],
    },
    Question {
        name: "types",
        texts: &[
            "MATCH ()-[k:KNOWS]->() RETURN count(k) AS n",
            "MATCH ()-[k]->() WITH type(k) AS type, count(*) AS n RETURN n",
        ],
    },
    Question {
        name: "two ages",
        texts: &[
            "MATCH (p:Person) WHERE p.age IN [40, 41] RETURN count(*) AS n",
            "MATCH (p:Person) WHERE p.age = 40 OR p.age = 41 RETURN count(*) AS n",
            "MATCH (p) WHERE p:Person AND p.age >= 40 AND p.age <= 41 RETURN count(*) AS n",
            "UNWIND [40, 41] AS age MATCH (p:Person {age: age}) RETURN count(*) AS n",
        ],
    },
    Question {
        name: "1-hop",
        texts: &[
            "MATCH (:Person {id: $id})-[:KNOWS]->(q) RETURN count(q) AS n",
            "MATCH (q:Person)<-[:KNOWS]-(p:Person) WHERE p.id = $id RETURN count(q) AS n",
            "MATCH (p:Person) WHERE p.id IN [$id] MATCH (p)-[:KNOWS]->(q) RETURN count(q) AS n",
            "MATCH (p:Person {id: $id}) OPTIONAL MATCH (p)-[:KNOWS]->(q:Person) RETURN count(q) AS n",
            "MATCH (p:Person {id: $id}) RETURN COUNT { (p)-[:KNOWS]->() } AS n",
        ],
    },
];

/// A spelling as measured.
#[derive(Clone, Debug)]
pub struct Spelling {
    /// The question.
    pub question: &'static str,
    /// The query.
    pub text: &'static str,
    /// Its times.
    pub times: Times,
    /// Its median as a multiple of the least one of its question.
    pub ratio: f64,
}

fn parameters(draw: &Draw) -> Parameters {
    let of = |name: &str, value| (name.to_owned(), Value::Int(value));
    Parameters::from([of("id", draw.id), of("since", draw.since)])
}

/// Times the spellings of a question, and notes where their answers differ.
///
/// # Errors
/// A query failed.
pub fn measure(
    engine: &Engine,
    graph: &Arc<Graph>,
    question: &Question,
    draws: &[Draw],
    cap: Cap,
    differences: &mut Vec<String>,
) -> anyhow::Result<Vec<Spelling>> {
    let options = RunOptions::default();
    let ask = |text: &str, number: usize, answer: &mut Answer| {
        let parameters = parameters(&draws[number % draws.len()]);
        let run = engine.run(graph, text, &parameters, &options, answer);
        run.map(|_| ()).with_context(|| text.to_owned())
    };
    let mut expected = Answer::default();
    ask(question.texts[0], 0, &mut expected)?;
    let expected = expected.sorted();
    let mut found = Vec::with_capacity(question.texts.len());
    for text in question.texts {
        let mut answer = Answer::default();
        ask(text, 0, &mut answer)?;
        if answer.sorted() != expected {
            differences.push(format!("{}: {text} has another answer", question.name));
        }
        let times = cap.time(|number| ask(text, number, &mut answer))?;
        found.push(Spelling {
            question: question.name,
            text,
            times,
            ratio: 1.0,
        });
    }
    let least = found.iter().map(|one| one.times.median_ns).min();
    let least = least.unwrap_or(1).max(1) as f64;
    for one in &mut found {
        one.ratio = one.times.median_ns as f64 / least;
    }
    Ok(found)
}
