// Every statement skips a record that is older than the one in the graph, so an old release cannot undo a newer one.
MERGE (o:Organisation {id: record.id})
WITH o, record, date(record.admin.last_modified.date) AS modified, head(record.locations).geonames_details AS place
WHERE o.modified IS NULL OR o.modified <= modified
SET o += {
  name: head([name IN record.names WHERE 'ror_display' IN name.types]).value,
  names: [name IN record.names | name.value],
  status: record.status,
  types: record.types,
  established: record.established,
  domains: record.domains,
  city: place.name,
  country: place.country_code,
  modified: modified
};

// Both ends can state a relationship, one as `parent` and the other as `child`. It is stored once, and `statedBy` lists
// the ends that state it. An end without a record of its own is a placeholder with only a name.
MATCH (o:Organisation {id: record.id}) WHERE o.modified = date(record.admin.last_modified.date)
UNWIND record.relationships AS entry
MERGE (other:Organisation {id: entry.id}) ON CREATE SET other.name = entry.label
WITH o, other,
  {parent: 'PART_OF', child: 'PART_OF', successor: 'SUCCEEDED_BY', predecessor: 'SUCCEEDED_BY', related: 'RELATED_TO'}[entry.type] AS type,
  entry.type IN ['parent', 'successor'] OR (entry.type = 'related' AND o.id < other.id) AS outgoing
WITH o, type, CASE WHEN outgoing THEN o ELSE other END AS a, CASE WHEN outgoing THEN other ELSE o END AS b
MERGE (a)-[r:$(type)]->(b)
SET r.statedBy = [id IN [a.id, b.id] WHERE id = o.id OR id IN coalesce(r.statedBy, [])];

// A relationship is deleted when neither end states it any more.
MATCH (o:Organisation {id: record.id}) WHERE o.modified = date(record.admin.last_modified.date)
WITH o, [entry IN record.relationships | entry.type + ' ' + entry.id] AS stated
MATCH (o)-[r:PART_OF|SUCCEEDED_BY|RELATED_TO]-(other) WHERE o.id IN r.statedBy
WITH o, r, other, stated,
  {PART_OF: ['parent', 'child'], SUCCEEDED_BY: ['successor', 'predecessor'], RELATED_TO: ['related', 'related']}[type(r)] AS roles
WHERE NOT roles[CASE WHEN startNode(r) = o THEN 0 ELSE 1 END] + ' ' + other.id IN stated
SET r.statedBy = [id IN r.statedBy WHERE id <> o.id]
WITH r WHERE r.statedBy = []
DELETE r;
