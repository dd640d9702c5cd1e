// All ways of up to four steps between two people.
MATCH (:Person {id: $person1Id})-[:KNOWS*1..4]-(:Person {id: $person2Id})
RETURN count(*) AS paths
