# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy on chosen files, one translation unit per directory.

Parsing CAF's headers takes longer than checking a file, so files that the
build compiles together are also checked together, and those headers are
precompiled. A unit that passed in any clone of the user is not checked again
until its text, flags or checks change.
"""

import functools
import hashlib
import json
import os
import re
import shlex
import subprocess
import threading
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]

CLANG, TIDY = "clang++-22", "clang-tidy-22"

#: Has an empty file for each unit that has passed.
PASSED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache",
              "leasehold/tidy")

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
        # The flags may be those of g++, whose warnings differ from clang's.
        flags = [*words[1:words.index("-o")], "-Wno-unknown-warning-option",
                 "-Wno-c2y-extensions"]
        # Drop -O and -fPIC. They change no finding, but each variant would
        # need precompiled headers of its own.
        yield sources, [x for x in flags if not x.startswith(("-O", "-fPI"))]


@functools.cache
def named_by(file):
    return re.findall(r'^# *include "(.*)"', file.read_text("utf-8"), re.M)


def reached(sources, flags):
    """The project's files that a unit includes, and the sources themselves."""
    folders = [Path(x[2:]) for x in flags if x.startswith("-I")]
    found, left = set(), list(sources)
    while left:
        if (file := left.pop()) not in found and file.is_file():
            found.add(file)
            left += [Path(os.path.normpath(folder / name))
                     for name in named_by(file)
                     for folder in (file.parent, *folders)]
    return found


def units(build, files):
    """Groups `files`. Returns (files, flags) pairs, and the files that the
    build never compiles."""
    left = set(files)
    built = list(compiled(build))
    all_sources = {x for sources, _ in built for x in sources}
    result = []
    for sources, flags in built:
        # Headers are checked with their source file, or else with the target
        # of their folder, except under tests/. A folder there has several
        # targets, and headers that are only fragments.
        folders = {x.parent for x in sources if TESTS not in x.parents}
        elsewhere = all_sources - set(sources)
        chosen = sorted(x for x in left if x in sources
                        or x.suffix == ".hpp" and x.parent in folders
                        and x.with_suffix(".cpp") not in elsewhere)
        if chosen:
            left -= set(chosen)
            result.append((chosen, flags))
    # The other headers are checked where they are included.
    for unit in result:
        left -= reached(*unit)
    for sources, flags in built:
        for source in sources:
            if left and (headers := left & reached([source], flags)):
                left -= headers
                result.append(([source], flags))
    return result, sorted(left)


def precompile(build, expanded, flags):
    """Returns the flags that spare a unit the parsing of its libraries."""
    text = "".join(f"#include <{name}>\n" for name, sign in HEAVY.items()
                   if sign in expanded)
    if not text or "-std=c++23" not in flags or "-fno-rtti" in flags:
        return []
    with precompiling:
        if text not in precompiled:
            header = build / "tidy" / f"libraries-{len(precompiled)}.hpp"
            header.write_text(text)
            subprocess.run(
                [CLANG, *(x for x in flags if not x.startswith("-D")),
                 f"-fplugin={build / SKIP_BODIES}", header,
                 "-fpch-instantiate-templates", "-o", f"{header}.pch"],
                check=True)
            precompiled[text] = ["-include-pch", f"{header}.pch"]
        return precompiled[text]


@functools.cache
def library_of_gcc():
    """The flag that gives clang the standard library of the g++ on PATH."""
    libgcc = subprocess.check_output(["g++", "-print-libgcc-file-name"])
    return f"--gcc-install-dir={Path(os.fsdecode(libgcc)).parent}"


@functools.cache
def checker(root):
    """All that decides the findings, besides the unit and the command."""
    files = root / ".clang-tidy", *sorted(TESTS.glob("lint/*.cpp"))
    return (subprocess.check_output([TIDY, "--version"])
            + b"".join(x.read_bytes() for x in files))


def check(root, build, unit, flags, files):
    """Returns what clang-tidy finds in `files`; empty if it is nothing."""
    flags = [*flags, library_of_gcc()]
    text = "".join(f'#include "{x}" // NOLINT(bugprone-suspicious-include)\n'
                   for x in unit)
    # These two are the end of messages.hpp, and cannot come before it.
    if str(next(iter(unit))).endswith(("/inspectors.hpp", "/type_ids.hpp")):
        text = '#include "leasehold/messages.hpp"\n' + text
    # The analyzer follows included sources only from a file with this name.
    name = "UnifiedSource-" + hashlib.sha256(text.encode()).hexdigest()[:12]
    source = build / "tidy" / f"{name}.cpp"
    source.parent.mkdir(exist_ok=True)
    source.write_text(text)
    expanded = subprocess.run([CLANG, *flags, "-E", "-C", source],
                              capture_output=True).stdout
    own = reached(unit, flags)
    seen = [x for x in files if x in own]
    config = root / ".clang-tidy"
    command = [TIDY, "--quiet", "--warnings-as-errors=*",
               *(f"--load={build / x}" for x in PLUGINS),
               "--checks=leasehold-*", f"--config-file={config}",
               str(source), "--", *flags, *ANALYZER_BUDGET]
    # The preprocessed text lacks the definitions of macros, so the key also
    # has the files as they are.
    key = b"\0".join([expanded, checker(root), *map(os.fsencode, command),
                      *(bytes(x) + x.read_bytes() for x in seen)])
    for folder in source, build, root:
        key = key.replace(bytes(folder), b"")
    passed = PASSED / hashlib.sha256(key).hexdigest()
    if passed.exists():
        return ""
    pattern = "|".join(re.escape(str(x)) for x in seen)
    command.insert(1, f"--header-filter=^({pattern})$")
    command += precompile(build, expanded, flags)
    got = subprocess.run(command, capture_output=True, text=True)
    if got.returncode != 0:
        return f"clang-tidy {source}\n{got.stdout}{got.stderr}"
    PASSED.mkdir(parents=True, exist_ok=True)
    passed.touch()
    return ""


def finds_mistakes(root, build):
    """Whether clang-tidy still finds planted mistakes with the plugins loaded,
    which shows that these do not skip the project's own code."""
    source = build / "mistake.cpp"
    source.write_text(MISTAKE)
    found = check(root, build, [source], ["-std=c++23"], [source])
    return "bugprone-use-after-move" in found and "core.DivideZero" in found
