# SPDX-License-Identifier: Apache-2.0
"""Django uses the PostgreSQL database of LEASEHOLD_STORE."""

import os
from urllib.parse import unquote, urlsplit

SECRET_KEY = "This project serves no pages."
INSTALLED_APPS = ["shop"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"

store = urlsplit(os.environ["LEASEHOLD_STORE"])
DATABASES = {"default": {
    "ENGINE": "django.db.backends.postgresql", "NAME": store.path[1:],
    "HOST": store.hostname, "PORT": store.port, "USER": store.username,
    "PASSWORD": unquote(store.password or "")}}
