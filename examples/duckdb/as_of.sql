-- DuckDB macros that read a past state from the files of `retrograph export GRAPH --format parquet --history --to FOLDER`.
--
--     duckdb -init as_of.sql -c "SELECT type, count(*) FROM relationships_as_of('FOLDER', '2026-01-10 12:00:00Z') GROUP BY ALL"

-- The last version that was committed at or before an instant, or null if the export begins later.
CREATE OR REPLACE MACRO version_at(folder, instant) AS (
    SELECT max(version) FROM read_parquet(folder || '/commits.parquet') WHERE time <= instant::TIMESTAMPTZ
);

-- The rows of a file that were valid at the instant `valid_at`, as far as was known at the instant `known_at`.
CREATE OR REPLACE MACRO rows_as_of(folder, file, known_at, valid_at) AS TABLE
    WITH versions AS (
        SELECT
            coalesce(version_at(folder, known_at), error('the export begins after ' || known_at)) AS known,
            -- A row without a stated period is valid for as long as it was the current one.
            version_at(folder, least(known_at::TIMESTAMPTZ, valid_at::TIMESTAMPTZ)) AS unstated
    )
    SELECT element.* EXCLUDE (from_version, to_version, valid_from, valid_to)
    FROM read_parquet(folder || '/' || file) AS element, versions
    WHERE CASE
        WHEN valid_from IS NULL THEN from_version <= unstated AND coalesce(unstated < to_version, true)
        ELSE from_version <= known AND coalesce(known < to_version, true)
            AND valid_from <= valid_at::TIMESTAMPTZ AND coalesce(valid_at::TIMESTAMPTZ < valid_to, true)
    END;

-- These two correspond to `AS OF instant`. With `valid_at := other`, they correspond to `FOR VALID_TIME AS OF other` as well.
CREATE OR REPLACE MACRO nodes_as_of(folder, instant, valid_at := NULL) AS TABLE
    FROM rows_as_of(folder, 'nodes.parquet', instant, coalesce(valid_at::TIMESTAMPTZ, instant::TIMESTAMPTZ));

CREATE OR REPLACE MACRO relationships_as_of(folder, instant, valid_at := NULL) AS TABLE
    FROM rows_as_of(folder, 'relationships.parquet', instant, coalesce(valid_at::TIMESTAMPTZ, instant::TIMESTAMPTZ));
