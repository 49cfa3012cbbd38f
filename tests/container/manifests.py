# SPDX-License-Identifier: Apache-2.0
"""The files in packaging/kubernetes, and the guide to them."""

import yaml

from building import ROOT

FOLDER = ROOT / "packaging/kubernetes"
GUIDE = (ROOT / "docs/guides/containers.md").read_text()


def manifest(name):
    """The objects of one file by their kind."""
    text = (FOLDER / f"{name}.yaml").read_text()
    return {x["kind"]: x for x in yaml.safe_load_all(text)}
