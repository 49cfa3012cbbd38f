# SPDX-License-Identifier: Apache-2.0
from django.db import models


class Invoice(models.Model):
    number = models.IntegerField()
