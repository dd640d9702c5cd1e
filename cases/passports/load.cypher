CREATE CONSTRAINT traveller_id FOR (t:Traveller) REQUIRE t.id IS UNIQUE;

LOAD CSV WITH HEADERS FROM 'file:///travellers.csv' AS row
CREATE (:Traveller {id: toInteger(row.id), name: row.name, passport: row.passport, city: row.city});

CREATE (:Fare {route: 'Bergen-Riga', price: 80}) VALID FROM date('2025-01-01');
