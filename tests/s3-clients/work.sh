#!/usr/bin/env bash
# Runs the everyday work of one S3 client with its default settings, and fails if the result is wrong.
# usage: work.sh CLIENT BUCKET
# It needs AWS_ENDPOINT_URL, an access key in the usual variables, an empty bucket, and an empty directory as HOME.
set -euo pipefail
here=$(realpath "$(dirname "$0")")
client=$1 bucket=$2
: "${AWS_ENDPOINT_URL:?}"
export AWS_EC2_METADATA_DISABLED=true AWS_REGION=us-east-1 AWS_DEFAULT_REGION=us-east-1
cd "$HOME"

# Empty, inline, chunked and multipart objects, and names that need escaping.
mkdir -p "files/a b/ü+%"
: >files/empty
for i in {1..20}; do head -c $((i * 5000)) /dev/urandom >"files/a b/ü+%/$i&.bin"; done
head -c 30000000 /dev/urandom >files/large

case $client in
  aws)
    aws s3 sync --only-show-errors files "s3://$bucket/one"
    aws s3 mv --only-show-errors --recursive "s3://$bucket/one" "s3://$bucket/two"
    aws s3 sync --only-show-errors "s3://$bucket" copy
    [ "$(ls copy)" = two ]
    diff -r files copy/two
    ;;
  rclone)
    export RCLONE_CONFIG_Q_TYPE=s3 RCLONE_CONFIG_Q_PROVIDER=Other RCLONE_CONFIG_Q_ENV_AUTH=true
    export RCLONE_CONFIG_Q_ENDPOINT=$AWS_ENDPOINT_URL
    rclone sync files "q:$bucket"
    rm files/empty
    echo more >>files/large
    rclone sync files "q:$bucket"
    rclone check files "q:$bucket"
    rclone check --download files "q:$bucket"
    ;;
  restic)
    export RESTIC_REPOSITORY=s3:$AWS_ENDPOINT_URL/$bucket RESTIC_PASSWORD=test
    restic init
    restic backup files
    restic check --read-data
    restic restore latest --target copy
    diff -r files copy/files
    ;;
  s3cmd)
    host=${AWS_ENDPOINT_URL#http://}
    printf '[default]\nhost_base = %s\nhost_bucket = %s\nuse_https = False\n' "$host" "$host" >.s3cfg
    printf 'access_key = %s\nsecret_key = %s\n' "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY" >>.s3cfg
    s3cmd sync files/ "s3://$bucket/"
    s3cmd info "s3://$bucket/large"
    mkdir copy
    s3cmd sync "s3://$bucket/" copy/
    diff -r files copy
    ;;
  s3fs)
    mkdir mounted
    (umask 077 && echo "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" >key)
    s3fs "$bucket" mounted -o "url=$AWS_ENDPOINT_URL,use_path_request_style,passwd_file=$HOME/key"
    trap 'fusermount -uz mounted' EXIT
    cp -r files mounted/one
    mv mounted/one mounted/two
    [ "$(ls mounted)" = two ]
    diff -r files mounted/two
    aws s3 sync --only-show-errors "s3://$bucket/two" copy # The mount could answer from a cache.
    diff -r files copy
    ;;
  javascript) NODE_PATH=/usr/local/lib/dynamodb-clients/node_modules node "$here/javascript_work.cjs" "$bucket" ;;
  tofu)
    cat >main.tf <<CONFIGURATION
terraform {
  backend "s3" {
    bucket                      = "$bucket"
    key                         = "state"
    endpoints                   = { s3 = "$AWS_ENDPOINT_URL" }
    use_path_style              = true
    use_lockfile                = true
    skip_credentials_validation = true
    skip_requesting_account_id  = true
    skip_metadata_api_check     = true
  }
}
variable "round" {}
resource "terraform_data" "large" { input = [var.round, filebase64("files/a b/ü+%/20&.bin")] }
output "round" { value = var.round }
CONFIGURATION
    tofu init
    for round in 1 2 3; do tofu apply -auto-approve -var round=$round >/dev/null; done
    echo '{"ID":"another"}' | aws s3 cp - "s3://$bucket/state.tflock"
    if tofu apply -auto-approve -var round=4 >refusal 2>&1; then exit 1; fi
    grep 'Error acquiring the state lock' refusal
    [ "$(tofu output -raw round)" = 3 ]
    ;;
  quorate) # QUORATE is the binary, and MEMBERS lists the etcd endpoints of a cluster.
    "$QUORATE" kv put large "$(head -c 75000 /dev/urandom | base64 -w 0)" --endpoints "$MEMBERS" --timeout 60
    for round in 1 2; do
      "$QUORATE" backup --all --incremental --exclude s3 --to "s3://$bucket/backups" --endpoints "$MEMBERS"
    done
    "$QUORATE" backup verify "s3://$bucket/backups"
    ;;
  *) python "$here/${client}_work.py" "$bucket" ;;
esac
