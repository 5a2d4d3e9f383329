"""Compiles schemas with protoc. See the type printed in registry_texts_test.go.

The argument is a directory with the imports that the registry has built in.
"""

import base64
import json
import os
import sys
import tempfile
from pathlib import Path

import grpc_tools
from google.protobuf import descriptor_pb2
from grpc_tools import protoc

BUILT_IN = [f"-I{sys.argv[1]}", f"-I{Path(grpc_tools.__file__).parent / '_proto'}"]


def run_protoc(directory: Path, arguments: list[str]) -> str:
    """Returns protoc's messages if it fails, or else an empty string."""
    log = directory / "log"
    standard_error = os.dup(2)
    with log.open("wb") as file:
        os.dup2(file.fileno(), 2)
        status = protoc.main(["protoc", *arguments])
    os.dup2(standard_error, 2)
    os.close(standard_error)
    return "" if status == 0 else f"exit code {status}: {log.read_text(errors='replace')}"


def compile_texts(directory: Path, files: list[dict[str, str]]) -> str:
    for file in files:
        path = directory / file["name"]
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(file["text"], encoding="utf-8")
    return run_protoc(directory, [f"-I{directory}", *BUILT_IN, f"-o{directory}/out", files[-1]["name"]])


def compile_descriptors(directory: Path, files: list[dict[str, str]]) -> str:
    descriptors = descriptor_pb2.FileDescriptorSet()
    for file in files:
        descriptor = descriptors.file.add()
        descriptor.ParseFromString(base64.b64decode(file["text"]))
        descriptor.name = file["name"]  # as clients do: the registry does not know a file's name
    given = {descriptor.name for descriptor in descriptors.file}
    missing = {name for descriptor in descriptors.file for name in descriptor.dependency} - given
    if missing:
        if error := run_protoc(directory, [*BUILT_IN, "--include_imports", f"-o{directory}/built_in", *sorted(missing)]):
            return error
        built_in = descriptor_pb2.FileDescriptorSet.FromString((directory / "built_in").read_bytes())
        descriptors.file.extend(descriptor for descriptor in built_in.file if descriptor.name not in given)
    (directory / "set").write_bytes(descriptors.SerializeToString())
    return run_protoc(directory, [f"--descriptor_set_in={directory}/set", f"-o{directory}/out", files[-1]["name"]])


def main() -> None:
    for line in sys.stdin.buffer:
        printed = json.loads(line)
        compile_files = compile_descriptors if printed["serialized"] else compile_texts
        with tempfile.TemporaryDirectory() as directory:
            error = compile_files(Path(directory), printed["files"])
        print(json.dumps(error) if error else "ok")


main()
