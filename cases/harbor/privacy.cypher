// A statistician can count people, but not read them.
CALL privacy.declare('harbor', {unit: 'Person', keys: {`Person.city`: ['Bergen', 'Riga', 'Varna']}});
CALL privacy.release('harbor', 'january');
CALL privacy.setBudget('harbor', 'tenant', 'main', {epsilon: 1, period: 'month'});
GRANT PRIVATE ON GRAPH harbor TO statistician;
