// What a tool asks when it connects.
CALL db.schema.visualization() YIELD nodes
RETURN size(nodes) AS labels
