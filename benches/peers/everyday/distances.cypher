// How many people are one to four steps from a person.
MATCH path = (:Person {id: $personId})-[:KNOWS*1..4]-(other)
WITH other, min(length(path)) AS steps
RETURN steps, count(*) AS people ORDER BY steps
