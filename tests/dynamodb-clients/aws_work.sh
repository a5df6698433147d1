#!/usr/bin/env bash
# The work of the AWS CLI in DynamoDbClientTests.
set -euxo pipefail
db() { aws dynamodb "$@" --output text; }
db create-table --table-name aws --billing-mode PAY_PER_REQUEST --key-schema AttributeName=id,KeyType=HASH \
  --attribute-definitions AttributeName=id,AttributeType=S
db put-item --table-name aws --item '{"id":{"S":"a"},"price":{"N":"1.50"}}'
for ((calls = 1; ; calls++)); do
  counter=$(db update-item --table-name counters --key '{"id":{"S":"aws"}}' --update-expression 'ADD n :one' \
    --expression-attribute-values '{":one":{"N":"1"}}' --return-values ALL_NEW --query 'Attributes.[n.N, done.N]')
  read -r n is_done <<<"$counter"
  [ "$n" = $calls ]
  [ "$is_done" = None ] || break
done
[ "$(db scan --table-name aws --query 'Items[].price.N')" = 1.5 ]
