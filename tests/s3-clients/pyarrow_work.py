"""Writes a partitioned Parquet dataset, and reads it with and without a filter. work.sh runs it."""

import os
import sys

import pyarrow as pa
import pyarrow.dataset as ds
from pyarrow.fs import S3FileSystem

ROWS: int = 400_000
path: str = f"{sys.argv[1]}/events"
s3 = S3FileSystem(endpoint_override=os.environ["AWS_ENDPOINT_URL"])
table = pa.table(
    {
        "id": range(ROWS),
        "payload": [os.urandom(40) for _ in range(ROWS)],
        "day": pa.array((row % 8 for row in range(ROWS)), pa.int32()),
    }
)
ds.write_dataset(table, path, filesystem=s3, format="parquet", partitioning=["day"], partitioning_flavor="hive")
stored = ds.dataset(path, filesystem=s3, partitioning="hive")
assert stored.to_table().sort_by("id").equals(table)
assert stored.count_rows(filter=ds.field("day") == 3) == ROWS // 8
