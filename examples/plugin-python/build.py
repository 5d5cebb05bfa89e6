"""Packs the plugin and the code generated from connect.proto into one file, which runs with this interpreter."""

import shutil
import subprocess
import sys
import tempfile
import zipapp
from pathlib import Path

HERE = Path(__file__).resolve().parent
PROTO_FOLDER = HERE.parents[1] / "connect-api" / "connectpb"

if len(sys.argv) != 2:
    sys.exit("Usage: python build.py OUTPUT")

with tempfile.TemporaryDirectory() as folder:
    shutil.copytree(HERE / "plugin", folder, dirs_exist_ok=True)
    protoc = [sys.executable, "-m", "grpc_tools.protoc", f"-I{PROTO_FOLDER}"]
    subprocess.run([*protoc, f"--python_out={folder}", f"--grpc_python_out={folder}", "connect.proto"], check=True)
    zipapp.create_archive(folder, sys.argv[1], interpreter=sys.executable)
