// A relationship is valid only while both of its nodes are, so every company is valid from the year 1.
// The record does not say since when a name has held. Earlier values are in system time, for AS OF.
WITH record, record.attributes.entity AS entity
MERGE (c:Company {lei: record.id}) VALID FROM date('0001-01-01')
SET c += {
  name: entity.legalName.name,
  status: entity.status,
  jurisdiction: entity.jurisdiction,
  city: entity.legalAddress.city,
  country: entity.legalAddress.country,
  created: datetime(entity.creationDate),
  registration: record.attributes.registration.status
} VALID FROM date('0001-01-01');
