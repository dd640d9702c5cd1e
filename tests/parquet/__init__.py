"""Has DuckDB and Spark read Parquet exports: make duckdb, make spark"""
