#!/usr/bin/env bash
# The work of OpenTofu in StandInTests.
set -euo pipefail
cp "$(dirname "$0")/main.tf" .

# With an override, OpenTofu asks no registry.
provider=$(find /usr/local/lib/stand-in/provider -type f -name 'terraform-provider-aws*' -perm -u+x -print -quit)
cat >.tofurc <<END
provider_installation {
  dev_overrides { "hashicorp/aws" = "$(dirname "$provider")" }
}
END
{
  tofu apply -no-color -auto-approve
  tofu plan -no-color -detailed-exitcode
  tofu destroy -no-color -auto-approve
} | tee progress
