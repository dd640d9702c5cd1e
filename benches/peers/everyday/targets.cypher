// The ways of up to four steps to people whom no index finds.
MATCH (:Person {id: $personId})-[:KNOWS*1..4]-(other:Person)
WHERE other.birthday.year = 1985 AND other.birthday.ordinalDay < 4
RETURN count(*) AS paths
