// People by 200 values of a property that has no index.
UNWIND range(1, 200) AS day
MATCH (person:Person {birthday: date('1985-01-01') + duration({days: day})})
RETURN count(person) AS people
