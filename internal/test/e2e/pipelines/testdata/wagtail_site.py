"""A site of the CMS Wagtail. Usage: wagtail_site.py DATABASE_URL SCHEMA {edit NAME | COMMAND OF DJANGO...}"""

import sys
from urllib.parse import urlparse

import django
import pymysql
from django.conf import settings
from django.core.management import call_command

url, schema, command = urlparse(sys.argv[1]), sys.argv[2], sys.argv[3:]
database = {"NAME": url.path[1:], "USER": url.username, "PASSWORD": url.password or "", "HOST": url.hostname, "PORT": url.port}
if url.scheme == "mysql":
    pymysql.install_as_MySQLdb()
    database["ENGINE"] = "django.db.backends.mysql"
else:
    database |= {"ENGINE": "django.db.backends.postgresql", "OPTIONS": {"options": f"-c search_path={schema}"}}

settings.configure(
    DATABASES={"default": database},
    INSTALLED_APPS=["wagtail", "taggit"]
    + [f"wagtail.{name}" for name in ("admin", "users", "search", "images", "documents", "contrib.redirects")]
    + [f"django.contrib.{name}" for name in ("auth", "contenttypes", "sessions", "messages", "staticfiles")],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
    ],
    TEMPLATES=[{
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {"context_processors": ["django.template.context_processors.request"]},
    }],
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["testserver"],
    SECRET_KEY="only for tests",
    STATIC_URL="/static/",
    WAGTAIL_SITE_NAME="Test",
    WAGTAIL_ENABLE_UPDATE_CHECK=False,
    WAGTAILADMIN_BASE_URL="http://testserver",
    # Wagtail's full-text index has other columns in each kind of database, so no copy from MySQL can have it.
    WAGTAILSEARCH_BACKENDS={"default": {"BACKEND": "wagtail.search.backends.database" + ("" if schema == "public" else ".fallback")}},
)
django.setup()

from django.contrib.auth.models import User
from django.test import Client
from django.urls import include, path
from django.utils import timezone
from wagtail.models import Page

urlpatterns = [path("admin/", include("wagtail.admin.urls")), path("", include("wagtail.urls"))]
Page.is_creatable = True  # the site has no page types of its own


def edit(name):
    """Creates, edits and deletes pages in the admin interface, and prints the titles of those that remain."""
    client = Client()
    client.force_login(User.objects.create_superuser(name))
    home = Page.objects.get(depth=2)

    def post(address, **form):
        response = client.post(f"/admin/pages/{address}/", {"action-publish": "1", **form})
        assert response.status_code == 302, (address, response.status_code)

    for slug in (name, f"{name}-spare"):
        post(f"add/wagtailcore/page/{home.id}", title=slug, slug=slug)
    home.refresh_from_db()
    for page in home.get_children():
        assert page.last_published_at <= timezone.now()
        assert Page.objects.get(translation_key=page.translation_key) == page
        post(f"{page.id}/edit", title=page.title + "+", slug=page.slug)
        assert client.get(f"/admin/pages/{page.id}/history/").status_code == 200
    if name != "old":
        post(f"{Page.objects.get(slug='old-spare').id}/delete")

    print("pages:", *home.get_children().live().values_list("title", flat=True))


if command[0] == "edit":
    edit(command[1])
else:
    call_command(*command)
