// Those who are reached from a person by way of ever younger ones.
MATCH (:Person {id: $personId}) ((one)-[:KNOWS]-(next) WHERE one.birthday < next.birthday){1,5} (other)
// Neo4j 5.26 counts the first person too, though no such way leads back.
WHERE other.id <> $personId
RETURN count(DISTINCT other) AS people
