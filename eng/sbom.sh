#!/usr/bin/env bash
# Prints the software bill of materials (SBOM) of the native binary, as CycloneDX 1.6. It needs only what the image of
# the .NET SDK has, and the same inputs give the same bytes.
# usage: eng/sbom.sh BINARY ASSETS    ASSETS is the project.assets.json from which src/Quorate was built.
set -euo pipefail
[ $# -eq 2 ] || { echo "usage: eng/sbom.sh BINARY ASSETS" >&2; exit 2; }
binary=$1 assets=$2
vendor=$(dirname "$0")/../src/Quorate.Admin/Dashboard/wwwroot/vendor

about=$("$binary" version)
version=$(awk '$1 == "version" { print $2 }' <<<"$about")
runtime=$(awk '$1 == "runtime" { print $3 }' <<<"$about")
system=$(uname -sm | tr 'A-Z ' 'a-z-' | sed 's/x86_64/x64/; s/aarch64/arm64/; s/darwin/osx/')
cache=$(awk -F'"' '$2 == "packagesPath" { print $4 }' "$assets")

# Compilers and analyzers have no assemblies for run time, so they are left out. Every package that the native compiler
# reads is listed, however little of it remains after trimming.
packages=$(awk -F'"' '
  /^  "/ { part = $2 }
  /^      "/ { name = $2 }
  /^        "/ { group = $2; if (group == "type") type = $4 }
  part == "targets" && type == "package" && group == "runtime" && $2 ~ /\.dll$/ { print name }' "$assets" |
  LC_ALL=C sort -u)
scripts=$(awk -F'[ |,]+' '/^\| [a-z]+\./ { print $3, $4, $6 }' "$vendor/README.md" | LC_ALL=C sort -u)
: "${version:?}" "${runtime:?}" "${packages:?}" "${scripts:?}"

components=() references=()

# add TYPE REGISTRY NAME VERSION LICENSE [FIELDS]. The license is an SPDX expression or a URL.
add() {
  local purl="\"pkg:$2/$3@$4\"" license="{\"expression\": \"${5:?$3 has no license}\"}"
  [[ $5 != http* ]] || license="{\"license\": {\"name\": \"License of $3\", \"url\": \"$5\"}}"
  references+=("$purl")
  components+=("{\"type\": \"$1\", \"name\": \"$3\", \"version\": \"$4\", \"licenses\": [$license],
     \"purl\": $purl, \"bom-ref\": $purl${6:+, $6}}")
}
list() { printf '    %s,\n' "$@" | sed '$s/,$//'; }

# Security advisories name these two packages. Both frameworks have one version. The runtime links native libraries
# whose versions it does not publish.
add framework nuget "Microsoft.NETCore.App.Runtime.$system" "$runtime" MIT '"components": [
       {"type": "library", "name": "brotli"}, {"type": "library", "name": "llvm-libunwind"},
       {"type": "library", "name": "zlib-ng"}]'
add framework nuget "Microsoft.AspNetCore.App.Runtime.$system" "$runtime" MIT
for package in $packages; do
  license=$(awk -F'[<>]' '$2 == "license type=\"expression\"" || $2 == "licenseUrl" { print $3; exit }' \
    "$cache/$(tr A-Z a-z <<<"$package")"/*.nuspec)
  add library nuget "${package%/*}" "${package#*/}" "$license"
done
while read -r name number license; do add library npm "$name" "$number" "$license"; done <<<"$scripts"

hash=$(sha256sum <"$binary")
cat <<END
{
  "bomFormat": "CycloneDX",
  "specVersion": "1.6",
  "version": 1,
  "metadata": {
    "component": {"type": "application", "name": "quorate", "version": "$version", "bom-ref": "quorate",
      "description": "OpenSSL and the C library come from the operating system.",
      "hashes": [{"alg": "SHA-256", "content": "${hash%% *}"}]}
  },
  "components": [
$(list "${components[@]}")
  ],
  "dependencies": [{"ref": "quorate", "dependsOn": [
$(list "${references[@]}")
  ]}]
}
END
