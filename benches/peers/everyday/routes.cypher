// The lengths of the five shortest ways between two people.
MATCH path = SHORTEST 5 (:Person {id: $person1Id})-[:KNOWS]-{1,6}(:Person {id: $person2Id})
RETURN length(path) AS steps ORDER BY steps
