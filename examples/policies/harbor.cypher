// Analysts read and write the case, but see no informants, no passports and no accounts outside of the EU.
GRANT ALL GRAPH PRIVILEGES ON GRAPH harbor TO analyst;
DENY TRAVERSE ON GRAPH harbor NODES Informant TO analyst;
DENY READ {passport} ON GRAPH harbor NODES Person TO analyst;
DENY TRAVERSE ON GRAPH harbor FOR (a:Account) WHERE a.region <> 'EU' TO analyst;
