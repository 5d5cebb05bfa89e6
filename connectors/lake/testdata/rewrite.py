"""Prints the rows of a Parquet file, and the seconds that Apache Arrow takes to write them again, fsync included."""
import os
import sys
import time

import pyarrow.parquet as pq

table = pq.ParquetFile(sys.argv[1]).read()

began = time.perf_counter()
with open(sys.argv[1] + ".again", "wb") as out:
    pq.write_table(table, out, compression="snappy")
    out.flush()
    os.fsync(out.fileno())
print(table.num_rows, time.perf_counter() - began)
