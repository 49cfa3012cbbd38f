# SPDX-License-Identifier: Apache-2.0
"""Asks Doxygen which names the public headers declare at namespace scope."""

import re
import subprocess
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from xml.etree import ElementTree

LAYERS = "backends", "actors"
HEADER_LIST = re.compile(r"\bHEADERS((?:\s+leasehold/\S+\.hpp)+)")
COMPOUNDS = "class", "struct", "union", "concept"
#: Private namespaces, and those of other libraries.
NOT_PUBLIC = re.compile(r"(^|::)(detail|internal)::|^(caf|soci|std)::")

#: Doxygen's configuration. Doxygen does not report `using x::name;`, so
#: INPUT_FILTER rewrites that as the alias `using name = x::name;`.
DOXYFILE = r"""
INPUT = {headers}
STRIP_FROM_PATH = {folders}
INPUT_FILTER = "sed -E 's/^ *using ([a-z_:]+::([a-z0-9_]+));/using \2 = \1;/'"
PREDEFINED = LEASEHOLD_CAF_017:={is_caf_017} __GNUC__ __linux__
EXTRACT_ALL = YES
EXTRACT_STATIC = YES
QUIET = YES
WARNINGS = NO
WARN_IF_DOC_ERROR = NO
GENERATE_HTML = NO
GENERATE_LATEX = NO
GENERATE_XML = YES
XML_PROGRAMLISTING = NO
HAVE_DOT = NO
"""


def public_headers(root):
    """The HEADERS of all components, also of those that a build leaves out."""
    for layer in (root / x for x in LAYERS):
        for file in [layer / "CMakeLists.txt", *layer.rglob("*.cmake")]:
            text = re.sub(r"#.*", "", file.read_text("utf-8"))
            for names in HEADER_LIST.findall(text):
                yield from (layer / x for x in names.split())


def header_of(element):
    location = element.find("location")
    return location.get("declfile") or location.get("file")


def members_of(scope, prefix):
    for member in scope.iter("memberdef"):
        names = [member.findtext("name")]
        if member.get("kind") == "enum" and member.get("strong") != "yes":
            names += [x.findtext("name") for x in member.iter("enumvalue")]
        # Doxygen calls an unnamed enum "@0", or gives it no name.
        for name in (x for x in names if x and not x.startswith("@")):
            yield prefix + name.replace(" ", ""), header_of(member)


def read_xml(folder):
    """Yields the full name and the header of each declaration."""
    index = ElementTree.parse(folder / "index.xml").getroot()
    namespaces = {""} | {x.findtext("name") for x in index
                         if x.get("kind") == "namespace"}
    for entry in index:
        # A specialization counts as its template.
        kind, name = entry.get("kind"), entry.findtext("name").split("<")[0]
        page = ElementTree.parse(folder / f"{entry.get('refid')}.xml")
        compound = page.find("compounddef")
        if kind == "namespace":
            yield from members_of(compound, f"{name}::")
        elif kind == "file":  # Macros, and names outside of all namespaces.
            yield from members_of(compound, "")
        elif kind in COMPOUNDS and name.rpartition("::")[0] in namespaces:
            yield name, header_of(compound)


def parse(headers, folders, is_caf_017):
    def quoted(paths):
        return " ".join(f'"{x}"' for x in paths)

    with tempfile.TemporaryDirectory() as work:
        subprocess.run(["doxygen", "-"], cwd=work, check=True, text=True,
                       input=DOXYFILE.format(headers=quoted(headers),
                                             folders=quoted(folders),
                                             is_caf_017=is_caf_017))
        return list(read_xml(Path(work, "xml")))


def declared_names(root):
    """Maps each name to its headers, for both versions of CAF together.

    Names lack the leading `leasehold::`, and headers the leading `leasehold/`.
    """
    headers = sorted(set(public_headers(root)))
    folders = [root / x / "leasehold" for x in LAYERS]
    result = defaultdict(set)
    with ThreadPoolExecutor() as pool:
        for found in pool.map(lambda x: parse(headers, folders, x), (0, 1)):
            for name, header in found:
                if not NOT_PUBLIC.search(name):
                    result[name.removeprefix("leasehold::")].add(header)
    return dict(result)
