GRANT MATCH {*} ON GRAPH ferry TO officer, analyst;
DENY READ {passport} ON GRAPH ferry NODES Traveller TO analyst;

CALL privacy.declare('ferry', {unit: 'Traveller', keys: {`Traveller.city`: ['Bergen', 'Riga', 'Varna']}});
CALL privacy.release('ferry', 'spring');
CALL privacy.setBudget('ferry', 'tenant', 'main', {epsilon: 1, period: 'month'});
GRANT PRIVATE ON GRAPH ferry TO statistician;
