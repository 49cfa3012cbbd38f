# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy on chosen files, one translation unit per directory.

Parsing CAF's headers takes longer than checking a file, so files that the
build compiles together are also checked together, and those headers are
precompiled. A unit that passed is not checked again until its preprocessed
text, flags or checks change.
"""

import hashlib
import json
import re
import shlex
import subprocess
import threading
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]

#: Limits the static analyzer's steps per function. With the defaults, it
#: spends minutes per unit inside std::string.
ANALYZER_BUDGET = ["-Xclang", "-analyzer-config", "-Xclang",
                   "max-nodes=10000,c++-stdlib-inlining=false"]

#: The headers to precompile. Each maps to a file whose name in a unit's
#: preprocessed text shows that the unit uses the header.
HEAVY = {"bits/stdc++.h": b"/bits/chrono.h", "caf/all.hpp": b"/caf/config.hpp",
         "boost/test/unit_test.hpp": b"/boost/test/unit_test.hpp"}

#: Matches the compiler flags that include the build's precompiled headers.
#: They are removed, because those headers are in the build's own format.
BUILDS_HEADERS = re.compile(r'(-Xclang )?-include(-pch)? (-Xclang )?'
                            r'("[^"]*cmake_pch[^"]*"|\S*cmake_pch\S*)')

precompiling = threading.Lock()
precompiled = {}

#: Plugins for clang-tidy, in the build folder. Their sources explain them.
SKIP_BODIES = "tests/lint/libskip_library_bodies.so"
PLUGINS = "tests/lint/libskip_libraries.so", SKIP_BODIES

MISTAKE = """#include <chrono>
#include <string>
namespace own {
auto twice(std::string x) { auto y = std::move(x); return x + y; }
int share(const std::string& x) { int n = 0; return x.empty() ? 1 / n : n; }
}
"""


def compiled(build):
    """Yields the sources and the flags of each translation unit."""
    for entry in json.loads((build / "compile_commands.json").read_text()):
        path = Path(entry["file"])
        sources = [path]
        if path.parent.name == "Unity":
            sources = [Path(x).resolve() for x in
                       re.findall(r'#include "(.*)"', path.read_text())]
        words = shlex.split(BUILDS_HEADERS.sub("", entry["command"]))
        # The flags may be those of g++, with warnings that clang lacks.
        flags = [*words[1:words.index("-o")], "-Wno-unknown-warning-option"]
        # Drop -O and -fPIC. They change no finding, but each variant would
        # need precompiled headers of its own.
        yield sources, [x for x in flags if not x.startswith(("-O", "-fPI"))]


def units(build, files):
    """Groups `files`; returns (files, flags) pairs and unbuilt sources."""
    left = set(files)
    result = []
    for sources, flags in compiled(build):
        # Headers are checked with the target of their folder, except under
        # tests/. A folder there has several targets, and headers that are only
        # fragments, so its headers are checked where they are included.
        folders = {x.parent for x in sources if TESTS not in x.parents}
        chosen = sorted(x for x in left if x in sources
                        or x.suffix == ".hpp" and x.parent in folders)
        if chosen:
            left -= set(chosen)
            result.append((chosen, flags))
    return result, sorted(x for x in left if x.suffix == ".cpp")


def precompile(build, expanded, flags):
    """Returns the flags that spare a unit the parsing of its libraries."""
    text = "".join(f"#include <{name}>\n" for name, sign in HEAVY.items()
                   if sign in expanded)
    if not text or "-std=c++20" not in flags or "-fno-rtti" in flags:
        return []
    with precompiling:
        if text not in precompiled:
            header = build / "tidy" / f"libraries-{len(precompiled)}.hpp"
            header.write_text(text)
            subprocess.run(
                ["clang++", *(x for x in flags if not x.startswith("-D")),
                 f"-fplugin={build / SKIP_BODIES}", header,
                 "-fpch-instantiate-templates", "-o", f"{header}.pch"],
                check=True)
            precompiled[text] = ["-include-pch", f"{header}.pch"]
        return precompiled[text]


def check(root, build, unit, flags, files):
    """Returns what clang-tidy finds in `files`; empty if it is nothing."""
    text = "".join(f'#include "{x}" // NOLINT(bugprone-suspicious-include)\n'
                   for x in unit)
    # The analyzer follows included sources only from a file with this name.
    name = "UnifiedSource-" + hashlib.sha256(text.encode()).hexdigest()[:12]
    source = build / "tidy" / f"{name}.cpp"
    source.parent.mkdir(exist_ok=True)
    source.write_text(text)
    expanded = subprocess.run(["clang++", *flags, "-E", "-C", source],
                              capture_output=True).stdout
    included = b"".join(set(re.findall(rb'# 1 "(.*")', expanded)))
    seen = "|".join(re.escape(str(x)) for x in files if bytes(x) in included)
    config = root / ".clang-tidy"
    command = ["clang-tidy", "--quiet", "--warnings-as-errors=*",
               *(f"--load={build / x}" for x in PLUGINS),
               "--checks=leasehold-*",
               f"--config-file={config}", f"--header-filter=^({seen})$",
               str(source), "--", *flags, *ANALYZER_BUDGET]
    key = hashlib.sha256(expanded + config.read_bytes()
                         + repr(command).encode()).hexdigest()
    passed = source.with_suffix(".passed")
    if passed.exists() and passed.read_text() == key:
        return ""
    command += precompile(build, expanded, flags)
    got = subprocess.run(command, capture_output=True, text=True)
    if got.returncode != 0:
        return f"clang-tidy {source}\n{got.stdout}{got.stderr}"
    passed.write_text(key)
    return ""


def finds_mistakes(root, build):
    """Whether clang-tidy still finds planted mistakes with the plugins loaded,
    which shows that these do not skip the project's own code."""
    source = build / "mistake.cpp"
    source.write_text(MISTAKE)
    found = check(root, build, [source], ["-std=c++20"], [source])
    return "bugprone-use-after-move" in found and "core.DivideZero" in found
