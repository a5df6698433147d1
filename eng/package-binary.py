#!/usr/bin/env python3
"""Packs a native binary for Linux into a wheel, an npm package and a .NET tool. It compiles nothing.

It needs readelf, and runs the binary to learn its version. The same inputs give the same bytes.
"""

import argparse
import base64
import gzip
import hashlib
import io
import json
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import zipfile
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PLUGINS = ROOT / "plugins"
SERVICES = "a stand-in for S3, SQS, SNS, DynamoDB, Kafka, Redis, RabbitMQ and etcd"

# The names of each ELF machine for Python, and for npm and .NET.
PROCESSORS = {62: ("x86_64", "x64"), 183: ("aarch64", "arm64")}

Files = dict[str, bytes]


@dataclass(frozen=True)
class Binary:
    content: bytes
    version: str
    commit: str
    machine: str
    cpu: str
    glibc: str


def read_binary(path: Path) -> Binary:
    content = path.read_bytes()
    processor = PROCESSORS.get(int.from_bytes(content[18:20], "little"))
    if not content.startswith(b"\x7fELF") or processor is None:
        sys.exit(f"{path} is not a binary for Linux on x64 or Arm64.")
    symbols = subprocess.run(["readelf", "--version-info", path], capture_output=True, text=True, check=True).stdout
    minors = [int(minor) for minor in re.findall(r"GLIBC_2\.(\d+)", symbols.replace("GLIBC_ABI_DT_RELR", "GLIBC_2.36"))]
    if not minors:
        sys.exit(f"{path} does not use glibc, and these packages are only for systems that do.")
    with tempfile.TemporaryDirectory() as alone:
        run = subprocess.run([shutil.copy(path, alone), "version"], capture_output=True, text=True)
    about = dict(re.findall(r"^(\w+) +(.*)$", run.stdout, re.MULTILINE))
    if "version" not in about:
        sys.exit(f"{path} is not a native quorate that runs without other files. {run.stderr}")
    return Binary(content, about["version"], about.get("commit", ""), *processor, f"2.{max(minors)}")


def sources(folder: Path, *patterns: str) -> Files:
    paths = sorted(path for pattern in patterns for path in folder.glob(pattern))
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in paths}


def mode_of(name: str) -> int:
    return 0o755 if name.endswith("/quorate") else 0o644


def write_zip(path: Path, files: Files, level: int) -> None:
    with zipfile.ZipFile(path, "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name, (2000, 1, 1, 0, 0, 0))
            entry.external_attr = (0o100000 | mode_of(name)) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED, level)


def python_version(version: str) -> str:
    """Translates a semantic version. Python knows only three kinds of prerelease, so others become dev releases."""
    release, _, label = version.partition("+")[0].partition("-")
    if known := re.fullmatch(r"(alpha|beta|rc)\.?(\d+)", label):
        return release + {"alpha": "a", "beta": "b", "rc": "rc"}[known[1]] + known[2]
    return f"{release}.dev0+{label.lower().replace('-', '.')}" if label else release


def pack_wheel(binary: Binary, folder: Path, level: int) -> None:
    version = python_version(binary.version)
    tag = f"py3-none-manylinux_{binary.glibc.replace('.', '_')}_{binary.machine}"
    info = f"quorate_testing-{version}.dist-info"
    metadata = f"""\
Metadata-Version: 2.4
Name: quorate-testing
Version: {version}
Summary: The quorate binary, with a pytest plugin: {SERVICES}
License-Expression: Apache-2.0
License-File: LICENSE
Classifier: Framework :: Pytest
Requires-Python: >=3.10
Description-Content-Type: text/markdown

"""
    entry_points = """\
[console_scripts]
quorate = quorate_testing.__main__:main

[pytest11]
quorate = quorate_testing.plugin
"""
    files = sources(PLUGINS / "python", "quorate_testing/*.py", "quorate_testing/py.typed") | {
        "quorate_testing/bin/quorate": binary.content,
        f"{info}/METADATA": metadata.encode() + (PLUGINS / "README.md").read_bytes(),
        f"{info}/WHEEL": f"Wheel-Version: 1.0\nGenerator: quorate\nRoot-Is-Purelib: false\nTag: {tag}\n".encode(),
        f"{info}/entry_points.txt": entry_points.encode(),
        f"{info}/licenses/LICENSE": (ROOT / "LICENSE").read_bytes(),
    }
    record = ""
    for name, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
        record += f"{name},sha256={digest},{len(content)}\n"
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    write_zip(folder / f"quorate_testing-{version}-{tag}.whl", files, level)


