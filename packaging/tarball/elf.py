# SPDX-License-Identifier: Apache-2.0
"""Reads programs and libraries, with the system's tools."""

import os
import re
import subprocess
from pathlib import Path


def output_of(*command: str | Path) -> str:
    return subprocess.check_output(command, text=True,
                                   env={**os.environ, "LC_ALL": "C"})


def is_glibc(name: str) -> bool:
    """Whether a library is part of glibc. Those come with every system and
    must match its loader, so they are not bundled."""
    return bool(re.match(r"ld-linux|lib(c|dl|m|pthread|resolv|rt)\.so", name))


def needed(file: Path) -> list[str]:
    return re.findall(r"NEEDED +(\S+)", output_of("objdump", "-p", file))


def loaded_with(file: Path) -> dict[str, Path]:
    """The libraries that `file` needs, also through others, by their names."""
    text = output_of("ldd", file)
    if "not found" in text:
        raise SystemExit(f"{file} lacks a library; install it:\n{text}")
    return {name: Path(path)
            for name, path in re.findall(r"\t([^/ ]+) => (.*) \(0x", text)}


def exported(file: Path) -> set[str]:
    """The symbols that `file` exports, without the absolute ones, which only
    name versions."""
    return set(re.findall(r"^\w+ [^A] ([^@\n]+)",
                          output_of("nm", "-D", "--defined-only", file), re.M))


def glibc_needed(file: Path) -> int:
    """The minor version of the oldest glibc that loads `file`."""
    text = output_of("objdump", "-p", file).replace("ABI_DT_RELR", "2.36")
    return max(map(int, re.findall(r"GLIBC_2\.(\d+)", text)), default=0)
