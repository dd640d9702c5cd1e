// People whose address nobody of a collected list has.
MATCH (:Person {id: $personId})-[:KNOWS*1..2]-(near)
WITH collect(DISTINCT near.locationIP) AS addresses
MATCH (person:Person) WHERE NOT person.locationIP IN addresses
RETURN count(person) AS people
