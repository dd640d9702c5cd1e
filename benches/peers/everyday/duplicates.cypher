// Pairs of people with the same name and birthday.
MATCH (one:Person), (other:Person)
WHERE one.lastName = other.lastName AND one.birthday = other.birthday AND one.id < other.id
RETURN count(*) AS pairs
