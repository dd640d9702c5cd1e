// How many relationships there are of each type.
MATCH ()-[relationship]->()
RETURN type(relationship) AS type, count(*) AS count ORDER BY type
