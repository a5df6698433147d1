"""Uses managed transfers, versions, conditional writes and a presigned URL. work.sh runs it."""

import sys
import urllib.request
from pathlib import Path

import boto3
from botocore.exceptions import ClientError

bucket: str = sys.argv[1]
s3 = boto3.client("s3")
s3.upload_file("files/large", bucket, "large")
s3.copy({"Bucket": bucket, "Key": "large"}, bucket, "copy")
s3.download_file(bucket, "copy", "copy")
assert Path("copy").read_bytes() == Path("files/large").read_bytes()

s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
first = s3.put_object(Bucket=bucket, Key="note", Body=b"one", IfNoneMatch="*")
s3.put_object(Bucket=bucket, Key="note", Body=b"two", IfMatch=first["ETag"])
try:
    s3.put_object(Bucket=bucket, Key="note", Body=b"three", IfMatch=first["ETag"])
    sys.exit("A write with an old ETag succeeded.")
except ClientError as error:
    assert error.response["Error"]["Code"] == "PreconditionFailed", error
assert s3.get_object(Bucket=bucket, Key="note", VersionId=first["VersionId"])["Body"].read() == b"one"

url: str = s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "note"})
assert urllib.request.urlopen(url).read() == b"two"
