-- DuckDB has a table for each file. This one has the owners of all accounts, whether they are people or companies.
CREATE TABLE owner AS
SELECT name, dst AS account FROM person JOIN person_own ON src = id
UNION ALL
SELECT name, dst FROM company JOIN company_own ON src = id;
