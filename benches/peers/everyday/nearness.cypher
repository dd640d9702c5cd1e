// Those of a name who are not within three steps of a person.
MATCH (person:Person {firstName: $firstName})
WHERE NOT EXISTS { (person)-[:KNOWS*1..3]-(:Person {id: $personId}) }
RETURN count(person) AS people
