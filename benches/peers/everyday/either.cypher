// People by one of two indexed properties.
MATCH (person:Person) WHERE person.id = $personId OR person.firstName = $firstName
RETURN count(person) AS people
