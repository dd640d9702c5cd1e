// The policy of the tour.
GRANT MATCH {*} ON GRAPH harbor TO investigator, analyst;
DENY TRAVERSE ON GRAPH harbor FOR (o:Organisation) WHERE o.name = 'Heron Holdings SA' TO analyst;
DENY READ {born} ON GRAPH harbor NODES Person TO analyst;
