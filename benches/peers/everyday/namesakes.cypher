// Friends of friends of two people who have the same name.
MATCH (:Person {id: $person1Id})-[:KNOWS]-()-[:KNOWS]-(one), (:Person {id: $person2Id})-[:KNOWS]-()-[:KNOWS]-(other)
WHERE one.firstName = other.firstName AND one.lastName = other.lastName
RETURN count(*) AS pairs
