WITH record, record.attributes AS change
MERGE (c:Company {lei: change.lei}) VALID FROM date('0001-01-01')
MERGE (m:Modification {id: record.id})
SET m += {
  kind: change.modificationType,
  field: change.field,
  date: datetime(change.date),
  old: change.valueOld,
  new: change.valueNew
}
MERGE (m)-[:OF]->(c);
