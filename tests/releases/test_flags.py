"""OpenFeature's Python SDK reads the flags of a tenant by OFREP."""
import contextlib
import http.client
import json
from typing import Any

import pytest
from openfeature import api
from openfeature.contrib.provider.ofrep import OFREPProvider
from openfeature.evaluation_context import EvaluationContext
from openfeature.exception import ErrorCode

from tests.harness import sites
from tests.harness.assertions import assert_equal
from tests.harness.sites import Single

from .tenant import Tenant

KEYS = [f"user-{number}" for number in range(1000)]


class Application:
    """A new tenant, and a client that logs in with an API key of its user."""

    def __init__(self, site: Single, name: str, has_alias: bool = False) -> None:
        self.site, self.tenant = site, Tenant(site, name, has_alias).create()
        self.key = site.value("system", f"CALL apiKey.create('{self.tenant.user}', 'flags') YIELD key")
        self.login = {"Authorization": f"Bearer {self.key}"}
        provider = OFREPProvider(f"http://127.0.0.1:{site.http}", headers_factory=lambda: self.login, timeout=60)
        # A proxy of the environment is not for loopback.
        provider.session.trust_env = False
        api.set_provider_and_wait(provider, name)
        self.client = api.get_client(name)

    def set(self, flag: str, state: str) -> None:
        self.site.program.run(f"flag set {flag} {state} --tenant {self.tenant.name} --reason trial")

    def details(self, flag: str, key: str | None = "ana", default: bool = False, **attributes: str) -> Any:
        return self.client.get_boolean_details(flag, default, EvaluationContext(key, attributes))

    def is_on(self, flag: str, key: str | None = "ana", **attributes: str) -> bool:
        details = self.details(flag, key, False, **attributes)
        assert details.error_code is None, details
        return bool(details.value)

    def post(self, path: str, body: str, headers: dict[str, str]) -> tuple[int, str | None, Any]:
        """The status, the entity tag and the document of a response."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.site.http, timeout=60)) as connection:
            connection.request("POST", f"/ofrep/v1/evaluate/flags{path}", body, {"Content-Type": "application/json"} | headers)
            response = connection.getresponse()
            return response.status, response.getheader("ETag"), json.loads(response.read() or "null")


@pytest.fixture(scope="module")
def site(shared_program):
    with sites.server(shared_program, "--http-console") as running:
        yield running


def test_on_and_off_are_read(site: Single) -> None:
    application = Application(site, "plain")
    for state, value in (("on", True), ("off", False), ("100%", True), ("0%", False)):
        application.set("new-ui", state)
        for key in ("ana", None):
            details = application.details("new-ui", key, default=not value)
            assert_equal((details.value, details.reason, details.variant), (value, "STATIC", "on" if value else "off"))
    for default in (True, False):
        details = application.details("missing", default=default)
        assert_equal((details.value, details.error_code), (default, ErrorCode.FLAG_NOT_FOUND))
    assert_equal(application.client.get_string_details("new-ui", "text").error_code, ErrorCode.TYPE_MISMATCH)


def test_a_percentage_is_stable_and_only_grows(site: Single) -> None:
    application = Application(site, "gradual")

    def chosen(state: str) -> set[str]:
        application.set("beta", state)
        return {key for key in KEYS if application.is_on("beta", key)}

    tenth, half = chosen("10%"), chosen("50%")
    # Each range is about four standard deviations wide on either side.
    assert 62 <= len(tenth) <= 138 and 437 <= len(half) <= 563, (len(tenth), len(half))
    assert tenth < half, f"the flag has gone off for {tenth - half}"
    site.server.kill()
    site.server.start()
    assert_equal(chosen("10%"), tenth)
    details = application.details("beta")
    assert_equal((details.reason, details.flag_metadata["percent"]), ("SPLIT", 10))
    assert_equal(application.details("beta", None).error_code, ErrorCode.TARGETING_KEY_MISSING)
    print(f"10% is on for {len(tenth)} of {len(KEYS)} keys, and 50% for {len(half)}")


def test_a_flag_follows_a_release(site: Single) -> None:
    for name, way in (("switched", "alias"), ("changed", "in-place")):
        application = Application(site, name, has_alias=way == "alias")
        tenant = application.tenant
        tenant.take(f"{tenant.start_command(tenant.improvement())} --flag tiers")
        assert not application.details("tiers").value, "the flag is on before the promotion"
        assert_equal(tenant.take("promote --force")["way"], way)
        assert application.is_on("tiers")
        tenant.take("rollback")
        assert not application.is_on("tiers")


def test_the_tenant_is_that_of_the_login(site: Single) -> None:
    acme, globex = Application(site, "acme"), Application(site, "globex")
    acme.set("reports", "on")
    acme.set("secret", "on")
    globex.set("reports", "off")
    assert acme.is_on("reports", "globex", tenant="globex")
    assert not globex.is_on("reports", "acme", tenant="acme")
    assert_equal(globex.details("secret", "acme", tenant="acme").error_code, ErrorCode.FLAG_NOT_FOUND)
    _, _, bulk = globex.post("", json.dumps({"context": {"targetingKey": "acme", "tenant": "acme"}}), globex.login)
    assert_equal([(flag["key"], flag["value"]) for flag in bulk["flags"]], [("reports", False)])
    assert_equal(acme.post("/reports", "{}", {"X-API-Key": acme.key})[2]["value"], True)
    for path in ("", "/reports"):
        for headers in ({}, {"Authorization": "Bearer wrong"}):
            assert_equal(acme.post(path, "{}", headers)[0], 401)


def test_all_flags_have_an_entity_tag(site: Single) -> None:
    application, body = Application(site, "bulk"), json.dumps({"context": {"targetingKey": "ana"}})
    for flag, state in (("one", "on"), ("two", "off"), ("three", "30%")):
        application.set(flag, state)
    status, tag, bulk = application.post("", body, application.login)
    assert status == 200 and tag, (status, tag)
    values = {flag: application.is_on(flag) for flag in ("one", "two", "three")}
    assert_equal({flag["key"]: flag["value"] for flag in bulk["flags"]}, values)
    known = application.login | {"If-None-Match": tag}
    assert_equal(application.post("", body, known), (304, tag, None))
    application.set("two", "on")
    status, new_tag, bulk = application.post("", body, known)
    assert status == 200 and new_tag != tag, (status, new_tag)
    assert_equal({flag["key"]: flag["value"] for flag in bulk["flags"]}, values | {"two": True})
    for wrong, code in (("{", "PARSE_ERROR"), ('{"context": 1}', "INVALID_CONTEXT")):
        status, _, error = application.post("/one", wrong, application.login)
        assert_equal((status, error["errorCode"]), (400, code))
