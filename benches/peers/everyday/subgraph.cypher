// The relationships among the nodes of a list.
MATCH (:Person {id: $personId})-[:KNOWS]-(friend)
WITH collect(friend) AS friends
MATCH (one)-[:KNOWS]->(other) WHERE one IN friends AND other IN friends
RETURN count(*) AS relationships
