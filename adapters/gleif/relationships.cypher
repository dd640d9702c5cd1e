// An end without a record of its own is a placeholder, which a later delivery can fill in.
UNWIND [record.attributes.relationship.startNode.id, record.attributes.relationship.endNode.id] AS lei
MERGE (:Company {lei: lei}) VALID FROM date('0001-01-01');

// If a delivery corrects the start of a relationship that still holds, move it. MERGE would create a second one.
WITH record.attributes.relationship AS link
WITH link, head([period IN link.periods WHERE period.type = 'RELATIONSHIP_PERIOD']) AS period
MATCH (:Company {lei: link.startNode.id})-[r]->(:Company {lei: link.endNode.id}) WHERE type(r) = link.type
WITH r, valid_from(r) AS old, datetime(period.startDate) AS since, datetime(period.endDate) AS until
WHERE since <> old AND coalesce(until > old, true) AND coalesce(since < valid_to(r), true)
CALL (r, old, since) { WITH * WHERE since > old DELETE r VALID FROM old TO since }
WITH r, old, since WHERE since < old
CALL graph.extend(r, since, old) YIELD id
FINISH;

// The RELATIONSHIP_PERIOD is the valid time. A record without one is a reject.
WITH record.attributes.relationship AS link
WITH link, head([period IN link.periods WHERE period.type = 'RELATIONSHIP_PERIOD']) AS period
WITH link, datetime(period.startDate) AS since, datetime(period.endDate) AS until
MATCH (child:Company {lei: link.startNode.id}), (parent:Company {lei: link.endNode.id})
MERGE (child)-[r:$(link.type)]->(parent) VALID FROM since TO until
// MERGE does not shorten a period that an earlier delivery left open.
WITH r, until WHERE until IS NOT NULL AND coalesce(valid_to(r) > until, true)
DELETE r VALID FROM until;
