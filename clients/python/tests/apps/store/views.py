# SPDX-License-Identifier: Apache-2.0
from django.http import HttpResponse
from django.urls import path

from .tasks import mail, ship


def order(request, name):
    ids = f"{ship.send(name).id} {mail.enqueue(name).id}"
    if name == "broken":
        raise ZeroDivisionError
    return HttpResponse(ids)


urlpatterns = [path("orders/<name>", order)]