def pack_npm(binary: Binary, folder: Path, level: int) -> None:
    manifest = json.loads((PLUGINS / "javascript" / "package.json").read_bytes())
    manifest |= {"version": binary.version, "os": ["linux"], "cpu": [binary.cpu], "libc": ["glibc"]}
    manifest["glibc"] = binary.glibc  # No package manager reads this, but the set-up names it in its errors.
    files = sources(PLUGINS / "javascript", "*.cjs", "*.d.cts", "src/*") | {
        "package.json": json.dumps(manifest, indent=2).encode(),
        "README.md": (PLUGINS / "README.md").read_bytes(),
        "LICENSE": (ROOT / "LICENSE").read_bytes(),
        "bin/quorate": binary.content,
    }
    path = folder / f"quorate-testing-{binary.version}-linux-{binary.cpu}.tgz"
    with gzip.GzipFile(path, "wb", level, mtime=0) as packed, tarfile.open(fileobj=packed, mode="w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(f"package/{name}")
            entry.size, entry.mode, entry.mtime = len(content), mode_of(name), 946684800
            archive.addfile(entry, io.BytesIO(content))


def pack_tool(binary: Binary, folder: Path, level: int) -> None:
    """Users install Quorate.Native, which only names the package of each platform."""
    readme = (ROOT / "src" / "Quorate" / "README.md").read_bytes()

    def pack(name: str, kind: str, runtime: str, settings: str, files: Files) -> None:
        nuspec = f"""\
<package xmlns="http://schemas.microsoft.com/packaging/2012/06/nuspec.xsd">
  <metadata>
    <id>{name}</id>
    <version>{binary.version}</version>
    <authors>The Quorate authors</authors>
    <license type="expression">Apache-2.0</license>
    <licenseUrl>https://licenses.nuget.org/Apache-2.0</licenseUrl>
    <icon>icon.png</icon>
    <readme>README.md</readme>
    <description>The quorate command as a native binary for Linux, which runs without .NET.</description>
    <packageTypes><packageType name="{kind}" /></packageTypes>
    <repository type="git" commit="{binary.commit}" />
  </metadata>
</package>
"""
        settings = f'<DotNetCliTool Version="2">{settings}</DotNetCliTool>'
        files = files | {
            f"{name}.nuspec": nuspec.encode(),
            f"tools/any/{runtime}/DotnetToolSettings.xml": settings.encode(),
            "README.md": readme.replace(b"--global Quorate ", b"--global Quorate.Native "),
            "icon.png": (ROOT / "src" / "icon.png").read_bytes(),
        }
        parts = "".join(f'<Override PartName="/{file}" ContentType="application/octet" />' for file in files)
        types = f'<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types">{parts}</Types>'
        write_zip(folder / f"{name}.{binary.version}.nupkg", files | {"[Content_Types].xml": types.encode()}, level)

    platforms = "".join(
        f'<RuntimeIdentifierPackage RuntimeIdentifier="linux-{cpu}" Id="Quorate.Native.linux-{cpu}" />'
        for _, cpu in PROCESSORS.values()
    )
    index = f'<Commands><Command Name="quorate" /></Commands><RuntimeIdentifierPackages>{platforms}'
    pack("Quorate.Native", "DotnetTool", "any", f"{index}</RuntimeIdentifierPackages>", {})
    runtime = f"linux-{binary.cpu}"
    command = '<Commands><Command Name="quorate" EntryPoint="quorate" Runner="executable" /></Commands>'
    files = {f"tools/any/{runtime}/quorate": binary.content}
    pack(f"Quorate.Native.{runtime}", "DotnetToolRidPackage", runtime, command, files)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="the result of eng/package.sh --only native")
    parser.add_argument("folder", type=Path, help="gets the packages")
    parser.add_argument("--uncompressed", action="store_true", help="saves the time of compression, for tests")
    arguments = parser.parse_args()
    if not arguments.binary.is_file():
        parser.error(f"{arguments.binary} is not a file")
    binary = read_binary(arguments.binary)
    arguments.folder.mkdir(parents=True, exist_ok=True)
    for pack in (pack_wheel, pack_npm, pack_tool):
        pack(binary, arguments.folder, 0 if arguments.uncompressed else 6)


if __name__ == "__main__":
    main()
