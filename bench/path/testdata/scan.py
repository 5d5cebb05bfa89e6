"""scan.py ENDPOINT KEY SECRET TABLE scans a table with DuckDB up to seven times, and prints the seconds of each scan."""

import glob, importlib, os, sys, time

import duckdb

endpoint, key, secret, table = sys.argv[1:]
db = duckdb.connect()
db.execute("SET enable_progress_bar = false; SET enable_external_file_cache = false; SET autoinstall_known_extensions = false")
for name in ("avro", "httpfs", "iceberg"):
    folder = os.path.dirname(importlib.import_module("duckdb_extension_" + name).__file__)
    db.execute("LOAD '%s'" % glob.glob(folder + "/extensions/*/*.duckdb_extension")[0])
db.execute(
    f"CREATE SECRET (TYPE s3, KEY_ID '{key}', SECRET '{secret}', REGION 'us-east-1', ENDPOINT '{endpoint}', "
    "URL_STYLE 'path', USE_SSL false)"
)

first = time.time()
for _ in range(7):
    began = time.time()
    db.execute(f"SELECT max(COLUMNS(*)) FROM {table}").to_arrow_table()
    print(time.time() - began, flush=True)
    if time.time() - first > 5:
        break
